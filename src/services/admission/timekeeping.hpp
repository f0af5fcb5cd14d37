#pragma once

// Keeps the MeshClock of a closed mesh's node (services/admission/core/mesh_clock.hpp): compares clocks with members,
// saves the trusted time, and reports a wrong clock.
//
// Rules
//  1. Clocks are compared on a new session with a member, until kWitnessesWanted have answered. They are compared with
//     all neighbours when the system clock jumps. So nothing is sent while clocks are right and nobody joins.
//  2. While most witnesses disagree, they are asked again every kAskAgain, and health names the clock.
//  3. The trusted time is saved every kSaveEvery and at shutdown. A node without a saved time starts from the time at
//     which its admission ticket was signed.

#include <optional>

#include "services/admission/admission.hpp"
#include "services/admission/store.hpp"

namespace grapevine::services {

// The saved form of the trusted time. In postcard, after a checksum: Unix milliseconds u64.
base::Result<base::WallTime> decode_stored_time(base::ByteView bytes);
// The latest time that this node knows to have passed, by its saved time or its ticket. Nothing if it has neither.
std::optional<base::WallTime> known_time(const node::AdmissionConfig& config);

class Timekeeping final : public node::Service {
public:
    static constexpr std::size_t kWitnessesWanted = 3;  // So that one wrong clock is outvoted.
    static constexpr base::Duration kAskAgain = std::chrono::minutes(1);
    static constexpr base::Duration kSaveEvery = std::chrono::hours(6);

    Timekeeping(const node::Context& context, Admission& admission, ReportAdmission report);

private:
    void on_start() override;
    // Needs no timer, because the gatekeeper wakes the node every minute.
    void on_deadline(base::Now now, node::Work& work) override;
    void on_leave() override { save(); }
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const override;
    void on_peer_up(const node::Peer& peer, base::TimePoint now, node::Work& work) override;
    void on_directory_changed(const directory::Effects& changes) override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;

    [[nodiscard]] admission::MeshClock& clock() const { return admission_.state().clock(); }
    [[nodiscard]] admission::MeshClock::Reading reading() const { return admission_.state().reading(kernel_.now()); }
    void ask(const base::EndpointId& member);
    void follow_clock();
    void save();

    node::Kernel& kernel_;
    node::Work& work_;
    const directory::Directory& directory_;
    Admission& admission_;
    ReportAdmission report_;
    StoredValue stored_;
    admission::MeshClock::Reading last_system_, last_earliest_;  // As of the last follow_clock().
    base::TimePoint ask_at_{};
};

}  // namespace grapevine::services
