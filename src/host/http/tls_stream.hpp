#pragma once

// TLS 1.2 and 1.3 for clients and servers, by GnuTLS, over a connected, non-blocking socket.
//
// Rules
//  1. The server's certificate must chain to a trusted authority, be valid now and for server authentication, and match
//     the host name or IP address (RFC 9525). This cannot be switched off; tests use ca_file.
//  2. It is checked during the handshake, before we prove our own certificate or send any data.
//  3. The trusted authorities are those in `ca_file`, or else the system's. They are loaded for each check and then
//     freed, because the system's store takes 4 MB. Loading takes 5 to 10 ms.
//  4. A client reads its files anew for each connection, so that renewed certificates need no restart. For servers,
//     served_certificate.hpp does that.

#include <filesystem>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "platform/net/byte_stream.hpp"

struct gnutls_certificate_credentials_st;

namespace grapevine::host {

struct TlsFiles {                            // PEM.
    std::string ca_file;                     // If empty, the system's authorities are used.
    std::string certificate_file, key_file;  // Our own certificate's chain and its key; both or none.
    friend auto operator<=>(const TlsFiles&, const TlsFiles&) = default;
};

// Whether the files can be read and used. The error names the file.
base::Status check_tls_files(const TlsFiles& files);

// A certificate chain and its key. Owned by the server, and by connections that began before a renewal.
using TlsIdentity = std::shared_ptr<gnutls_certificate_credentials_st>;

// Loads a server's identity from PEM files, following symlinks. The key file must be accessible only to its owner (such
// as mode 0600). Errors name the file.
base::Result<TlsIdentity> load_tls_identity(const std::filesystem::path& certificate, const std::filesystem::path& key);
// Returns a new key with a self-signed certificate, for a server whose clients do not verify it.
TlsIdentity self_signed_identity();
// Returns the validity of the first certificate in the chain.
io::CertificateValidity validity_of(const TlsIdentity& identity);

// `fd` outlives the stream. Errors: unusable files.
base::Result<std::unique_ptr<io::ByteStream>> open_tls_client(int fd, const std::string& host, const TlsFiles& files);

}  // namespace grapevine::host
