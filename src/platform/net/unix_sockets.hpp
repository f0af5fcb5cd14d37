#pragma once

// Unix sockets by path, and the marks of forwarding listeners (stream_sockets.hpp).

#include <string>

#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

// Fails on Windows.
base::Result<NativeAddr> unix_addr(const std::string& path);
// Binds the socket, and makes its file accessible only to this user. Returns 0 or an errno.
[[nodiscard]] int bind_privately(const Fd& socket, const NativeAddr& addr);
// Removes a socket's file if nobody listens there.
void remove_if_stale(const std::string& path);

// A name that is held while the descriptor is open, and that other processes can see. On Linux it is in the abstract
// namespace, for all users. Elsewhere it is a locked file, which only this user's processes see. The Fd is invalid if
// another process has the name.
base::Result<Fd> hold_mark(const std::string& name);
[[nodiscard]] bool is_marked(const std::string& name);

}  // namespace grapevine::io
