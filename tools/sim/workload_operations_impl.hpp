#pragma once

// The functions behind the table in workload_operations.cpp. Each acts on a running node, and returns a short
// description of what it did, or nothing if it could not act.

#include <string>

#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim::operation {

// workload_delivery.cpp
std::string submit(Workload& w, std::size_t node, base::Rng& rng);
std::string open_stream(Workload& w, std::size_t node, base::Rng& rng);
std::string reset_stream(Workload& w, std::size_t node, base::Rng& rng);
std::string cancel(Workload& w, std::size_t node, base::Rng& rng);
std::string serve(Workload& w, std::size_t node, base::Rng& rng);
std::string stop_serving(Workload& w, std::size_t node, base::Rng& rng);
std::string expose(Workload& w, std::size_t node, base::Rng& rng);
std::string call(Workload& w, std::size_t node, base::Rng& rng);

// workload_events.cpp
std::string publish(Workload& w, std::size_t node, base::Rng& rng);
std::string subscribe(Workload& w, std::size_t node, base::Rng& rng);
std::string change_group(Workload& w, std::size_t node, base::Rng& rng);
std::string purge(Workload& w, std::size_t node, base::Rng& rng);

// workload_lies.cpp
std::string lie(Workload& w, std::size_t node, base::Rng& rng);

// workload_members.cpp
std::string invite(Workload& w, std::size_t node, base::Rng& rng);
std::string remove(Workload& w, std::size_t node, base::Rng& rng);
std::string amend(Workload& w, std::size_t node, base::Rng& rng);
std::string delegate(Workload& w, std::size_t node, base::Rng& rng);
std::string peer(Workload& w, std::size_t node, base::Rng& rng);

// workload_wear.cpp
std::string away(Workload& w, std::size_t node, base::Rng& rng);
std::string wrong_clock(Workload& w, std::size_t node, base::Rng& rng);
std::string restore(Workload& w, std::size_t node, base::Rng& rng);
std::string clone(Workload& w, std::size_t node, base::Rng& rng);
std::string damage_state(Workload& w, std::size_t node, base::Rng& rng);
std::string damage_events(Workload& w, std::size_t node, base::Rng& rng);
std::string wipe_events(Workload& w, std::size_t node, base::Rng& rng);
std::string keep_for_a_while(Workload& w, std::size_t node, base::Rng& rng);
std::string fill_disk(Workload& w, std::size_t node, base::Rng& rng);

// workload_mesh.cpp
std::string ask(Workload& w, std::size_t node, base::Rng& rng);
std::string ping(Workload& w, std::size_t node, base::Rng& rng);
std::string look(Workload& w, std::size_t node, base::Rng& rng);
std::string watch(Workload& w, std::size_t node, base::Rng& rng);
std::string unwatch(Workload& w, std::size_t node, base::Rng& rng);
std::string set_load(Workload& w, std::size_t node, base::Rng& rng);
std::string renew_ticket(Workload& w, std::size_t node, base::Rng& rng);
std::string revoke(Workload& w, std::size_t node, base::Rng& rng);
std::string trust(Workload& w, std::size_t node, base::Rng& rng);

// workload_links.cpp
std::string join_swarm(Workload& w, std::size_t node, base::Rng& rng);
std::string leave_swarm(Workload& w, std::size_t node, base::Rng& rng);
std::string broadcast(Workload& w, std::size_t node, base::Rng& rng);
std::string connect(Workload& w, std::size_t node, base::Rng& rng);
std::string send_datagram(Workload& w, std::size_t node, base::Rng& rng);
std::string reset_flow(Workload& w, std::size_t node, base::Rng& rng);
std::string stop_flow(Workload& w, std::size_t node, base::Rng& rng);
std::string close_connection(Workload& w, std::size_t node, base::Rng& rng);

// workload_faults.cpp
std::string crash(Workload& w, std::size_t node, base::Rng& rng);
std::string leave(Workload& w, std::size_t node, base::Rng& rng);
std::string move(Workload& w, std::size_t node, base::Rng& rng);
std::string hurt(Workload& w, std::size_t node, base::Rng& rng);
std::string block(Workload& w, std::size_t node, base::Rng& rng);
std::string slow(Workload& w, std::size_t node, base::Rng& rng);
std::string lose(Workload& w, std::size_t node, base::Rng& rng);

// workload_attacks.cpp
std::string attack(Workload& w, std::size_t node, base::Rng& rng);

// workload_middleboxes.cpp
std::string restart_router(Workload& w, std::size_t node, base::Rng& rng);
std::string block_udp(Workload& w, std::size_t node, base::Rng& rng);

}  // namespace grapevine::sim::operation
