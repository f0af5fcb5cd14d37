#include "platform/files/places.hpp"

#include <array>

#include "base/parsing.hpp"
#include "platform/process/process.hpp"
#include "platform/windows.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

fs::path folder_in(const char* base) {
    return base != nullptr && fs::path(base).is_absolute() ? fs::path(base) / "grapevine" : fs::path();
}

}  // namespace

fs::path state_dir(const Environment& environment) {
    return folder_in(environment("LOCALAPPDATA"));
}

fs::path config_dir(const Environment& environment) {
    return folder_in(environment("APPDATA"));
}

// The names of meshes, whose folders are beside this one, never begin with "_r".
fs::path runtime_dir() {
    const fs::path state = state_dir(variable);
    std::error_code ignored;
    return state.empty() ? fs::temp_directory_path(ignored) / ("grapevine-" + user_id()) : state / "_run";
}

fs::path host_node_dir() {
    const fs::path folder = folder_in(variable("ProgramData"));
    return (folder.empty() ? fs::path("C:\\ProgramData\\grapevine") : folder) / "default";
}

bool prefers_host_node(const Environment&) {
    return is_superuser();
}

std::vector<fs::path> program_path() {
    std::vector<fs::path> folders;
    const char* all = variable("PATH");
    for (std::string_view rest = all != nullptr ? all : ""; !rest.empty();)
        if (const fs::path entry = base::take_until(rest, ';'); entry.is_absolute()) folders.push_back(entry);
    return folders;
}

std::string program_file(std::string_view name) {
    return std::string(name) + ".exe";
}

fs::path certificate_bundle() {
    const char* given = variable("SSL_CERT_FILE");
    return given != nullptr ? given : "";
}

std::string machine_secret() {
    std::array<wchar_t, 128> text{};
    DWORD bytes = sizeof text;
    const LSTATUS status = ::RegGetValueW(HKEY_LOCAL_MACHINE, L"SOFTWARE\\Microsoft\\Cryptography", L"MachineGuid",
                                          RRF_RT_REG_SZ, nullptr, text.data(), &bytes);
    return status == ERROR_SUCCESS ? to_utf8(text.data()) : "";
}

}  // namespace grapevine::io
