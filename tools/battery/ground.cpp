#include "tools/battery/ground.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include <boost/json/serialize.hpp>

#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "host/control/node_registry.hpp"
#include "host/files/authority_file.hpp"
#include "platform/files/files.hpp"
#include "services/admission/core/authority.hpp"
#include "tools/commands/chaos/arena.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;

// Timeouts for one answer. Under faults some nodes never answer, and the test moves on to the next.
constexpr base::Duration kPatienceCalm = 10s, kPatienceHurt = 3s;
constexpr std::uint64_t kVisitSeconds = 3600;  // Lifetime of a visitor ticket.

}  // namespace

base::Status Ground::look() {
    rng_ = base::Rng(seed_);
    repeated_ = 0;
    const auto reply = apps::ask(connect_supervisor(parsed_), R"({"op":"list"})");
    if (!reply) return tl::unexpected(reply.error());
    run_dir_ = text_in(reply->value, "run_dir");
    all_places_.clear();
    for_each_row(reply->value, "nodes", [&](const boost::json::object& row) {
        all_places_.push_back({text_in(row, "name"), text_in(row, "mesh"), text_in(row, "type"),
                               text_in(row, "data_dir"), text_in(row, "state"), !text_in(row, "asked").empty()});
    });
    std::sort(all_places_.begin(), all_places_.end(), [](const Place& a, const Place& b) { return a.name < b.name; });
    places_ = all_places_;
    std::erase_if(places_, [](const Place& place) { return place.has_ended(); });
    if (places_.empty()) return base::fail(base::ErrorCode::not_found, "no node runs");
    return {};
}

std::vector<std::string> Ground::meshes() const {
    std::set<std::string> names;
    for (const Place& place : places_)
        names.insert(place.mesh);
    return {names.begin(), names.end()};
}

base::Duration Ground::patience() const {
    return state_ == State::calm ? kPatienceCalm : kPatienceHurt;
}

base::Status Ground::end_well(std::size_t first, const Operation& operation) {
    const base::TimePoint end = cluster_.now() + kRepeatMax;
    for (std::size_t i = first;; ++i) {
        auto done = operation(places_[i % places_.size()]);
        if (done || state_ == State::calm || done.error().code == base::ErrorCode::invalid) return done;
        if (interrupted != 0) return base::fail("interrupted");
        if (cluster_.now() > end)
            return base::fail("did not succeed on any node within 60 s; last error: " + done.error().message);
        ++repeated_;
    }
}

base::Status Ground::at_each(const Operation& operation) {
    for (std::size_t i = 0; i < places_.size(); ++i) {
        if (interrupted != 0) return base::fail("interrupted");
        if (const auto done = end_well(i, operation); !done) return done;
    }
    return {};
}

base::Status Ground::at_one(const Operation& operation) {
    return end_well(rng_.index(places_.size()), operation);
}

// Returns the mesh's authority file, which `up --closed` keeps in the run directory.
std::filesystem::path Ground::authority_of(const std::string& mesh) const {
    return std::filesystem::path(run_dir_) / (mesh + ".authority");
}

bool Ground::is_closed(const std::string& mesh) const {
    std::error_code ignored;
    return std::filesystem::exists(authority_of(mesh), ignored);
}

base::Result<base::Bytes> Ground::ticket_for(const std::string& mesh, const base::EndpointId& visitor) const {
    if (!is_closed(mesh)) return base::Bytes{};
    const auto authority = host::read_authority_file(authority_of(mesh));
    if (!authority) return tl::unexpected(authority.error());
    const base::WallTime wall = wall_now();
    wire::AdmissionTicket ticket;
    ticket.mesh = mesh;
    ticket.node = visitor;
    ticket.use = wire::AdmissionUse::visitor;
    ticket.expires_unix_s = wall.unix_ms / 1000 + kVisitSeconds;
    auto made = admission::make_ticket(authority->key, std::move(ticket), wall);
    if (!made) return tl::unexpected(made.error());
    return std::move(made->envelope);
}

// Rereads the node's address, since a NAT may have changed it.
base::Result<std::unique_ptr<Visitor>> Ground::visit(const Place& place) const {
    const auto text = io::read_file("node file", std::filesystem::path(place.data_dir) / "node.json",
                                    host::kRecordBytesMax, io::Privacy::owner_only);
    const auto record = text ? host::decode_record<host::NodeRecord>(*text) : tl::unexpected(text.error());
    if (!record) return base::fail(place.name + ": cannot read its address: " + record.error().message);
    auto addr = wire::parse_ticket(record->ticket);
    if (!addr) return tl::unexpected(addr.error());
    return Visitor::greet(
        {place.name, std::move(*addr)},
        [&](const base::EndpointId& visitor) { return ticket_for(place.mesh, visitor); }, patience());
}

base::Result<boost::json::object> Ground::ask(const Place& place, const boost::json::object& request,
                                              base::Duration takes) const {
    auto reply = apps::ask(connect_to(place.data_dir, patience() + takes), boost::json::serialize(request));
    if (reply) return std::move(reply->value);
    return base::fail(reply.error().code == base::ErrorCode::invalid ? base::ErrorCode::failed : reply.error().code,
                      place.name + ": " + reply.error().message);
}

base::Bytes Ground::random_bytes(std::size_t least, std::size_t most) {
    base::Bytes bytes(least + static_cast<std::size_t>(rng_.below(most - least + 1)));
    rng_.fill(bytes);
    return bytes;
}

}  // namespace grapevine::apps
