// TLS sessions that offer QUIC extensions. This replaces ngtcp2's glue between GnuTLS and QUIC, which sends only the
// transport parameters that ngtcp2 knows. RFC 9001 section 4 describes the interface.

#include <array>

#include <ngtcp2/ngtcp2_crypto_gnutls.h>

#include "net/quic/tls.hpp"

namespace grapevine::quic {
namespace {

constexpr unsigned kInHellos = GNUTLS_EXT_FLAG_TLS | GNUTLS_EXT_FLAG_CLIENT_HELLO | GNUTLS_EXT_FLAG_EE;
constexpr std::size_t kOwnParametersMax = 256;
// max_datagram_frame_size 63. ngtcp2 writes the client's address as a DATAGRAM frame (extensions.hpp), which iroh's
// client does not allow. The frame is unwrapped before it is sent, so we can tell ngtcp2 that the client allows it.
constexpr std::array<std::uint8_t, 3> kTakesDatagrams{0x20, 1, 63};

ngtcp2_conn* connection_of(gnutls_session_t session) {
    auto* ref = static_cast<ngtcp2_crypto_conn_ref*>(gnutls_session_get_ptr(session));
    return ref->get_conn(ref);
}

TlsSession& self_of(gnutls_session_t session) {
    return *static_cast<TlsSession*>(static_cast<ngtcp2_crypto_conn_ref*>(gnutls_session_get_ptr(session))->user_data);
}

}  // namespace

base::Status TlsSession::offer(OfferedExtensions extensions) {
    offered_ = extensions;
    gnutls_handshake_set_secret_function(session_, on_secrets);
    gnutls_handshake_set_read_function(session_, on_handshake_data);
    gnutls_alert_set_read_function(session_, on_alert);
    const int rv = gnutls_session_ext_register(session_, "QUIC transport parameters",
                                               NGTCP2_TLSEXT_QUIC_TRANSPORT_PARAMETERS_V1, GNUTLS_EXT_TLS,
                                               read_parameters, write_parameters, nullptr, nullptr, nullptr, kInHellos);
    if (rv != 0) return base::fail(std::string("TLS: transport parameters: ") + gnutls_strerror(rv));
    return extensions == OfferedExtensions::address_discovery ? accept_any_certificate() : base::Status{};
}

base::Status TlsSession::accept_any_certificate() {
    check_.seen = check_.expected;
    int rv = gnutls_certificate_allocate_credentials(&no_credentials_);
    if (rv == 0) rv = gnutls_priority_set_direct(session_, kAnyCertificate, nullptr);
    if (rv == 0) rv = gnutls_credentials_set(session_, GNUTLS_CRD_CERTIFICATE, no_credentials_);
    if (rv == 0) return {};
    return base::fail(std::string("TLS: address discovery: ") + gnutls_strerror(rv));
}

int TlsSession::on_secrets(gnutls_session_t session, gnutls_record_encryption_level_t level, const void* receiving,
                           const void* sending, std::size_t bytes) {
    ngtcp2_conn* conn = connection_of(session);
    const auto quic_level = ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(level);
    const auto* rx = static_cast<const std::uint8_t*>(receiving);
    const auto* tx = static_cast<const std::uint8_t*>(sending);
    const bool good = (rx == nullptr || ngtcp2_crypto_derive_and_install_rx_key(conn, nullptr, nullptr, nullptr,
                                                                                quic_level, rx, bytes) == 0) &&
                      (tx == nullptr || ngtcp2_crypto_derive_and_install_tx_key(conn, nullptr, nullptr, nullptr,
                                                                                quic_level, tx, bytes) == 0);
    return good ? 0 : -1;
}

int TlsSession::on_handshake_data(gnutls_session_t session, gnutls_record_encryption_level_t level,
                                  gnutls_handshake_description_t type, const void* data, std::size_t bytes) {
    if (type == GNUTLS_HANDSHAKE_CHANGE_CIPHER_SPEC) return 0;  // QUIC has none.
    ngtcp2_conn* conn = connection_of(session);
    const int rv = ngtcp2_conn_submit_crypto_data(conn, ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(level),
                                                  static_cast<const std::uint8_t*>(data), bytes);
    if (rv != 0) ngtcp2_conn_set_tls_error(conn, rv);
    return rv == 0 ? 0 : -1;
}

int TlsSession::on_alert(gnutls_session_t session, gnutls_record_encryption_level_t, gnutls_alert_level_t,
                         gnutls_alert_description_t alert) {
    ngtcp2_conn_set_tls_alert(connection_of(session), static_cast<std::uint8_t>(alert));
    return 0;
}

int TlsSession::write_parameters(gnutls_session_t session, gnutls_buffer_t out) {
    std::array<std::uint8_t, kOwnParametersMax> own{};
    const ngtcp2_ssize bytes =
        ngtcp2_conn_encode_local_transport_params(connection_of(session), own.data(), own.size());
    if (bytes < 0) return -1;
    const TlsSession& self = self_of(session);
    base::ByteView more = extension_parameters(*self.offered_);
    if (self.offered_ == OfferedExtensions::address_reports) {
        // Waive the client's key here: the ALPN is already chosen, and the key has not been requested yet.
        if (self.alpn() == kAddressDiscoveryAlpn)
            gnutls_certificate_server_set_request(session, GNUTLS_CERT_IGNORE);
        else
            more = {};
    }
    return gnutls_buffer_append_data(out, own.data(), static_cast<std::size_t>(bytes)) == 0 &&
                   (more.empty() || gnutls_buffer_append_data(out, more.data(), more.size()) == 0)
               ? 0
               : -1;
}

int TlsSession::read_parameters(gnutls_session_t session, const unsigned char* data, std::size_t bytes) {
    TlsSession& self = self_of(session);
    if (self.offered_ == OfferedExtensions::address_reports)
        self.has_extensions_ = asks_for_address({data, bytes});
    else
        self.has_extensions_ =
            self.offered_ == OfferedExtensions::address_discovery || allows_nat_traversal({data, bytes});
    base::Bytes all(data, data + bytes);
    if (self.offered_ == OfferedExtensions::address_reports && self.alpn() == kAddressDiscoveryAlpn)
        all.insert(all.end(), kTakesDatagrams.begin(), kTakesDatagrams.end());
    const int rv = ngtcp2_conn_decode_and_set_remote_transport_params(self.conn_, all.data(), all.size());
    if (rv != 0) ngtcp2_conn_set_tls_error(self.conn_, rv);
    return rv == 0 ? 0 : -1;
}

}  // namespace grapevine::quic
