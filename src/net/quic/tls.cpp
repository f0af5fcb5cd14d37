#include "net/quic/tls.hpp"

#include <algorithm>
#include <cstring>
#include <ctime>

#include <gnutls/abstract.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>

#include "base/assert.hpp"

namespace grapevine::quic {
namespace {

constexpr const char* kPriority =
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:"
    "-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1:+GROUP-SECP384R1:"
    "-CTYPE-ALL:+CTYPE-SRV-RAWPK:+CTYPE-CLI-RAWPK:%DISABLE_TLS13_COMPAT_MODE";

// The part of an Ed25519 SubjectPublicKeyInfo that precedes the 32 key bytes (RFC 8410).
constexpr std::array<std::uint8_t, 12> kSpkiPrefix{0x30, 0x2a, 0x30, 0x05, 0x06, 0x03,
                                                   0x2b, 0x65, 0x70, 0x03, 0x21, 0x00};
constexpr std::size_t kSpkiBytes = kSpkiPrefix.size() + base::kIdBytes;
constexpr std::uint8_t kNewSessionTicket = 4;
constexpr std::size_t kEarlyDataBytes = 0xffffffff;  // The only value that QUIC allows (RFC 9001 section 4.6.1).

// The signing callback for GnuTLS. It uses libsodium, which is several times faster than Nettle.
int sign_with_key(gnutls_privkey_t, gnutls_sign_algorithm_t, void* key, unsigned, const gnutls_datum_t* message,
                  gnutls_datum_t* out) {
    const base::Signature signature = static_cast<const base::SecretKey*>(key)->sign({message->data, message->size});
    out->data = static_cast<unsigned char*>(gnutls_malloc(signature.size()));
    if (out->data == nullptr) return GNUTLS_E_MEMORY_ERROR;
    out->size = static_cast<unsigned>(signature.size());
    std::copy(signature.begin(), signature.end(), out->data);
    return 0;
}

int describe_key(gnutls_privkey_t, unsigned challenge, void*) {
    if ((challenge & GNUTLS_PRIVKEY_INFO_PK_ALGO) != 0) return GNUTLS_PK_EDDSA_ED25519;
    if ((challenge & GNUTLS_PRIVKEY_INFO_PK_ALGO_BITS) != 0) return 8 * base::kIdBytes;
    if ((challenge & GNUTLS_PRIVKEY_INFO_HAVE_SIGN_ALGO) != 0)
        return GNUTLS_FLAGS_TO_SIGN_ALGO(challenge) == GNUTLS_SIGN_EDDSA_ED25519 ? 1 : 0;
    return -1;
}

// `key` outlives the credentials.
gnutls_certificate_credentials_t make_credentials(base::SecretKey& key) {
    std::array<std::uint8_t, kSpkiBytes> spki{};
    std::copy(key.id().bytes.begin(), key.id().bytes.end(),
              std::copy(kSpkiPrefix.begin(), kSpkiPrefix.end(), spki.begin()));
    const gnutls_datum_t public_der{spki.data(), static_cast<unsigned>(spki.size())};
    gnutls_certificate_credentials_t credentials = nullptr;
    gnutls_pcert_st public_part{};
    gnutls_privkey_t secret_part = nullptr;
    const bool is_made =
        gnutls_certificate_allocate_credentials(&credentials) == 0 && gnutls_privkey_init(&secret_part) == 0 &&
        gnutls_privkey_import_ext4(secret_part, &key, sign_with_key, nullptr, nullptr, nullptr, describe_key, 0) == 0 &&
        gnutls_pcert_import_rawpk_raw(&public_part, &public_der, GNUTLS_X509_FMT_DER, GNUTLS_KEY_DIGITAL_SIGNATURE,
                                      0) == 0;
    GRAPEVINE_ASSERT(is_made, "GnuTLS refused an Ed25519 key pair");
    gnutls_certificate_set_flags(credentials, GNUTLS_CERTIFICATE_SKIP_KEY_CERT_MATCH);  // They always match.
    // The credentials own both parts from here on.
    GRAPEVINE_ASSERT(gnutls_certificate_set_key(credentials, nullptr, 0, &public_part, 1, secret_part) == 0,
                     "out of memory");
    return credentials;
}

gnutls_priority_t make_priority(const char* text) {
    gnutls_priority_t priority = nullptr;
    GRAPEVINE_ASSERT(gnutls_priority_init(&priority, text, nullptr) == 0, "GnuTLS lacks an algorithm");
    return priority;
}

base::Status tls_status(int rv, const char* what) {
    if (rv < 0) return base::fail(std::string("TLS: ") + what + ": " + gnutls_strerror(rv));
    return {};
}

}  // namespace

TlsContext::TlsContext(const base::SecretKey& key, const std::vector<std::string>& alpns, Resumption resumption,
                       gnutls_certificate_credentials_t certificate)
    : key_(key),
      credentials_(make_credentials(key_)),
      certificate_(certificate),
      priority_(make_priority(certificate != nullptr ? kAnyCertificate : kPriority)),
      resumption_(resumption) {
    for (const std::string& alpn : alpns)
        if (!alpn.empty() && alpn.size() <= kAlpnBytesMax && alpns_.size() < kAlpnsMax) alpns_.push_back(alpn);
    gnutls_certificate_set_verify_function(credentials_.get(), TlsSession::verify_peer);
    if (resumption_ == Resumption::on) start_resumption();
}

// GnuTLS accepts early data only if an anti-replay filter approves it. The usual filter stores the binders of the last
// ten seconds. Ours returns the stricter verdict of on_client_hello(). GnuTLS still checks the ticket's age.
void TlsContext::start_resumption() {
    gnutls_anti_replay_t anti_replay = nullptr;
    GRAPEVINE_ASSERT(gnutls_session_ticket_key_generate(&ticket_key_) == 0, "GnuTLS gave no ticket key");
    GRAPEVINE_ASSERT(gnutls_anti_replay_init(&anti_replay) == 0, "out of memory");
    anti_replay_.reset(anti_replay);
    gnutls_anti_replay_set_ptr(anti_replay, replay_filter_.get());
    gnutls_anti_replay_set_add_function(
        anti_replay, [](void* filter, time_t, const gnutls_datum_t*, const gnutls_datum_t*) -> int {
            const ReplayCheck verdict =
                std::exchange(static_cast<ReplayFilter*>(filter)->verdict, ReplayCheck::replayed);
            return verdict == ReplayCheck::fresh ? 0 : GNUTLS_E_DB_ENTRY_EXISTS;
        });
}

TlsContext::~TlsContext() {
    if (ticket_key_.data != nullptr) {
        gnutls_memset(ticket_key_.data, 0, ticket_key_.size);
        gnutls_free(ticket_key_.data);
    }
}

TlsSession::~TlsSession() {
    if (session_ != nullptr) gnutls_deinit(session_);
    if (no_credentials_ != nullptr) gnutls_certificate_free_credentials(no_credentials_);
}

base::Status TlsSession::start(const TlsContext& context, ngtcp2_conn* conn, unsigned role) {
    conn_ = conn;
    ref_.user_data = this;
    ref_.get_conn = [](ngtcp2_crypto_conn_ref* ref) { return static_cast<TlsSession*>(ref->user_data)->conn_; };
    const bool resumable = context.resumption() == Resumption::on;
    context_ = resumable ? &context : nullptr;
    // One key share, for X25519: a peer that wants another group asks for it.
    const unsigned flags = role | GNUTLS_KEY_SHARE_TOP | GNUTLS_ENABLE_RAWPK | GNUTLS_NO_END_OF_EARLY_DATA |
                           (resumable ? GNUTLS_ENABLE_EARLY_DATA | GNUTLS_NO_AUTO_SEND_TICKET : GNUTLS_NO_TICKETS);
    auto status = tls_status(gnutls_init(&session_, flags), "session");
    if (!status) return status;
    gnutls_session_set_ptr(session_, &ref_);
    if (resumable) gnutls_handshake_set_hook_function(session_, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_BOTH, on_message);
    status = tls_status(gnutls_priority_set(session_, context.priority()), "priorities");
    if (!status) return status;
    return tls_status(gnutls_credentials_set(session_, GNUTLS_CRD_CERTIFICATE, context.credentials()), "credentials");
}

base::Status TlsSession::set_alpns(const std::vector<std::string_view>& alpns) {
    std::vector<gnutls_datum_t> list;
    for (const std::string_view alpn : alpns) {
        auto* bytes = reinterpret_cast<unsigned char*>(const_cast<char*>(alpn.data()));  // Only read.
        list.push_back({bytes, static_cast<unsigned>(alpn.size())});
    }
    constexpr unsigned kFlags = GNUTLS_ALPN_MANDATORY | GNUTLS_ALPN_SERVER_PRECEDENCE;
    return tls_status(gnutls_alpn_set_protocols(session_, list.data(), static_cast<unsigned>(list.size()), kFlags),
                      "ALPN");
}

base::Status TlsSession::start_client(const TlsContext& context, ngtcp2_conn* conn, const base::EndpointId& expected,
                                      std::string_view alpn, std::optional<OfferedExtensions> extensions) {
    check_.expected = expected;
    auto status = start(context, conn, GNUTLS_CLIENT);
    if (status && extensions) status = offer(*extensions);
    if (!status) return status;
    if (!extensions && ngtcp2_crypto_gnutls_configure_client_session(session_) != 0)
        return base::fail("TLS: ngtcp2 cannot configure the session");
    ngtcp2_conn_set_tls_native_handle(conn, session_);
    return set_alpns({alpn});
}

bool TlsSession::resume(base::ByteView session_data) {
    return gnutls_session_set_data(session_, session_data.data(), session_data.size()) == 0;
}

base::Status TlsSession::start_server(const TlsContext& context, ngtcp2_conn* conn, IssuedTickets& issued) {
    auto status = start(context, conn, GNUTLS_SERVER);
    const bool tells_addresses = std::ranges::count(context.alpns(), kAddressDiscoveryAlpn) > 0;
    if (status && tells_addresses) status = offer(OfferedExtensions::address_reports);
    if (!status) return status;
    if (!tells_addresses && ngtcp2_crypto_gnutls_configure_server_session(session_) != 0)
        return base::fail("TLS: ngtcp2 cannot configure the session");
    gnutls_certificate_server_set_request(session_, GNUTLS_CERT_REQUIRE);
    if (context_ != nullptr) {
        issued_ = &issued;
        gnutls_anti_replay_enable(session_, context.anti_replay());
        gnutls_record_set_max_early_data_size(session_, kEarlyDataBytes);
        status = tls_status(gnutls_session_ticket_enable_server(session_, &context.ticket_key()), "tickets");
        if (!status) return status;
    }
    ngtcp2_conn_set_tls_native_handle(conn, session_);
    return set_alpns({context.alpns().begin(), context.alpns().end()});
}

std::string TlsSession::alpn() const {
    gnutls_datum_t selected{};
    if (session_ == nullptr || gnutls_alpn_get_selected_protocol(session_, &selected) != 0) return {};
    return {reinterpret_cast<const char*>(selected.data), selected.size};
}

std::optional<ExportedSecret> TlsSession::export_secret() const {
    constexpr std::string_view kLabel = "EXPORTER-grapevine-paths";
    ExportedSecret secret{};
    const int rv = gnutls_prf_rfc5705(session_, kLabel.size(), kLabel.data(), 0, nullptr, secret.size(),
                                      reinterpret_cast<char*>(secret.data()));
    return rv == 0 ? std::optional(secret) : std::nullopt;
}

int TlsSession::verify_peer(gnutls_session_t session) {
    auto* ref = static_cast<ngtcp2_crypto_conn_ref*>(gnutls_session_get_ptr(session));
    return static_cast<TlsSession*>(ref->user_data)->check_peer();
}

int TlsSession::check_peer() {
    unsigned count = 0;
    const gnutls_datum_t* certificates = gnutls_certificate_get_peers(session_, &count);
    if (gnutls_certificate_type_get2(session_, GNUTLS_CTYPE_PEERS) != GNUTLS_CRT_RAWPK || certificates == nullptr ||
        count != 1 || certificates[0].size != kSpkiBytes ||
        std::memcmp(certificates[0].data, kSpkiPrefix.data(), kSpkiPrefix.size()) != 0) {
        return GNUTLS_E_CERTIFICATE_ERROR;
    }
    base::EndpointId id;
    std::copy_n(certificates[0].data + kSpkiPrefix.size(), id.bytes.size(), id.bytes.begin());
    check_.seen = id;
    check_.wrong = check_.expected && id != *check_.expected;
    return check_.wrong ? GNUTLS_E_CERTIFICATE_ERROR : 0;
}

const base::EndpointId* TlsSession::establish_peer() {
    if (!check_.seen && gnutls_session_is_resumed(session_) != 0 && check_peer() != 0) check_.seen.reset();
    return check_.seen && !check_.wrong ? &*check_.seen : nullptr;
}

bool TlsSession::early_data_accepted() const {
    return (gnutls_session_get_flags(session_) & GNUTLS_SFLAGS_EARLY_DATA) != 0;
}

int TlsSession::on_message(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                           const gnutls_datum_t* message) {
    auto* ref = static_cast<ngtcp2_crypto_conn_ref*>(gnutls_session_get_ptr(session));
    auto& self = *static_cast<TlsSession*>(ref->user_data);
    const base::ByteView body = message == nullptr ? base::ByteView{} : base::ByteView(message->data, message->size);
    if (type == GNUTLS_HANDSHAKE_CLIENT_HELLO && incoming != 0 && when == GNUTLS_HOOK_PRE) self.on_client_hello(body);
    if (type == GNUTLS_HANDSHAKE_NEW_SESSION_TICKET && incoming != 0 && when == GNUTLS_HOOK_POST)
        return self.on_ticket_received();
    if (type == GNUTLS_HANDSHAKE_NEW_SESSION_TICKET && incoming == 0 && when == GNUTLS_HOOK_POST)
        self.on_ticket_sent(body);
    return 0;
}

// GnuTLS resumes a session with any of our tickets, even if it is reused or the ALPN differs. So decide here whether to
// accept early data. The replay filter reads the verdict while this same message is processed.
void TlsSession::on_client_hello(base::ByteView hello) {
    if (issued_ != nullptr) {
        const auto offer = parse_offer(hello);
        const auto alpn = offer ? issued_->redeem(offer->ticket) : std::nullopt;
        context_->replay_filter().verdict = alpn && *alpn == offer->alpn ? ReplayCheck::fresh : ReplayCheck::replayed;
    }
}

void TlsSession::send_tickets() {
    if (issued_ != nullptr) {
        // If the tickets cannot be sent, a later handshake takes one more round trip.
        static_cast<void>(gnutls_session_ticket_send(session_, kTicketsPerConnection, 0));
    }
}

void TlsSession::on_ticket_sent(base::ByteView message) {
    const base::ByteView ticket = ticket_of(message);
    if (issued_ != nullptr && !ticket.empty()) displaced_ += issued_->issue(ticket, alpn());
}

int TlsSession::on_ticket_received() {
    gnutls_datum_t data{};
    if (received_.size() < kTicketsPerPeerMax && gnutls_session_get_data2(session_, &data) == 0) {
        received_.emplace_back(data.data, data.data + data.size);
        gnutls_free(data.data);
    }
    return 0;
}

bool PostHandshake::accept(base::ByteView data) {
    while (!data.empty()) {
        if (body_left_ > 0) {
            const std::size_t skipped = std::min<std::size_t>(body_left_, data.size());
            body_left_ -= static_cast<std::uint32_t>(skipped);
            data = data.subspan(skipped);
            continue;
        }
        header_ = (header_ << 8U) | data.front();
        data = data.subspan(1);
        ++header_bytes_;
        if (header_bytes_ == 1 && header_ != kNewSessionTicket) return false;
        if (header_bytes_ == 4) {
            body_left_ = header_ & 0xffffffU;
            header_ = 0;
            header_bytes_ = 0;
        }
    }
    return true;
}

}  // namespace grapevine::quic
