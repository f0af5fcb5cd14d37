#include <algorithm>
#include <optional>

#include <ngtcp2/ngtcp2_crypto.h>

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

// ngtcp2 does not report which packets authenticate, and gives its decrypt callback no user data. So the callback sets
// this flag, which Connection::receive clears before each packet and reads afterwards. The alignment works around mold
// 1.10: if thread-local data is less aligned than the data after it, the RELRO segment can begin on an unmapped page,
// and the dynamic loader then refuses the program.
alignas(16) thread_local bool authenticated = false;

// Set by Translation. Thread-local and aligned for the same reasons.
alignas(16) thread_local ExtensionNews* translated = nullptr;
alignas(16) thread_local base::ByteView wrapped{};

constexpr std::size_t kTagBytes = 16;  // Of each AEAD that QUIC has (RFC 9001 section 5.3).
constexpr std::uint8_t kLongHeader = 0x80;

int decrypt(std::uint8_t* dest, const ngtcp2_crypto_aead* aead, const ngtcp2_crypto_aead_ctx* context,
            const std::uint8_t* ciphertext, std::size_t ciphertext_bytes, const std::uint8_t* nonce,
            std::size_t nonce_bytes, const std::uint8_t* aad, std::size_t aad_bytes) {
    const int rv =
        ngtcp2_crypto_decrypt_cb(dest, aead, context, ciphertext, ciphertext_bytes, nonce, nonce_bytes, aad, aad_bytes);
    authenticated = authenticated || rv == 0;
    const bool is_1rtt = aad_bytes > 0 && (aad[0] & kLongHeader) == 0;
    if (rv == 0 && translated != nullptr && is_1rtt && ciphertext_bytes > kTagBytes)
        translate_frames({dest, ciphertext_bytes - kTagBytes}, *translated);
    return rv;
}

int encrypt(std::uint8_t* dest, const ngtcp2_crypto_aead* aead, const ngtcp2_crypto_aead_ctx* context,
            const std::uint8_t* plaintext, std::size_t plaintext_bytes, const std::uint8_t* nonce,
            std::size_t nonce_bytes, const std::uint8_t* aad, std::size_t aad_bytes) {
    base::Bytes frames;
    if (!wrapped.empty()) {
        frames.assign(plaintext, plaintext + plaintext_bytes);
        if (unwrap_frames(frames, wrapped)) plaintext = frames.data();
    }
    return ngtcp2_crypto_encrypt_cb(dest, aead, context, plaintext, plaintext_bytes, nonce, nonce_bytes, aad,
                                    aad_bytes);
}

}  // namespace

bool take_authenticated() {
    return std::exchange(authenticated, false);
}

Translation::Translation(ExtensionNews& news) {
    translated = &news;
}
Translation::Translation(base::ByteView frames) {
    wrapped = frames;
}
Translation::~Translation() {
    translated = nullptr;
    wrapped = {};
}

// Static callbacks for ngtcp2. A friend of Connection, so that they can reach its private members.
struct Callbacks {
    static Connection& self(void* user) { return *static_cast<Connection*>(user); }

    static int recv_crypto(ngtcp2_conn* conn, ngtcp2_encryption_level level, std::uint64_t offset,
                           const std::uint8_t* data, std::size_t bytes, void* user) {
        Connection& connection = self(user);
        // Parse from the start, even while the TLS session exists, because the session may be freed in mid-message.
        if (level == NGTCP2_ENCRYPTION_LEVEL_1RTT && !connection.post_handshake_.accept({data, bytes})) {
            ngtcp2_conn_set_tls_alert(conn, GNUTLS_A_UNEXPECTED_MESSAGE);
            return NGTCP2_ERR_CRYPTO;
        }
        if (connection.tls_) return ngtcp2_crypto_recv_crypto_data_cb(conn, level, offset, data, bytes, user);
        return 0;
    }

    static int handshake_completed(ngtcp2_conn*, void* user) { return self(user).on_handshake_completed(); }

