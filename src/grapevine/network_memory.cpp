#include "grapevine/network_memory.hpp"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "io/files/files.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine {

namespace {

constexpr const char* kFile = "network";
constexpr const char* kNetworkSite = "node.network";

// What decides whether the file is written again.
io::NetworkState without_ages(io::NetworkState state) {
    for (auto* peers : {&state.known.members, &state.known.gateways}) {
        for (paths::KnownPeer& peer : *peers)
            peer.ago = {};
        std::sort(peers->begin(), peers->end(),
                  [](const paths::KnownPeer& a, const paths::KnownPeer& b) { return a.addr.id < b.addr.id; });
    }
    return state;
}

bool may_change_peers(const stack::Event& event) {
    return std::holds_alternative<stack::DirectoryChanged>(event) || std::holds_alternative<stack::FabricReport>(event);
}

}  // namespace

io::NetworkState read_network_memory(const std::filesystem::path& data_dir, const NetworkOwner& owner,
                                     io::Runtime& runtime) {
    const std::filesystem::path path = data_dir / kFile;
    auto state = io::read_network_file(path, runtime.wall_now());
    if (!state) {
        if (state.error().code != base::ErrorCode::not_found) {
            runtime.log().write(io::LogLevel::warn, kNetworkSite, "%s; the node starts without it",
                                state.error().message.c_str());
        }
        return {};
    }
    const std::string subject = io::file_subject("network file", path);
    if (state->node != owner.node) {
        runtime.log().write(io::LogLevel::warn, kNetworkSite, "%s: belongs to node %s; this one starts without it",
                            subject.c_str(), state->node.short_hex().c_str());
        return {};
    }
    if (state->mesh != owner.mesh) {
        runtime.log().write(io::LogLevel::warn, kNetworkSite,
                            "%s: knows members of mesh '%s'; this node joins '%s' without", subject.c_str(),
                            state->mesh.c_str(), owner.mesh.c_str());
        state->known.members.clear();
    }
    if (state->fabric != owner.fabric) state->known.gateways.clear();
    return std::move(*state);
}

NetworkMemory::NetworkMemory(io::Host& host, const std::filesystem::path& data_dir, NetworkOwner owner,
                             const io::NetworkState& former)
    : host_(host),
      path_(data_dir / kFile),
      owner_(std::move(owner)),
      written_(without_ages(former)),
      started_(host.now()),
      written_at_(host.now()) {
    // New ports at once: the tickets that are given out now name them.
    if (written_.listened != host_.bound()) write();
}

NetworkMemory::~NetworkMemory() {
    if (task_) host_.runtime().cancel(*task_);
}

io::NetworkState NetworkMemory::present() const {
    return {owner_.node, owner_.mesh, owner_.fabric, host_.bound(), host_.stack().known_peers(host_.now())};
}

void NetworkMemory::on_event(const stack::Event& event) {
    if (!closed_ && may_change_peers(event)) write_later();
}

void NetworkMemory::write_later() {
    if (task_) return;
    const base::TimePoint now = host_.now();
    const base::Duration pause = std::min((now - started_) / 10, kPauseMax);
    const base::TimePoint when = std::max(now + kWriteAfter, written_at_ + pause);
    task_ = host_.runtime().at(when, kWriteAfter, [this] {
        task_.reset();
        write();
    });
}

void NetworkMemory::write() {
    const io::NetworkState state = present();
    io::NetworkState bare = without_ages(state);
    if (bare == written_) {
        host_.health().clear(telemetry::HealthCode::network_file);
        return;
    }
    written_at_ = host_.now();
    const auto done = io::write_network_file(path_, state, host_.runtime().wall_now());
    if (done) {
        written_ = std::move(bare);
        host_.health().clear(telemetry::HealthCode::network_file);
        return;
    }
    host_.health().raise(telemetry::HealthCode::network_file, {},
                         done.error().message + "; after a restart this node may not find its mesh", host_.now());
    if (!closed_) {
        task_ = host_.runtime().at(host_.now() + kPauseMax, kWriteAfter, [this] {
            task_.reset();
            write();
        });
    }
}

void NetworkMemory::close() {
    if (std::exchange(closed_, true)) return;
    if (task_) host_.runtime().cancel(*std::exchange(task_, std::nullopt));
    write();
}

}  // namespace grapevine
