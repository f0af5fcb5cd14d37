#pragma once

// Who may open our files and pipes on Windows.
//
//  1. The *trusted* are this process's user, the administrators and SYSTEM, who are what root is elsewhere. An
//     administrator also trusts the account of the service.
//  2. The owner's bits of a mode give the trusted full control, the group's bits apply to the local group `grapevine`,
//     and those of others to all users. Nothing is inherited from the folder.
//  3. The service's account gets access to what is created after share_with_service().

#include <cstdint>
#include <filesystem>
#include <string>

#include "platform/files/file_calls.hpp"
#include "platform/windows.hpp"

namespace grapevine::io {

inline constexpr const wchar_t* kServiceName = L"grapevine";
inline constexpr const wchar_t* kServiceGroup = L"grapevine";

// The security identifier of a process's user, as text; empty if it cannot be read.
[[nodiscard]] std::string user_of_process(HANDLE process);
void share_with_service();

enum class Secured : std::uint8_t { file, folder, pipe };

// The security attributes for a new object.
class AccessList {
public:
    AccessList(FileMode mode, Secured what);
    ~AccessList() { ::LocalFree(attributes_.lpSecurityDescriptor); }
    AccessList(const AccessList&) = delete;
    AccessList& operator=(const AccessList&) = delete;

    [[nodiscard]] SECURITY_ATTRIBUTES* attributes() { return &attributes_; }
    // Replaces the list of an object that is open with WRITE_DAC. Returns 0 or an errno.
    int apply_to(HANDLE object) const;

private:
    SECURITY_ATTRIBUTES attributes_{sizeof attributes_, nullptr, FALSE};
};

struct Access {
    std::string owner;  // Empty if it cannot be read.
    bool has_trusted_owner = false;
    bool others_read = true, others_write = true;  // Others are all who are not trusted.
};
// `object` is open with READ_CONTROL.
[[nodiscard]] Access access_to(HANDLE object);

// CreateFileW() that takes long paths and waits for a file that is held (file_calls.hpp).
HANDLE open_patiently(const std::filesystem::path& path, DWORD access, DWORD share, DWORD creation, DWORD flags);
inline constexpr DWORD kShareAll = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;

}  // namespace grapevine::io
