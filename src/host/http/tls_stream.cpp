#include "host/http/tls_stream.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>
#include <vector>

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "base/ip_text.hpp"
#include "host/http/tls_session.hpp"
#include "platform/files/files.hpp"
#include "platform/files/places.hpp"

namespace grapevine::host {

namespace {

constexpr std::size_t kFileBytesMax = 256U * 1024U;

struct TrustFree {
    void operator()(gnutls_x509_trust_list_t it) const { gnutls_x509_trust_list_deinit(it, 1); }
};
using Trust = std::unique_ptr<std::remove_pointer_t<gnutls_x509_trust_list_t>, TrustFree>;

struct KeyFree {
    void operator()(gnutls_x509_privkey_t it) const { gnutls_x509_privkey_deinit(it); }
};
using Key = std::unique_ptr<std::remove_pointer_t<gnutls_x509_privkey_t>, KeyFree>;

struct Chain {
    std::vector<gnutls_x509_crt_t> certificates;
    Chain() = default;
    Chain(const Chain&) = delete;
    Chain& operator=(const Chain&) = delete;
    ~Chain() {
        for (gnutls_x509_crt_t certificate : certificates)
            gnutls_x509_crt_deinit(certificate);
    }
};

gnutls_datum_t datum_of(std::string_view text) {
    return {reinterpret_cast<unsigned char*>(const_cast<char*>(text.data())), static_cast<unsigned>(text.size())};
}

bool is_address(const std::string& host) {
    return base::parse_ip(host).has_value();
}

TlsIdentity no_identity() {
    gnutls_certificate_credentials_t raw = nullptr;
    GRAPEVINE_ASSERT(gnutls_certificate_allocate_credentials(&raw) == 0, "out of memory");
    return {raw, gnutls_certificate_free_credentials};
}

base::Result<Trust> load_trust(const std::string& ca_file) {
    gnutls_x509_trust_list_t raw = nullptr;
    GRAPEVINE_ASSERT(gnutls_x509_trust_list_init(&raw, 0) == 0, "out of memory");
    Trust trust(raw);
    const std::string file = ca_file.empty() ? io::certificate_bundle().string() : ca_file;
    const int added =
        file.empty() ? gnutls_x509_trust_list_add_system_trust(raw, 0, 0)
                     : gnutls_x509_trust_list_add_trust_file(raw, file.c_str(), nullptr, GNUTLS_X509_FMT_PEM, 0, 0);
    if (added > 0) return trust;
    const std::string what = file.empty() ? "the system's certificate authorities" : "authorities '" + file + "'";
    // An unreadable file is not `invalid`, because it may be on a disk that is not mounted yet.
    return base::fail(added == GNUTLS_E_FILE_ERROR ? base::ErrorCode::failed : base::ErrorCode::invalid,
                      what + ": " +
                          (file.empty() ? "none are installed; name a file of them in SSL_CERT_FILE"
                           : added == 0 ? "no certificate in it"
                                        : gnutls_strerror(added)));
}

base::Result<TlsIdentity> load_client_identity(const TlsFiles& files) {
    TlsIdentity identity = no_identity();
    if (files.certificate_file.empty() != files.key_file.empty())
        return base::invalid("client certificate '" + files.certificate_file + files.key_file +
                             "': a certificate and its key are needed together");
    if (files.certificate_file.empty()) return identity;
    const int status = gnutls_certificate_set_x509_key_file(identity.get(), files.certificate_file.c_str(),
                                                            files.key_file.c_str(), GNUTLS_X509_FMT_PEM);
    if (status < 0)
        return base::fail("client certificate '" + files.certificate_file + "' with key '" + files.key_file +
                          "': " + gnutls_strerror(status));
    return identity;
}

tl::unexpected<base::Error> unusable(std::string_view what, const std::filesystem::path& path, const std::string& why) {
    return base::invalid(io::file_subject(what, path) + ": " + why);
}

std::string describe(unsigned verdict) {
    gnutls_datum_t text{};
    if (gnutls_certificate_verification_status_print(verdict, GNUTLS_CRT_X509, &text, 0) < 0) return "not trusted";
    std::string result(reinterpret_cast<const char*>(text.data), text.size);
    gnutls_free(text.data);
    while (!result.empty() && (result.back() == ' ' || result.back() == '.'))
        result.pop_back();
    return result;
}

base::WallTime wall_time_of(std::time_t seconds) {
    return {static_cast<std::uint64_t>(std::max<std::time_t>(seconds, 0)) * 1000};
}

io::CertificateValidity dates_of(gnutls_x509_crt_t certificate) {
    return {wall_time_of(gnutls_x509_crt_get_activation_time(certificate)),
            wall_time_of(gnutls_x509_crt_get_expiration_time(certificate))};
}

// The first name or address that a certificate is for; empty if it has none.
std::string first_name_of(gnutls_x509_crt_t certificate) {
    std::array<char, 256> name{};
    std::size_t size = name.size();
    const int kind = gnutls_x509_crt_get_subject_alt_name(certificate, 0, name.data(), &size, nullptr);
    if (kind == GNUTLS_SAN_DNSNAME) return base::printable({name.data(), size});
    if (kind != GNUTLS_SAN_IPADDRESS || (size != 4 && size != 16)) return {};
    base::SocketAddr ip{size == 4 ? base::IpFamily::v4 : base::IpFamily::v6, {}, 0};
    std::copy_n(name.begin(), size, ip.ip.begin());
    const std::string text = ip.text();
    return text.substr(0, text.rfind(':'));
}

// Describes all problems with a server's certificate. Uncommon ones use GnuTLS's wording.
std::string faults_of(gnutls_x509_crt_t certificate, unsigned verdict) {
    std::string all;
    const auto add = [&](const std::string& fault) { all += (all.empty() ? "" : ", and ") + fault; };
    if ((verdict & GNUTLS_CERT_UNEXPECTED_OWNER) != 0) {
        const std::string name = first_name_of(certificate);
        add("is for another name" + (name.empty() ? "" : " ('" + name + "')"));
    }
    const base::WallTime now = wall_time_of(std::time(nullptr));
    const io::CertificateValidity dates = dates_of(certificate);
    if (now.unix_ms < dates.begins.unix_ms || now.unix_ms > dates.ends.unix_ms) add(dates.problem(now));
    if ((verdict & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0) add("is signed by an authority that is not trusted here");
    return all.empty() ? "is refused: " + describe(verdict) : all;
}

// The errors that GnuTLS returns when it receives plain text instead of a record.
bool is_no_record(int error) {
    return error == GNUTLS_E_UNEXPECTED_PACKET || error == GNUTLS_E_UNEXPECTED_PACKET_LENGTH ||
           error == GNUTLS_E_RECORD_OVERFLOW || error == GNUTLS_E_UNSUPPORTED_VERSION_PACKET;
}

class TlsClient final : public TlsSession {
public:
    TlsClient(int fd, const TlsIdentity& identity) : TlsSession(fd, identity, TlsSide::client) {}

    // Sets the expected host name and the trusted authorities.
    base::Status expect(std::string host, std::string ca_file);
    [[nodiscard]] std::optional<io::CertificateValidity> certificate() const override { return certificate_; }

private:
    io::StreamStep failure(int error) override;
    void judge();
    int import_chain(Chain& chain) const;

    std::string host_;
    std::string ca_file_;
    std::optional<io::CertificateValidity> certificate_;  // The server's.
    std::string refused_;                                 // Why judge() rejected the certificate.
};

base::Status TlsClient::expect(std::string host, std::string ca_file) {
    host_ = std::move(host);
    ca_file_ = std::move(ca_file);
    gnutls_session_set_ptr(session_, this);
    gnutls_session_set_verify_function(session_, [](gnutls_session_t session) {
        auto& self = *static_cast<TlsClient*>(gnutls_session_get_ptr(session));
        self.judge();
        return self.refused_.empty() ? 0 : -1;
    });
    if (is_address(host_)) return {};
    const int status = gnutls_server_name_set(session_, GNUTLS_NAME_DNS, host_.data(), host_.size());
    return status == 0 ? base::Status() : base::fail(std::string("TLS cannot be set up: ") + gnutls_strerror(status));
}

int TlsClient::import_chain(Chain& chain) const {
    unsigned count = 0;
    const gnutls_datum_t* raw = gnutls_certificate_get_peers(session_, &count);
    int status = raw == nullptr || count == 0 ? GNUTLS_E_NO_CERTIFICATE_FOUND : 0;
    for (unsigned i = 0; i < count && status == 0; ++i) {
        GRAPEVINE_ASSERT(gnutls_x509_crt_init(&chain.certificates.emplace_back()) == 0, "out of memory");
        status = gnutls_x509_crt_import(chain.certificates.back(), &raw[i], GNUTLS_X509_FMT_DER);
    }
    return status;
}

void TlsClient::judge() {
    Chain chain;
    int status = import_chain(chain);
    const auto trust = status == 0 ? load_trust(ca_file_) : base::Result<Trust>(nullptr);
    if (!trust) {
        refused_ = "cannot be checked: " + trust.error().message;
        return;
    }
    std::array<gnutls_typed_vdata_st, 2> wanted{};
    wanted[0].type = GNUTLS_DT_DNS_HOSTNAME;  // Also compares an address in text with the certificate's addresses.
    wanted[0].data = datum_of(host_).data;
    wanted[1].type = GNUTLS_DT_KEY_PURPOSE_OID;
    wanted[1].data = datum_of(GNUTLS_KP_TLS_WWW_SERVER).data;
    unsigned verdict = 0;
    if (status == 0)
        status = gnutls_x509_trust_list_verify_crt2(trust->get(), chain.certificates.data(),
                                                    static_cast<unsigned>(chain.certificates.size()), wanted.data(),
                                                    wanted.size(), 0, &verdict, nullptr);
    if (status != 0)
        refused_ = std::string("is refused: ") + gnutls_strerror(status);
    else if (verdict != 0)
        refused_ = faults_of(chain.certificates.front(), verdict);
    else
        certificate_ = dates_of(chain.certificates.front());
}

io::StreamStep TlsClient::failure(int error) {
    // A load balancer whose backend is down accepts the connection and then closes it.
    const bool is_cut =
        error == GNUTLS_E_PREMATURE_TERMINATION || error == GNUTLS_E_PULL_ERROR || error == GNUTLS_E_PUSH_ERROR;
    if (is_cut && !is_established_) return {io::StreamStep::State::closed, 0, {}};
    io::StreamStep step = TlsSession::failure(error);
    if (!certificate_ && is_no_record(error))
        step.error = "answers without TLS, as a captive portal or a server for http:// does";
    if (!refused_.empty()) step.error = "the certificate of '" + host_ + "' " + refused_;
    return step;
}

}  // namespace

base::Status check_tls_files(const TlsFiles& files) {
    if (!files.ca_file.empty())
        if (const auto trust = load_trust(files.ca_file); !trust) return tl::unexpected(trust.error());
    if (const auto identity = load_client_identity(files); !identity) return tl::unexpected(identity.error());
    return {};
}

base::Result<TlsIdentity> load_tls_identity(const std::filesystem::path& certificate_path,
                                            const std::filesystem::path& key_path) {
    constexpr std::string_view kCertificate = "certificate", kKey = "key of the certificate";
    const auto certificate = io::read_file(kCertificate, certificate_path, kFileBytesMax, io::Privacy::anyone);
    if (!certificate) return tl::unexpected(certificate.error());
    const auto key = io::read_file(kKey, key_path, kFileBytesMax, io::Privacy::owner_only);
    if (!key) return tl::unexpected(key.error());
    // Parse the certificate and key separately first, so that the error can name the bad file.
    gnutls_x509_crt_t* list = nullptr;
    unsigned count = 0;
    const gnutls_datum_t certificate_text = datum_of(*certificate), key_text = datum_of(*key);
    int status = gnutls_x509_crt_list_import2(&list, &count, &certificate_text, GNUTLS_X509_FMT_PEM,
                                              GNUTLS_X509_CRT_LIST_FAIL_IF_UNSORTED);
    if (status < 0) return unusable(kCertificate, certificate_path, gnutls_strerror(status));
    Chain chain;
    chain.certificates.assign(list, list + count);
    gnutls_free(list);
    gnutls_x509_privkey_t raw = nullptr;
    GRAPEVINE_ASSERT(gnutls_x509_privkey_init(&raw) == 0, "out of memory");
    const Key own(raw);
    status = gnutls_x509_privkey_import2(raw, &key_text, GNUTLS_X509_FMT_PEM, nullptr, 0);
    if (status < 0) return unusable(kKey, key_path, gnutls_strerror(status));
    TlsIdentity identity = no_identity();
    status = gnutls_certificate_set_x509_key(identity.get(), chain.certificates.data(), static_cast<int>(count), raw);
    if (status == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
        return unusable(kKey, key_path, "is not the key of '" + certificate_path.string() + "'");
    if (status < 0) return unusable(kCertificate, certificate_path, gnutls_strerror(status));
    return identity;
}

TlsIdentity self_signed_identity() {
    const auto must = [](int status) { GRAPEVINE_ASSERT(status >= 0, "GnuTLS can make a certificate"); };
    constexpr std::string_view kName = "grapevine";
    constexpr std::uint8_t kSerial = 1;
    gnutls_x509_privkey_t raw = nullptr;
    must(gnutls_x509_privkey_init(&raw));
    const Key key(raw);
    must(gnutls_x509_privkey_generate(raw, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0));
    Chain chain;
    gnutls_x509_crt_t& certificate = chain.certificates.emplace_back();
    must(gnutls_x509_crt_init(&certificate));
    must(gnutls_x509_crt_set_version(certificate, 3));
    must(gnutls_x509_crt_set_key(certificate, raw));
    must(gnutls_x509_crt_set_serial(certificate, &kSerial, 1));
    must(gnutls_x509_crt_set_activation_time(certificate, 1));
    must(gnutls_x509_crt_set_expiration_time(certificate, -1));  // Never (RFC 5280, section 4.1.2.5).
    must(gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, kName.data(), kName.size()));
    must(gnutls_x509_crt_set_basic_constraints(certificate, 0, -1));
    must(gnutls_x509_crt_sign2(certificate, certificate, raw, GNUTLS_DIG_SHA256, 0));
    TlsIdentity identity = no_identity();
    must(gnutls_certificate_set_x509_key(identity.get(), &certificate, 1, raw));
    return identity;
}

io::CertificateValidity validity_of(const TlsIdentity& identity) {
    gnutls_datum_t der{};
    Chain chain;
    gnutls_x509_crt_t& certificate = chain.certificates.emplace_back();
    const bool is_read = gnutls_x509_crt_init(&certificate) == 0 &&
                         gnutls_certificate_get_crt_raw(identity.get(), 0, 0, &der) == 0 &&
                         gnutls_x509_crt_import(certificate, &der, GNUTLS_X509_FMT_DER) == 0;
    GRAPEVINE_ASSERT(is_read, "the certificate was read before");
    return dates_of(certificate);
}

base::Result<std::unique_ptr<io::ByteStream>> open_tls_client(int fd, const std::string& host, const TlsFiles& files) {
    auto identity = load_client_identity(files);
    if (!identity) return tl::unexpected(identity.error());
    auto stream = std::make_unique<TlsClient>(fd, *identity);
    if (const auto status = stream->expect(host, files.ca_file); !status) return tl::unexpected(status.error());
    return stream;
}

}  // namespace grapevine::host
