#include "platform/files/places.hpp"

#include <cerrno>
#include <fstream>

#include <unistd.h>

#include "base/parsing.hpp"
#include "platform/process/process.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

bool is_absolute(const char* value) {
    return value != nullptr && *value == '/';  // The XDG specification says to ignore a relative path.
}

fs::path xdg_dir(const Environment& environment, const char* name, const char* under_home) {
    if (const char* set = environment(name); is_absolute(set)) return fs::path(set) / "grapevine";
    const char* home = environment("HOME");
    return is_absolute(home) ? fs::path(home) / under_home / "grapevine" : fs::path();
}

}  // namespace

fs::path state_dir(const Environment& environment) {
    if (const char* given = environment("STATE_DIRECTORY"); is_absolute(given)) {
        const std::string_view all = given;  // systemd separates several by colons.
        return all.substr(0, all.find(':'));
    }
    return xdg_dir(environment, "XDG_STATE_HOME", ".local/state");
}

fs::path config_dir(const Environment& environment) {
    return xdg_dir(environment, "XDG_CONFIG_HOME", ".config");
}

fs::path runtime_dir() {
    const char* given = variable("XDG_RUNTIME_DIR");
    // After `su`, the variable may still name the former user's directory.
    const bool is_usable = is_absolute(given) && (::access(given, X_OK) == 0 || errno != EACCES);
    return is_usable ? fs::path(given) / "grapevine" : fs::path("/tmp/grapevine-" + user_id());
}

fs::path host_node_dir() {
    return "/var/lib/grapevine/default";
}

bool prefers_host_node(const Environment& environment) {
    const fs::path state = state_dir(environment);
    return is_superuser() && (state.empty() || state == "/root/.local/state/grapevine");
}

std::vector<fs::path> program_path() {
    std::vector<fs::path> folders;
    const char* all = variable("PATH");
    for (std::string_view rest = all != nullptr ? all : ""; !rest.empty();)
        if (const std::string_view entry = base::take_until(rest, ':'); entry.starts_with('/'))
            folders.emplace_back(entry);
    return folders;
}

std::string program_file(std::string_view name) {
    return std::string(name);
}

fs::path certificate_bundle() {
    if (const char* given = variable("SSL_CERT_FILE"); given != nullptr && *given != '\0') return given;
    for (const char* file : {
             "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch, Gentoo, NixOS
             "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, Red Hat
             "/etc/pki/tls/certs/ca-bundle.crt",                   // Older Red Hat, Amazon Linux
             "/etc/ssl/ca-bundle.pem",                             // SUSE
             "/etc/ssl/cert.pem",                                  // macOS, OpenWrt
         })
        if (std::error_code ignored; fs::exists(file, ignored)) return file;
    return {};
}

std::string machine_secret() {
    std::ifstream file("/etc/machine-id");
    std::string id;
    std::getline(file, id);
    return id;
}

}  // namespace grapevine::io
