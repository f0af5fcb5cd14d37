#include "platform/files/access_windows.hpp"

#include <aclapi.h>
#include <sddl.h>

#include <array>
#include <atomic>

#include "base/assert.hpp"
#include "platform/process/process.hpp"

namespace grapevine::io {

namespace {

// What `sc showsid grapevine` prints. Windows derives it from the service's name.
constexpr std::string_view kServiceSid = "S-1-5-80-2487577903-1634257329-276585481-2326944290-2120007084";
constexpr std::string_view kSystemSid = "S-1-5-18", kAdministratorsSid = "S-1-5-32-544";
constexpr std::string_view kOwnerRightsSid = "S-1-3-4";  // Python's temporary folders have it.

std::atomic<bool> is_shared_with_service{false};

std::string text_of(PSID sid) {
    wchar_t* text = nullptr;
    if (sid == nullptr || !::ConvertSidToStringSidW(sid, &text)) return {};
    std::string out = to_utf8(text);
    ::LocalFree(text);
    return out;
}

bool is_trusted(const std::string& sid) {
    return sid == user_id() || sid == kSystemSid || sid == kAdministratorsSid || sid == kOwnerRightsSid ||
           (sid == kServiceSid && is_superuser());
}

// With the machine's name, because a bare name could be that of a domain's group, or of the service.
std::string group_sid() {
    std::array<wchar_t, 256> domain{};
    DWORD length = domain.size();
    if (!::GetComputerNameW(domain.data(), &length)) return {};
    const std::wstring name = std::wstring(domain.data()) + L'\\' + kServiceGroup;
    std::array<char, SECURITY_MAX_SID_SIZE> sid{};
    DWORD sid_length = sid.size();
    length = domain.size();
    SID_NAME_USE use{};
    const bool found =
        ::LookupAccountNameW(nullptr, name.c_str(), sid.data(), &sid_length, domain.data(), &length, &use);
    return found && use == SidTypeAlias ? text_of(sid.data()) : "";
}

// Writing leaves out FILE_APPEND_DATA, which on a pipe is the right to create instances of it.
std::string rights_of(FileMode bits) {
    DWORD rights = 0;
    if ((bits & 4U) != 0) rights |= FILE_GENERIC_READ;
    if ((bits & 2U) != 0) rights |= FILE_WRITE_DATA | FILE_WRITE_ATTRIBUTES;
    if ((bits & 1U) != 0) rights |= FILE_GENERIC_EXECUTE;
    std::array<char, 16> text{};
    std::snprintf(text.data(), text.size(), "0x%lx", rights);
    return text.data();
}

// In the Security Descriptor Definition Language.
std::string descriptor_text(FileMode mode, Secured what) {
    const std::string full = what == Secured::folder ? "(A;OICI;FA;;;" : "(A;;FA;;;";
    std::string text = what == Secured::pipe ? "O:" + user_id() : "";  // By default the owner can be a group.
    text += "D:P" + full + user_id() + ')' + full + "SY)" + full + "BA)";
    if (is_shared_with_service) text += full + std::string(kServiceSid) + ')';
    if (const std::string group = (mode & 0070U) != 0 ? group_sid() : ""; !group.empty())
        text += "(A;;" + rights_of(mode >> 3U) + ";;;" + group + ')';
    if ((mode & 0007U) != 0) text += "(A;;" + rights_of(mode) + ";;;BU)";
    return text;
}

void add_entries(Access& access, PACL list) {
    constexpr DWORD kReads = FILE_READ_DATA | GENERIC_READ | GENERIC_ALL;
    constexpr DWORD kWrites = FILE_WRITE_DATA | FILE_APPEND_DATA | FILE_DELETE_CHILD | DELETE | WRITE_DAC |
                              WRITE_OWNER | GENERIC_WRITE | GENERIC_ALL;
    access.others_read = access.others_write = false;
    void* found = nullptr;
    for (DWORD i = 0; i < list->AceCount && ::GetAce(list, i, &found); ++i) {
        auto* entry = static_cast<ACCESS_ALLOWED_ACE*>(found);
        if (entry->Header.AceType != ACCESS_ALLOWED_ACE_TYPE || (entry->Header.AceFlags & INHERIT_ONLY_ACE) != 0 ||
            is_trusted(text_of(&entry->SidStart)))
            continue;
        access.others_read |= (entry->Mask & kReads) != 0;
        access.others_write |= (entry->Mask & kWrites) != 0;
    }
}

}  // namespace

std::string user_of_process(HANDLE process) {
    HANDLE opened = nullptr;
    if (process == nullptr || !::OpenProcessToken(process, TOKEN_QUERY, &opened)) return {};
    const Handle token(opened);
    alignas(TOKEN_USER) std::array<char, sizeof(TOKEN_USER) + SECURITY_MAX_SID_SIZE> user{};
    DWORD length = 0;
    if (!::GetTokenInformation(opened, TokenUser, user.data(), user.size(), &length)) return {};
    return text_of(reinterpret_cast<TOKEN_USER*>(user.data())->User.Sid);
}

void share_with_service() {
    is_shared_with_service = true;
}

AccessList::AccessList(FileMode mode, Secured what) {
    const bool made = ::ConvertStringSecurityDescriptorToSecurityDescriptorW(
        to_utf16(descriptor_text(mode, what)).c_str(), SDDL_REVISION_1, &attributes_.lpSecurityDescriptor, nullptr);
    GRAPEVINE_ASSERT(made, "the text of an access list is valid");
}

int AccessList::apply_to(HANDLE object) const {
    const bool is_set = ::SetKernelObjectSecurity(
        object, DACL_SECURITY_INFORMATION | PROTECTED_DACL_SECURITY_INFORMATION, attributes_.lpSecurityDescriptor);
    return is_set ? 0 : last_errno();
}

Access access_to(HANDLE object) {
    Access access;
    PSID owner = nullptr;
    PACL list = nullptr;
    PSECURITY_DESCRIPTOR descriptor = nullptr;
    if (::GetSecurityInfo(object, SE_FILE_OBJECT, OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION, &owner,
                          nullptr, &list, nullptr, &descriptor) != ERROR_SUCCESS)
        return access;
    access.owner = text_of(owner);
    access.has_trusted_owner = is_trusted(access.owner);
    if (list != nullptr) add_entries(access, list);  // Without a list, everybody may do everything.
    ::LocalFree(descriptor);
    return access;
}

}  // namespace grapevine::io
