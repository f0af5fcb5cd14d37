#pragma once

// TLS 1.3 with mutual raw public keys (RFC 7250, RFC 8446), by GnuTLS. As in iroh, there is no X.509, and a peer's id
// is its 32-byte Ed25519 key.
//
// Rules
// - The handshake fails unless the peer presents exactly one 44-byte Ed25519 SubjectPublicKeyInfo.
// - On a client it also fails, with PeerCheck::wrong, unless that key is the id that was dialled.
// - ALPN is mandatory, and the server's order decides.
// - Sessions are resumed only with Resumption::on. The peer's key then comes from the resumed session, and passes the
//   same checks. Early data needs an unused session ticket (session_tickets.hpp).
// - For address discovery, a relay's certificate or raw key is not checked, and the client presents no key. The answer
//   is treated as unverified anyway, because the network can rewrite our address.
// - With Resumption::off, no session tickets are issued, and those from peers are ignored.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <gnutls/gnutls.h>
#include <ngtcp2/ngtcp2_crypto.h>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "net/quic/extensions.hpp"
#include "net/quic/quic_types.hpp"
#include "net/quic/session_tickets.hpp"

namespace grapevine::quic {

// GnuTLS's own limits (3.7 and 3.8); longer names and lists cannot be offered or served.
inline constexpr std::size_t kAlpnBytesMax = 31;
inline constexpr std::size_t kAlpnsMax = 8;

enum class Resumption : std::uint8_t { off, on };

// The verdict on the ClientHello that GnuTLS is reading. Its early data is accepted only if it is `fresh`.
enum class ReplayCheck : std::uint8_t { replayed, fresh };
struct ReplayFilter {
    ReplayCheck verdict = ReplayCheck::replayed;
};

// State shared by an endpoint's TLS sessions: its credentials, algorithms and ALPNs, and the key that encrypts session
// tickets. Each process generates a new ticket key.
class TlsContext {
public:
    // Uses at most kAlpnsMax `alpns`, skipping any not of 1 to kAlpnBytesMax bytes. For `certificate`, see Config.
    TlsContext(const base::SecretKey& key, const std::vector<std::string>& alpns, Resumption resumption,
               gnutls_certificate_credentials_t certificate = nullptr);
    ~TlsContext();
    TlsContext(const TlsContext&) = delete;
    TlsContext& operator=(const TlsContext&) = delete;
    [[nodiscard]] gnutls_certificate_credentials_t credentials() const {
        return certificate_ != nullptr ? certificate_ : credentials_.get();
    }
    [[nodiscard]] gnutls_priority_t priority() const { return priority_.get(); }
    [[nodiscard]] const std::vector<std::string>& alpns() const { return alpns_; }
    [[nodiscard]] Resumption resumption() const { return resumption_; }
    [[nodiscard]] const gnutls_datum_t& ticket_key() const { return ticket_key_; }
    [[nodiscard]] ReplayFilter& replay_filter() const { return *replay_filter_; }
    [[nodiscard]] gnutls_anti_replay_t anti_replay() const { return anti_replay_.get(); }

private:
    template <typename Handle, auto Free>
    struct Deleter {
        using pointer = Handle;
        void operator()(Handle handle) const { Free(handle); }
    };
    using Credentials = std::unique_ptr<std::remove_pointer_t<gnutls_certificate_credentials_t>,
                                        Deleter<gnutls_certificate_credentials_t, gnutls_certificate_free_credentials>>;
    using Priority =
        std::unique_ptr<std::remove_pointer_t<gnutls_priority_t>, Deleter<gnutls_priority_t, gnutls_priority_deinit>>;
    using AntiReplay = std::unique_ptr<std::remove_pointer_t<gnutls_anti_replay_t>,
                                       Deleter<gnutls_anti_replay_t, gnutls_anti_replay_deinit>>;
    void start_resumption();
    std::vector<std::string> alpns_;
    base::SecretKey key_;
    Credentials credentials_;
    gnutls_certificate_credentials_t certificate_;
    Priority priority_;
    const Resumption resumption_;
    gnutls_datum_t ticket_key_{};
    std::unique_ptr<ReplayFilter> replay_filter_ = std::make_unique<ReplayFilter>();
    AntiReplay anti_replay_;
};

// GnuTLS's priorities for address discovery: TLS 1.3, with either kind of certificate for the server.
inline constexpr const char* kAnyCertificate =
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CTYPE-ALL:+CTYPE-CLI-X509:+CTYPE-SRV-X509:+CTYPE-SRV-RAWPK:%DISABLE_TLS13_COMPAT_"
    "MODE";

// The expected peer key and the one that was presented.
struct PeerCheck {
    std::optional<base::EndpointId> expected;  // Set when dialling.
    std::optional<base::EndpointId> seen;
    bool wrong = false;
};

// The TLS side of one connection. It lives through the handshake, until session tickets are sent or received. Not
// movable, because GnuTLS and ngtcp2 point to it.
class TlsSession {
public:
    TlsSession() = default;
    ~TlsSession();
    TlsSession(const TlsSession&) = delete;
    TlsSession& operator=(const TlsSession&) = delete;

