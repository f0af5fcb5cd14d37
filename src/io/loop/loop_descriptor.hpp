#pragma once

// Finds the descriptor on which Boost.Asio waits, so that the application's own event loop can poll it.

namespace boost::asio {
class io_context;
}

namespace grapevine::io {

// Stays the context's. Readable while one of the context's descriptors has something to report; work that is posted
// while nobody runs the context is no such thing.
int epoll_descriptor(boost::asio::io_context& context);

}  // namespace grapevine::io