    static int recv_stream_data(ngtcp2_conn*, std::uint32_t flags, std::int64_t id, std::uint64_t,
                                const std::uint8_t* data, std::size_t bytes, void* user, void*) {
        return self(user).on_stream_data(StreamRef{id}, {data, bytes}, (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0);
    }

    static int acked_stream_data(ngtcp2_conn*, std::int64_t id, std::uint64_t, std::uint64_t bytes, void* user, void*) {
        self(user).on_acknowledged(StreamRef{id}, static_cast<std::size_t>(bytes));
        return 0;
    }

    static int stream_open(ngtcp2_conn*, std::int64_t id, void* user) {
        Connection& connection = self(user);
        if (connection.announce_early() != 0) return NGTCP2_ERR_CALLBACK_FAILURE;
        Stream& stream = connection.add_stream(StreamRef{id});
        stream.writable = stream.ref.is_bidirectional();
        connection.shared_.events.push(StreamOpened{connection.ref_, stream.ref});
        return 0;
    }

    static int stream_close(ngtcp2_conn*, std::uint32_t flags, std::int64_t id, std::uint64_t code, void* user, void*) {
        const bool has_code = (flags & NGTCP2_STREAM_CLOSE_FLAG_APP_ERROR_CODE_SET) != 0;
        self(user).on_stream_closed(StreamRef{id}, has_code ? std::optional(code) : std::nullopt);
        return 0;
    }

    static int stream_reset(ngtcp2_conn*, std::int64_t id, std::uint64_t, std::uint64_t code, void* user, void*) {
        self(user).on_stream_reset(StreamRef{id}, code);
        return 0;
    }

    static int extend_stream_data(ngtcp2_conn*, std::int64_t id, std::uint64_t, void* user, void*) {
        self(user).on_stream_credit(StreamRef{id});
        return 0;
    }

    static int extend_bidi(ngtcp2_conn*, std::uint64_t, void* user) {
        return announce_streams(self(user), Direction::bidirectional);
    }
    static int extend_uni(ngtcp2_conn*, std::uint64_t, void* user) {
        return announce_streams(self(user), Direction::unidirectional);
    }
    static int announce_streams(Connection& connection, Direction direction) {
        bool& wanted = direction == Direction::bidirectional ? connection.wants_bidi_ : connection.wants_uni_;
        if (connection.established_ && std::exchange(wanted, false))
            connection.shared_.events.push(StreamsAvailable{connection.ref_, direction});
        return 0;
    }

    static int recv_datagram(ngtcp2_conn*, std::uint32_t, const std::uint8_t* data, std::size_t bytes, void* user) {
        Connection& connection = self(user);
        if (connection.announce_early() != 0) return NGTCP2_ERR_CALLBACK_FAILURE;
        if (connection.shared_.events.full()) {
            ++connection.shared_.counters.dropped_event_queue;
            return 0;
        }
        connection.shared_.events.push(DatagramReceived{connection.ref_, base::Bytes(data, data + bytes)});
        return 0;
    }

    static int lost_datagram(ngtcp2_conn*, std::uint64_t, void* user) {
        self(user).on_datagram_lost();
        return 0;
    }

    static int ack_datagram(ngtcp2_conn*, std::uint64_t, void* user) {
        self(user).on_datagram_acknowledged();
        return 0;
    }

    static int recv_stateless_reset(ngtcp2_conn*, const ngtcp2_pkt_stateless_reset*, void* user) {
        self(user).reset_seen_ = true;
        return 0;
    }

    static int new_connection_id(ngtcp2_conn*, ngtcp2_cid* cid, std::uint8_t* token, std::size_t bytes, void* user) {
        Connection& connection = self(user);
        cid->datalen = bytes;
        connection.shared_.secrets.fill({cid->data, bytes});
        const ResetToken reset = connection.shared_.secrets.reset_token(*cid);
        std::copy(reset.begin(), reset.end(), token);
        const auto added = connection.shared_.cids.add(connection.cids, Cid(*cid), connection.ref_);
        return added == base::Admitted::yes ? 0 : NGTCP2_ERR_CALLBACK_FAILURE;
    }

    static int remove_connection_id(ngtcp2_conn*, const ngtcp2_cid* cid, void* user) {
        Connection& connection = self(user);
        connection.shared_.cids.remove(connection.cids, Cid(*cid));
        return 0;
    }

    static int dcid_status(ngtcp2_conn*, ngtcp2_connection_id_status_type type, std::uint64_t, const ngtcp2_cid*,
                           const std::uint8_t* token, void* user) {
        if (token == nullptr) return 0;
        Connection& connection = self(user);
        const ResetToken digest = connection.shared_.secrets.token_digest({token, NGTCP2_STATELESS_RESET_TOKENLEN});
        if (type == NGTCP2_CONNECTION_ID_STATUS_TYPE_DEACTIVATE) {
            connection.shared_.cids.remove_token(connection.cids, digest);
        } else {
            // If another connection has this token, the only harm is that this peer's stateless reset is missed.
            static_cast<void>(connection.shared_.cids.add_token(connection.cids, digest, connection.ref_));
        }
        return 0;
    }

    static int path_validation(ngtcp2_conn*, std::uint32_t, const ngtcp2_path* path, const ngtcp2_path*,
                               ngtcp2_path_validation_result result, void* user) {
        if (result == NGTCP2_PATH_VALIDATION_RESULT_SUCCESS) self(user).on_path_validated(*path);
        return 0;
    }

    static int path_challenge(ngtcp2_conn*, std::uint8_t* data, void* user) {
        self(user).shared_.secrets.fill({data, NGTCP2_PATH_CHALLENGE_DATALEN});
        return 0;
    }

    static void random(std::uint8_t* dest, std::size_t bytes, const ngtcp2_rand_ctx* context) {
        static_cast<Secrets*>(context->native_handle)->fill({dest, bytes});
    }

    static int recv_rx_key(ngtcp2_conn*, ngtcp2_encryption_level level, void* user) {
        if (level == NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE) self(user).on_server_hello();
        return 0;
    }
};

namespace {

ngtcp2_callbacks common_callbacks() {
    ngtcp2_callbacks table{};
    table.recv_crypto_data = Callbacks::recv_crypto;
    table.handshake_completed = Callbacks::handshake_completed;
    table.encrypt = encrypt;
    table.decrypt = decrypt;
    table.hp_mask = ngtcp2_crypto_hp_mask_cb;
    table.recv_stream_data = Callbacks::recv_stream_data;
    table.acked_stream_data_offset = Callbacks::acked_stream_data;
    table.stream_open = Callbacks::stream_open;
    table.stream_close = Callbacks::stream_close;
    table.stream_reset = Callbacks::stream_reset;
    table.extend_max_stream_data = Callbacks::extend_stream_data;
    table.extend_max_local_streams_bidi = Callbacks::extend_bidi;
    table.extend_max_local_streams_uni = Callbacks::extend_uni;
    table.recv_datagram = Callbacks::recv_datagram;
    table.lost_datagram = Callbacks::lost_datagram;
    table.recv_stateless_reset = Callbacks::recv_stateless_reset;
    table.get_new_connection_id = Callbacks::new_connection_id;
    table.remove_connection_id = Callbacks::remove_connection_id;
    table.dcid_status = Callbacks::dcid_status;
    table.path_validation = Callbacks::path_validation;
    table.get_path_challenge_data = Callbacks::path_challenge;
    table.rand = Callbacks::random;
    table.update_key = ngtcp2_crypto_update_key_cb;
    table.delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb;
    table.delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb;
    table.version_negotiation = ngtcp2_crypto_version_negotiation_cb;
    return table;
}

ngtcp2_callbacks client_callbacks() {
    ngtcp2_callbacks table = common_callbacks();
    table.client_initial = ngtcp2_crypto_client_initial_cb;
    table.recv_retry = ngtcp2_crypto_recv_retry_cb;
    table.recv_rx_key = Callbacks::recv_rx_key;
    return table;
}

ngtcp2_callbacks server_callbacks() {
    ngtcp2_callbacks table = common_callbacks();
    table.ack_datagram = Callbacks::ack_datagram;
    table.recv_client_initial = ngtcp2_crypto_recv_client_initial_cb;
    return table;
}

}  // namespace

const ngtcp2_callbacks& callbacks(Origin origin) {
    static const ngtcp2_callbacks kClient = client_callbacks();
    static const ngtcp2_callbacks kServer = server_callbacks();
    return origin == Origin::outgoing ? kClient : kServer;
}

}  // namespace grapevine::quic
