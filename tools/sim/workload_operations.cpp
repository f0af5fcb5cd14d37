#include "tools/sim/workload_operations.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "kernel/wire/names.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

namespace {

constexpr std::array kOperations{
    Operation{"submit", 40, operation::submit, "Delivery::submit Node::send Node::request"},
    Operation{"open_stream", 8, operation::open_stream, "Carriers::write Carriers::consume Node::open_stream"},
    Operation{"reset_stream", 2, operation::reset_stream, "Carriers::reset"},
    Operation{"cancel", 3, operation::cancel, "Delivery::cancel Node::cancel"},
    Operation{"serve", 3, operation::serve, "Delivery::serve Delivery::answer Node::serve Node::serve_streams"},
    Operation{"stop_serving", 2, operation::stop_serving, "Delivery::stop_serving"},
    Operation{"publish", 24, operation::publish, "Topics::publish Topics::on_disk Node::publish Node::on_publish_room"},
    Operation{"subscribe", 8, operation::subscribe,
              "Topics::subscribe Topics::unsubscribe Node::subscribe Topics::join Topics::settle Node::consume"},
    Operation{"change_group", 2, operation::change_group, "Topics::inquire"},
    Operation{"purge", 1, operation::purge, "Topics::purge Topics::forget_keeper"},
    Operation{"expose", 4, operation::expose, "Node::set_forwarding Delivery::serve_control"},
    Operation{"call", 8, operation::call, ""},
    Operation{"invite", 4, operation::invite, "Issuing::invite Issuing::withdraw"},
    Operation{"remove", 2, operation::remove, "Issuing::remove RecordExchange::publish RecordExchange::spread"},
    Operation{"amend", 4, operation::amend, "Issuing::amend"},
    Operation{"delegate", 2, operation::delegate, "Issuing::set_certificate"},
    Operation{"peer", 3, operation::peer, "Issuing::peer"},
    Operation{"ask", 6, operation::ask, "Lookup::ask"},
    Operation{"ping", 5, operation::ping, "Stack::ping Node::ping"},
    Operation{
        "look", 4, operation::look,
        "Stack::node Stack::services Stack::known_peers Stack::neighbors "
        "Stack::traffic Stack::member_changes Stack::udp "
        "Stack::why Stack::cut_off Stack::id Delivery::failing Stack::missed_fabric_seeds "
        "Stack::named_counters Stack::metrics Stack::leak_limits Stack::has_neighbor Stack::turned_away Stack::seeds "
        "Stack::duplicate_key Lookup::meshes Lookup::cache Lookup::known_gateways Watch::watched "
        "Node::name Node::directory Node::resolve Node::why_not Node::watched "
        "Node::meshes Node::mesh_sources Endpoint::id"},
    Operation{"watch", 3, operation::watch,
              "Watch::watch Watch::lease Watch::watch_meshes Node::watch_mesh Node::watch_meshes"},
    Operation{"unwatch", 2, operation::unwatch,
              "Watch::unwatch Watch::unwatch_meshes Node::unwatch_mesh Node::unwatch_meshes"},
    Operation{"set_load", 3, operation::set_load, "Stack::set_load"},
    Operation{"renew_ticket", 2, operation::renew_ticket,
              "Admission::set_admission Admission::take_ticket Node::admit"},
    Operation{"trust", 2, operation::trust, "Admission::trust Admission::distrust"},
    Operation{"revoke", 2, operation::revoke, ""},
    Operation{"join_swarm", 5, operation::join_swarm, "Stack::join_swarm Endpoint::join"},
    Operation{"leave_swarm", 2, operation::leave_swarm, "Stack::leave_swarm Endpoint::leave"},
    Operation{"broadcast", 6, operation::broadcast, "Stack::broadcast Endpoint::broadcast"},
    Operation{"connect", 4, operation::connect,
              "Stack::connect Stack::open_stream Stack::write Stack::consume "
              "Endpoint::connect Endpoint::serve Endpoint::open_bidirectional Endpoint::open_unidirectional "
              "Endpoint::write"},
    Operation{"send_datagram", 2, operation::send_datagram,
              "Stack::send_datagram Stack::connection_stats Endpoint::send_datagram Endpoint::state"},
    Operation{"reset_flow", 1, operation::reset_flow, "Stack::reset_stream Endpoint::reset"},
    Operation{"stop_flow", 1, operation::stop_flow, "Stack::stop_sending Endpoint::stop"},
    Operation{"close_connection", 1, operation::close_connection, "Stack::close Endpoint::close"},
    Operation{"crash", 3, operation::crash, "Stack::start Node::start", Purpose::harm},
    Operation{"leave", 2, operation::leave, "Stack::leave Endpoint::shutdown Node::shutdown"},
    Operation{"move", 2, operation::move, "Stack::set_addrs Stack::set_local_addrs", Purpose::harm},
    Operation{"hurt", 10, operation::hurt, "Stack::set_relays", Purpose::harm},
    Operation{"block", 2, operation::block, "", Purpose::harm},
    Operation{"slow", 1, operation::slow, "", Purpose::harm},
    Operation{"lose", 2, operation::lose, "", Purpose::harm},
    Operation{"restart_router", 1, operation::restart_router, "", Purpose::harm},
    Operation{"block_udp", 1, operation::block_udp, "", Purpose::harm},
    Operation{"attack", 1, operation::attack, "", Purpose::harm},
    Operation{"lie", 1, operation::lie, "", Purpose::harm},
    Operation{"away", 4, operation::away, "", Purpose::wear},
    Operation{"wrong_clock", 4, operation::wrong_clock, "", Purpose::wear},
    Operation{"restore", 3, operation::restore, "RecordExchange::finish_restore", Purpose::wear},
    Operation{"clone", 2, operation::clone, "", Purpose::wear},
    Operation{"damage_state", 2, operation::damage_state, "", Purpose::wear},
    Operation{"damage_events", 4, operation::damage_events, "", Purpose::wear},
    Operation{"wipe_events", 1, operation::wipe_events, "", Purpose::wear},
    Operation{"keep_for_a_while", 2, operation::keep_for_a_while, "", Purpose::wear},
    Operation{"fill_disk", 3, operation::fill_disk, "", Purpose::wear},
};

constexpr std::array kOtherwise{
    Covered{"Stack::on_datagram Stack::on_deadline Stack::next_deadline Stack::flush Stack::poll_event "
            "Stack::on_unreachable Stack::addr Stack::relayed_addr Stack::relayed_peer Stack::side_ports "
            "Stack::take_echo Stack::check_health",
            "called by the simulator in each turn of a node"},
    Covered{"Stack::ledger Stack::allowances",
            "compared by Stack::leak_limits, and checked by the simulator when a process ends"},
    Covered{"Stack::try_found Stack::end_attempt Stack::set_seed Stack::set_dns_name",
            "tests/discovery_test.py: the simulator has no discovery mechanisms"},
    Covered{"Stack::add_service", "src/host/stack/added_service_test.cpp"},
    Covered{"Stack::add_components Topics::survey Node::call", "src/host/control/operations_test.cpp"},
    Covered{"Topics::withdraw", "tests/topics_test.py: called only when a control socket client disconnects"},
    Covered{"Admission::on_denied", "called by the stack when it denies a peer"},
    Covered{"Admission::admits_to_relay Stack::on_relay_up Stack::discover_address",
            "called by the simulator's relays"},
    Covered{"Stack::on_relay_queueing", "tests/thin_relay.py: a simulated relay has no queue and no pings"},
    Covered{"Stack::send_state Stack::refuse", "tests/forward*_test.py: the simulator has no dumbpipe peers"},
    Covered{"Stack::flush_data", "src/host/host_test.cpp: the urgent part of flush()"},
    Covered{"Node::on_event Node::on_watch Node::on_stop_request Node::loop Node::issues Node::on_issue "
            "Node::handle",
            "src/api/cpp: thin wrappers that pass on the event loop's callbacks"},
    Covered{"Endpoint::create Endpoint::ticket Endpoint::addresses Endpoint::pause Endpoint::resume",
            "src/api/cpp/endpoint_test.cpp: wrappers of Stack::start, addr and consume"},
};

}  // namespace

