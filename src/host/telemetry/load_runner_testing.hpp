#pragma once

// A fake load runner that only records its calls.

#include <vector>

#include "host/control/node_control.hpp"

namespace grapevine::io {

class IdleLoadRunner : public LoadRunner {
public:
    void start_load(ClientId client, const ProduceRequest&) override { started.push_back(client); }
    void stop_load(ClientId client) override { stopped.push_back(client); }

    std::vector<ClientId> started, stopped;
};

}  // namespace grapevine::io
