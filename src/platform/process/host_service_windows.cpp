// The service runs under its own virtual account, which has no rights but those that its files give it.

#include "platform/process/host_service.hpp"

#include "platform/files/access_windows.hpp"

#include <lm.h>

#include <array>
#include <filesystem>

#include "platform/files/files.hpp"
#include "platform/files/places.hpp"
#include "platform/log/standard_output_windows.hpp"
#include "platform/loop/clock.hpp"
#include "platform/process/process.hpp"
#include "platform/process/signals_windows.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kAsService = "--as-service";  // The manager passes this and the data directory.
constexpr std::chrono::seconds kStopWait{90};            // As in the unit of systemd.

struct CloseService {
    void operator()(SC_HANDLE handle) const { ::CloseServiceHandle(handle); }
};
using Service = std::unique_ptr<std::remove_pointer_t<SC_HANDLE>, CloseService>;

base::Status service_failure(std::string_view action) {
    return tl::unexpected(system_error("the service grapevine", action, last_errno()));
}

Service open_manager() {
    return Service(::OpenSCManagerW(nullptr, nullptr, SC_MANAGER_CONNECT | SC_MANAGER_CREATE_SERVICE));
}

Service open_service(const Service& manager) {
    return Service(::OpenServiceW(manager.get(), kServiceName, SERVICE_ALL_ACCESS));
}

// The service must not run a file that ordinary users can replace, such as one in Downloads.
base::Result<fs::path> install_program() {
    const auto self = own_program();
    const char* programs = variable("ProgramFiles");
    if (!self) return self;
    const fs::path installed =
        fs::path(programs != nullptr ? programs : R"(C:\Program Files)") / "grapevine" / "bin" / "grapevine.exe";
    if (file_id(*self).is_same_file(file_id(installed))) return installed;
    std::error_code ignored;
    fs::create_directories(installed.parent_path(), ignored);
    const fs::path old = fs::path(installed) += ".old";  // A program that runs can be renamed, but not replaced.
    rename_file(installed, old);
    if (!::CopyFileW(self->c_str(), installed.c_str(), FALSE))
        return tl::unexpected(system_error(file_subject("program", installed), "cannot be written", last_errno()));
    remove_file(old);
    return installed;
}

