#pragma once

// A fake load runner that only records its calls.

#include <vector>

#include "host/control/node_control.hpp"

namespace grapevine::host {

class IdleLoadRunner : public LoadRunner {
public:
    void start_load(const services::Call&, const services::Reply&) override {}
    void stop_load(ClientId) override {}
};

}  // namespace grapevine::host
