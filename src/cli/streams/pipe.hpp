#pragma once

// Connects standard input and output to a stream, with back-pressure in both directions. Input is read only while the
// stream accepts it, and the peer gets credit only for what the reader of standard output has taken.

#include <optional>

#include "cli/shared/stdio.hpp"
#include "cli/streams/app_endpoint.hpp"

namespace grapevine::apps {

class StreamPipe {
public:
    // Standard input is sent on `out`, and data from `in` goes to standard output. They may be the same stream.
    StreamPipe(host::Host& host, quic::ConnectionRef connection, quic::StreamRef out, Output& output);

    // Reads standard input from now on.
    void start_input(int fd);
    void set_in(quic::StreamRef in) { in_ = in; }
    void on_data(const quic::StreamData& event);
    void on_writable();
    // Gives the peer credit once standard output has taken everything. Call it when the output makes progress.
    void credit();
    // True once the peer's FIN has arrived and all data has been passed to the output.
    [[nodiscard]] bool received_all() const { return in_ended_; }
    // Stops reading input. Call when the peer wants no more data.
    void stop_input() { input_.reset(); }

private:
    void on_input(std::string_view data);

    host::Host& host_;
    quic::ConnectionRef connection_;
    quic::StreamRef in_;
    StreamSender sender_;
    Output& output_;
    std::optional<Input> input_;
    std::size_t uncredited_ = 0;
    bool in_ended_ = false;
};

}  // namespace grapevine::apps
