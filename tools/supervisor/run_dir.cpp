#include "tools/supervisor/run_dir.hpp"

#include <chrono>
#include <cstdlib>
#include <string>
#include <system_error>

#include "api/cpp/node_main_settings.hpp"
#include "platform/files/files.hpp"
#include "platform/files/places.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

// A directory younger than this may belong to a run that has not locked it yet.
constexpr std::chrono::minutes kLeftoverAge{1};

void remove_leftovers(const fs::path& parent) {
    std::error_code error;
    for (const fs::directory_entry& entry : fs::directory_iterator(parent, error)) {
        const auto age = fs::file_time_type::clock::now() - entry.last_write_time(error);
        if (!error && age > kLeftoverAge && entry.is_directory(error) && !entry.is_symlink(error) &&
            !host::data_dir_holder(entry.path())) {
            fs::remove_all(entry.path(), error);
        }
    }
}

base::Result<fs::path> fresh_path() {
    fs::path state = io::state_dir(io::variable);
    if (state.empty()) return base::invalid("--data-dir: is required where HOME is not set");
    const fs::path parent = state / "up";
    if (const auto made = io::make_private_dir("data directory", parent); !made) return tl::unexpected(made.error());
    remove_leftovers(parent);
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return parent / (std::to_string(io::process_id()) + "-" +
                     std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(now).count()));
}

}  // namespace

base::Result<RunDir> RunDir::open(const fs::path& given) {
    const bool fresh = given.empty();
    const auto path = fresh ? fresh_path() : base::Result<fs::path>(fs::absolute(given));
    if (!path) return tl::unexpected(path.error());
    auto lock = host::DataDir::open(*path, telemetry::Kind::descriptor);
    if (!lock) return tl::unexpected(lock.error());
    return RunDir(std::move(*lock), fresh);
}

RunDir::~RunDir() {
    if (!lock_ || !fresh_) return;
    const fs::path path = lock_->path();
    lock_.reset();  // Windows does not remove a folder in which a file is open.
    std::error_code ignored;
    fs::remove_all(path, ignored);
}

}  // namespace grapevine::apps
