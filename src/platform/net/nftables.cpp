#include "platform/net/nftables.hpp"

#include <array>

#ifdef __linux__
#include <dlfcn.h>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>
#endif

namespace grapevine::io {

#ifdef __linux__

namespace {

// Checked first, because the library would print its own error to stderr.
bool may_filter_packets() {
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
    return ::syscall(SYS_capget, &header, sets.data()) == 0 && (sets[0].effective & (1U << CAP_NET_ADMIN)) != 0;
}

template <typename Return, typename... Arguments>
Return call_in(void* library, const char* name, Arguments... arguments) {
    return reinterpret_cast<Return (*)(Arguments...)>(::dlsym(library, name))(arguments...);
}

}  // namespace

base::Result<std::unique_ptr<Nftables>> Nftables::open() {
    if (!may_filter_packets()) return base::fail(base::ErrorCode::denied, "needs root");
    void* library = ::dlopen("libnftables.so.1", RTLD_NOW);
    if (library == nullptr)
        return base::fail("needs libnftables from the package nftables, and a program that is not static");
    std::unique_ptr<Nftables> made(new Nftables);
    made->library_ = library;
    made->context_ = call_in<void*>(library, "nft_ctx_new", std::uint32_t{0});
    call_in<int>(library, "nft_ctx_buffer_error", made->context_);
    return made;
}

Nftables::~Nftables() {
    call_in<void>(library_, "nft_ctx_free", context_);
}

base::Status Nftables::run(const std::string& script) {
    if (call_in<int>(library_, "nft_run_cmd_from_buffer", context_, script.c_str()) == 0) return {};
    const std::string error = call_in<const char*>(library_, "nft_ctx_get_error_buffer", context_);
    return base::fail("nftables: " + error.substr(0, error.find('\n')));
}

#else

base::Result<std::unique_ptr<Nftables>> Nftables::open() {
    return base::fail("needs Linux");
}

Nftables::~Nftables() = default;

base::Status Nftables::run(const std::string&) {
    return base::fail("needs Linux");
}

#endif

}  // namespace grapevine::io
