#pragma once

// One side of a TLS connection. Besides the functions of a ByteStream, it has a read() and a write() for servers with
// many busy connections, such as a relay. For these two:
//  1. One system call reads or writes many records. The buffers for that are shared, so an idle connection costs only
//     the 10 KB of GnuTLS.
//  2. Bytes that write() accepted count as sent. If the socket did not take them all, has_unsent() is true until
//     flush() has written the rest, which is at most kWriteBytes plus the overhead of TLS.
//  3. The owner calls each once when the socket is ready. Only an incomplete record stays buffered here.

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.hpp"
#include "host/http/tls_stream.hpp"
#include "platform/net/byte_stream.hpp"

struct gnutls_session_int;

namespace grapevine::host {

enum class TlsSide : std::uint8_t { client, server };

class TlsSession : public io::ByteStream {
public:
    static constexpr std::size_t kRecordBytes = 16U * 1024U;  // RFC 8446, section 5.1.
    static constexpr std::size_t kWriteBytes = 4 * kRecordBytes;

    // `fd` and `spare` outlive the stream. `spare` is a scratch buffer for writes, which a thread's streams may share.
    TlsSession(int fd, const TlsIdentity& identity, TlsSide side, base::Bytes* spare = nullptr);
    ~TlsSession() override;
    TlsSession(const TlsSession&) = delete;
    TlsSession& operator=(const TlsSession&) = delete;

    io::StreamStep handshake() override;
    io::StreamStep read(std::span<std::uint8_t> out) override;
    io::StreamStep write(std::string_view data, io::More more) override;
    void close() override;

    // Reads the socket once, into `sealed`, and decrypts that into `out`, which must hold at least 2 * kRecordBytes.
    // The result's `bytes` may be nonzero whatever its state.
    io::StreamStep read(std::span<std::uint8_t> sealed, std::span<std::uint8_t> out);
    // Consumes at most kWriteBytes from the front of `pieces`, and nothing while has_unsent() is true.
    io::StreamStep write(std::span<const base::ByteView> pieces);
    [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }
    // Whether the client has ended the handshake because of our certificate.
    [[nodiscard]] bool was_certificate_refused() const;
    // Returns done, want_write or failed.
    io::StreamStep::State flush();

protected:
    virtual io::StreamStep failure(int error);

    gnutls_session_int* session_ = nullptr;
    bool is_established_ = false;

private:
    struct Hooks;  // Called by GnuTLS.
    bool encrypt(base::ByteView data);
    io::StreamStep::State send_unsent();

    const int fd_;
    const TlsIdentity identity_;
    base::Bytes* spare_;
    base::Bytes unsent_;      // Encrypted records.
    base::ByteView arrived_;  // Input that GnuTLS has not consumed yet; only during read().
    bool is_reading_batch_ = false;
    std::size_t taken_ = 0;  // Bytes already encrypted, which the ByteStream's owner has to pass to write again.
};

}  // namespace grapevine::host