    base::Status start_client(const TlsContext& context, ngtcp2_conn* conn, const base::EndpointId& expected,
                              std::string_view alpn, std::optional<OfferedExtensions> extensions);
    // Whether both sides are known to support the offered extensions.
    [[nodiscard]] bool has_extensions() const { return has_extensions_; }
    // Offers early data. Returns false if GnuTLS can no longer use the session data; a full handshake follows then.
    [[nodiscard]] bool resume(base::ByteView session_data);
    // `issued` outlives the session; it is used only with Resumption::on.
    base::Status start_server(const TlsContext& context, ngtcp2_conn* conn, IssuedTickets& issued);

    // Returns the peer's authenticated key, or null. Call after the handshake, or once a server has decrypted early
    // data.
    [[nodiscard]] const base::EndpointId* establish_peer();
    [[nodiscard]] const PeerCheck& peer() const { return check_; }
    [[nodiscard]] std::string alpn() const;
    // Call after the handshake. Returns nullopt if GnuTLS fails.
    [[nodiscard]] std::optional<ExportedSecret> export_secret() const;
    // Whether the server took the early data that was offered; known when the handshake is complete.
    [[nodiscard]] bool early_data_accepted() const;

    // Server only. Sends the client kTicketsPerConnection tickets. Call once the handshake is complete.
    void send_tickets();
    [[nodiscard]] Dropped tickets_displaced() const { return displaced_; }
    // Client only. Returns the session data of the tickets received since the last call.
    [[nodiscard]] std::vector<base::Bytes> take_tickets() { return std::exchange(received_, {}); }

private:
    base::Status start(const TlsContext& context, ngtcp2_conn* conn, unsigned role);
    // tls_extensions.cpp
    base::Status offer(OfferedExtensions extensions);
    base::Status accept_any_certificate();
    static int on_secrets(gnutls_session_t session, gnutls_record_encryption_level_t level, const void* receiving,
                          const void* sending, std::size_t bytes);
    static int on_handshake_data(gnutls_session_t session, gnutls_record_encryption_level_t level,
                                 gnutls_handshake_description_t type, const void* data, std::size_t bytes);
    static int on_alert(gnutls_session_t session, gnutls_record_encryption_level_t level, gnutls_alert_level_t severity,
                        gnutls_alert_description_t alert);
    static int write_parameters(gnutls_session_t session, gnutls_buffer_t out);
    static int read_parameters(gnutls_session_t session, const unsigned char* data, std::size_t bytes);
    base::Status set_alpns(const std::vector<std::string_view>& alpns);
    static int verify_peer(gnutls_session_t session);
    static int on_message(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                          const gnutls_datum_t* message);
    int check_peer();
    void on_client_hello(base::ByteView hello);
    int on_ticket_received();
    void on_ticket_sent(base::ByteView message);
    friend class TlsContext;

    ngtcp2_crypto_conn_ref ref_{};  // What ngtcp2's glue finds through gnutls_session_get_ptr.
    ngtcp2_conn* conn_ = nullptr;
    gnutls_session_t session_ = nullptr;
    std::optional<OfferedExtensions> offered_;
    bool has_extensions_ = false;
    gnutls_certificate_credentials_t no_credentials_ = nullptr;  // For address discovery.
    PeerCheck check_;
    const TlsContext* context_ = nullptr;  // This and the following members are for Resumption::on only.
    IssuedTickets* issued_ = nullptr;      // Server.
    Dropped displaced_ = 0;
    std::vector<base::Bytes> received_;  // Client.
};

// Parses TLS messages that arrive after the handshake, when the session is gone. Session tickets are skipped. Anything
// else, notably KeyUpdate, is forbidden in QUIC (RFC 9001 section 6) and ends the connection.
class PostHandshake {
public:
    // Returns false at the first forbidden message.
    [[nodiscard]] bool accept(base::ByteView data);

private:
    std::uint32_t header_ = 0;  // The header so far: type, then 24-bit length.
    std::uint8_t header_bytes_ = 0;
    std::uint32_t body_left_ = 0;
};

}  // namespace grapevine::quic