std::span<const Operation> operations() {
    return kOperations;
}

const Operation* find_operation(std::string_view name) {
    const auto found =
        std::find_if(kOperations.begin(), kOperations.end(), [&](const auto& one) { return one.name == name; });
    return found == kOperations.end() ? nullptr : &*found;
}

std::span<const Covered> covered_otherwise() {
    return kOtherwise;
}

// Picks a name of a node or type in any mesh, possibly the asker's own. Occasionally the name does not exist.
std::string Workload::random_name(std::size_t asker, base::Rng& rng) {
    const std::size_t other = rng.chance(0.2) ? asker : rng.index(size());
    const Member& meant = members_[other];
    const std::uint64_t roll = rng.below(100);
    if (roll < 45) return meant.mesh + "." + meant.type;
    if (roll < 70) return meant.mesh + "." + meant.type + "." + world_.id(other).short_hex(6);
    if (roll < 90) return world_.id(other).hex();
    if (roll < 93) return "mesh9.broker";
    if (roll < 96) return meant.mesh + ".registry";
    return roll < 98 ? base::EndpointId{}.hex() : "nonsense";
}

base::SwarmId Workload::random_swarm(base::Rng& rng) const {
    base::SwarmId swarm;
    swarm.bytes.fill(static_cast<std::uint8_t>(1 + rng.below(2)));
    return swarm;
}

}  // namespace grapevine::sim
