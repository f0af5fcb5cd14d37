#pragma once

// Linux's packet filter, through libnftables(3), which is loaded on first use and stays loaded.

#include <memory>
#include <string>
#include "base/result.hpp"

namespace grapevine::io {

class Nftables {
public:
    // Errors: denied without CAP_NET_ADMIN; the library is not installed.
    static base::Result<std::unique_ptr<Nftables>> open();
    ~Nftables();
    Nftables(const Nftables&) = delete;
    Nftables& operator=(const Nftables&) = delete;

    base::Status run(const std::string& script);

private:
    Nftables() = default;
    [[maybe_unused]] void* library_ = nullptr;
    [[maybe_unused]] void* context_ = nullptr;
};

}  // namespace grapevine::io