void restart_after_failures(const Service& service) {
    std::array<SC_ACTION, 3> actions{
        {{SC_ACTION_RESTART, 2'000}, {SC_ACTION_RESTART, 10'000}, {SC_ACTION_RESTART, 60'000}}};
    SERVICE_FAILURE_ACTIONSW failures{3600, nullptr, nullptr, actions.size(), actions.data()};
    ::ChangeServiceConfig2W(service.get(), SERVICE_CONFIG_FAILURE_ACTIONS, &failures);
    SERVICE_FAILURE_ACTIONS_FLAG also_for_exit_codes{TRUE};
    ::ChangeServiceConfig2W(service.get(), SERVICE_CONFIG_FAILURE_ACTIONS_FLAG, &also_for_exit_codes);
}

void make_group() {
    std::wstring name = kServiceGroup, comment = L"May use the grapevine node of this host";
    LOCALGROUP_INFO_1 group{name.data(), comment.data()};
    ::NetLocalGroupAdd(nullptr, 1, reinterpret_cast<LPBYTE>(&group), nullptr);
}

// The control manager calls functions that take no context.
const std::function<int(int, char**)>* service_main = nullptr;
const char* service_dir = nullptr;
SERVICE_STATUS_HANDLE status_handle = nullptr;
int service_code = 0;

void report_state(DWORD state) {
    constexpr DWORD kAccepted = SERVICE_ACCEPT_STOP | SERVICE_ACCEPT_SHUTDOWN | SERVICE_ACCEPT_PARAMCHANGE;
    SERVICE_STATUS status{SERVICE_WIN32_OWN_PROCESS,
                          state,
                          state == SERVICE_RUNNING ? kAccepted : 0,
                          service_code == 0 ? DWORD{NO_ERROR} : DWORD{ERROR_SERVICE_SPECIFIC_ERROR},
                          static_cast<DWORD>(service_code),
                          0,
                          kStopWait / std::chrono::milliseconds(1)};
    ::SetServiceStatus(status_handle, &status);
}

void WINAPI on_control(DWORD control) {
    if (control == SERVICE_CONTROL_PARAMCHANGE) deliver_signal(Signal::hangup);
    if (control != SERVICE_CONTROL_STOP && control != SERVICE_CONTROL_SHUTDOWN) return;
    report_state(SERVICE_STOP_PENDING);
    deliver_signal(Signal::terminate);
}

void WINAPI run_service(DWORD, wchar_t**) {
    status_handle = ::RegisterServiceCtrlHandlerW(kServiceName, on_control);
    report_state(SERVICE_RUNNING);
    send_errors_to(fs::path(service_dir) / "service.log");
    ::SetStdHandle(STD_OUTPUT_HANDLE, handle_of(open_file("/dev/null", FileUse::update).release()));
    set_variable("MESH_DATA_DIR", service_dir);
    set_variable("MESH_GROUP_ACCESS", "true");
    std::string program = "grapevine", command = "node";
    std::array<char*, 3> words{program.data(), command.data(), nullptr};
    service_code = (*service_main)(2, words.data());
    report_state(SERVICE_STOPPED);
}

}  // namespace

HostServiceWords host_service_words() {
    return {"grapevine", (host_node_dir() / "service.log").string(), "net localgroup grapevine USER /add"};
}

bool has_host_service() {
    return open_manager() != nullptr;
}

base::Status stop_host_service() {
    const Service service = open_service(open_manager());
    SERVICE_STATUS status{};
    if (service) ::ControlService(service.get(), SERVICE_CONTROL_STOP, &status);
    for (const base::TimePoint until = read_clock() + kStopWait; read_clock() < until; ::Sleep(50))
        if (!service || !::QueryServiceStatus(service.get(), &status) || status.dwCurrentState == SERVICE_STOPPED)
            return {};
    return base::fail("the service grapevine: has not stopped");
}

base::Status start_host_service() {
    if (auto ours = make_private_dir("data directory", host_node_dir().parent_path()); !ours) return ours;
    if (auto stopped = stop_host_service(); !stopped) return stopped;
    const auto program = install_program();
    if (!program) return tl::unexpected(program.error());
    make_group();
    const std::wstring command =
        L'"' + program->native() + L"\" " + to_utf16(kAsService) + L" \"" + host_node_dir().native() + L'"';
    const Service manager = open_manager();
    Service service = open_service(manager);
    if (service)
        ::ChangeServiceConfigW(service.get(), SERVICE_NO_CHANGE, SERVICE_AUTO_START, SERVICE_NO_CHANGE, command.c_str(),
                               nullptr, nullptr, nullptr, nullptr, nullptr, nullptr);
    else
        service.reset(::CreateServiceW(manager.get(), kServiceName, L"grapevine node", SERVICE_ALL_ACCESS,
                                       SERVICE_WIN32_OWN_PROCESS, SERVICE_AUTO_START, SERVICE_ERROR_NORMAL,
                                       command.c_str(), nullptr, nullptr, nullptr, L"NT SERVICE\\grapevine", nullptr));
    if (!service) return service_failure("cannot be installed");
    restart_after_failures(service);
    return ::StartServiceW(service.get(), 0, nullptr) ? base::Status() : service_failure("cannot be started");
}

int run_main(int argc, char** argv, const std::function<int(int, char**)>& main) {
    if (argc != 3 || argv[1] != kAsService) return main(argc, argv);
    service_main = &main;
    service_dir = argv[2];
    std::wstring name = kServiceName;
    const std::array<SERVICE_TABLE_ENTRYW, 2> table{{{name.data(), run_service}, {}}};
    return ::StartServiceCtrlDispatcherW(table.data()) ? service_code : main(argc, argv);
}

}  // namespace grapevine::io
