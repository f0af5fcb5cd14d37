// The public API for listing other meshes and watching their members.

#include <utility>

#include "api/cpp/convert.hpp"
#include "api/cpp/mesh_part.hpp"
#include "base/overloaded.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"

namespace grapevine {

namespace {

static_assert(static_cast<int>(services::WatchedChange::joined) == static_cast<int>(WatchEvent::Kind::joined));
static_assert(static_cast<int>(services::WatchedChange::withdrawn) == static_cast<int>(WatchEvent::Kind::withdrawn));
static_assert(static_cast<int>(services::WatchState::down) == static_cast<int>(MeshSource::State::down));

constexpr const char* kWatchSite = "fabric.watch";

WatchEvent convert(const stack::WatchedChanged& changed) {
    WatchEvent event;
    event.kind = static_cast<WatchEvent::Kind>(changed.change);
    event.mesh = changed.mesh;
    event.id = changed.id.hex();
    event.name = changed.name;
    for (const base::EndpointId& accuser : changed.accusers)
        event.accusers.push_back(accuser.hex());
    return event;
}

WatchEvent convert(const stack::WatchSourceChanged& changed) {
    WatchEvent event;
    event.kind = WatchEvent::Kind::source;
    event.mesh = changed.source.mesh;
    event.id = changed.source.gateway ? changed.source.gateway->hex() : "";
    event.detail = std::string(services::name(changed.source.state));
    if (!changed.source.text.empty()) event.detail += ": " + changed.source.text;
    return event;
}

WatchEvent convert(const stack::WatchLied& lied) {
    WatchEvent event;
    event.kind = WatchEvent::Kind::gateway_lied;
    event.mesh = lied.mesh;
    event.id = lied.gateway.hex();
    event.detail = lied.rule;
    return event;
}

}  // namespace

Status Node::watch_mesh(std::string_view mesh) {
    return impl().touched(impl().stack().services()->watch.watch(mesh, impl().now()));
}

void Node::unwatch_mesh(std::string_view mesh) {
    impl().stack().services()->watch.unwatch(mesh, impl().now());
    impl().host().touch();
}

Status Node::watch_meshes() {
    return impl().touched(impl().stack().services()->watch.watch_meshes(impl().now()));
}

void Node::unwatch_meshes() {
    impl().stack().services()->watch.unwatch_meshes(impl().now());
    impl().host().touch();
}

std::vector<std::string> Node::meshes() const {
    return impl().stack().services()->watch.known_meshes();
}

std::vector<MeshSource> Node::mesh_sources() const {
    std::vector<MeshSource> sources;
    for (const stack::WatchSource& known : impl().stack().services()->watch.sources()) {
        MeshSource source;
        source.mesh = known.mesh;
        source.state = static_cast<MeshSource::State>(known.state);
        source.gateway_id = known.gateway ? known.gateway->hex() : "";
        source.text = known.text;
        source.since = std::chrono::duration_cast<std::chrono::milliseconds>(impl().now() - known.since);
        sources.push_back(std::move(source));
    }
    return sources;
}

void MeshPart::take_watch(const stack::WatchReport& report) {
    const WatchEvent event = std::visit([](const auto& seen) { return convert(seen); }, report);
    if (event.kind == WatchEvent::Kind::source || event.kind == WatchEvent::Kind::gateway_lied) {
        const auto level = event.kind == WatchEvent::Kind::gateway_lied ? io::LogLevel::warn : io::LogLevel::info;
        host_.runtime().log().write(level, kWatchSite, "watching mesh %s, gateway %s: %s", event.mesh.c_str(),
                                    event.id.empty() ? "none" : event.id.substr(0, 10).c_str(), event.detail.c_str());
    }
    tell("the listener of Node::on_watch", listeners_.on_watch, event);
}

void MeshPart::take_fabric(const stack::FabricReport& report) {
    WatchEvent event;
    if (const auto* appeared = std::get_if<fabric::MeshAppeared>(&report)) {
        event.kind = WatchEvent::Kind::mesh_appeared;
        event.mesh = appeared->mesh;
    } else if (const auto* gone = std::get_if<fabric::MeshGone>(&report)) {
        event.kind = WatchEvent::Kind::mesh_gone;
        event.mesh = gone->mesh;
    } else {
        return;
    }
    tell("the listener of Node::on_watch", listeners_.on_watch, event);
}

}  // namespace grapevine
