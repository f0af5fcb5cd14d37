#include "services/admission/timekeeping.hpp"

#include "base/wire/checksummed.hpp"
#include "base/wire/postcard.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/admission/health_codes.hpp"

namespace grapevine::services {

base::Result<base::WallTime> decode_stored_time(base::ByteView bytes) {
    wire::Reader in = wire::checked_reader("clock", bytes);
    return in.finish(base::WallTime{in.u64("time")});
}

std::optional<base::WallTime> known_time(const node::AdmissionConfig& config) {
    const auto saved = config.kept.find(kClockStore);
    if (const auto time = decode_stored_time(saved != config.kept.end() ? saved->second : base::ByteView()))
        return *time;
    const auto ticket = wire::read_ticket(config.ticket);
    return ticket && ticket->value.signed_unix_ms != 0 ? std::optional(base::WallTime{ticket->value.signed_unix_ms})
                                                       : std::nullopt;
}

Timekeeping::Timekeeping(const node::Context& context, Admission& admission, ReportAdmission report)
    : kernel_(context.kernel),
      work_(context.work),
      directory_(context.directory),
      admission_(admission),
      report_(std::move(report)),
      stored_(kClockStore, context.config.admission, report_) {}

void Timekeeping::on_start() {
    last_system_ = reading();
    last_earliest_ = {clock().earliest(last_system_), kernel_.now()};
    stored_.save_by(kernel_.now() + kSaveEvery);
}

void Timekeeping::save() {
    if (admission_.own_ticket().empty()) return;
    wire::Writer out;
    out.varint(clock().estimate(reading()).unix_ms);
    if (stored_.save(wire::with_checksum(out.take()), kernel_.now())) stored_.save_by(kernel_.now() + kSaveEvery);
}

void Timekeeping::ask(const base::EndpointId& member) {
    work_.tell(node::BeginExchange{work_.next_exchange(), member,
                                   wire::admission_frame(wire::TellTime{reading().system.unix_ms}), node::Last::yes,
                                   node::SessionChoice::any, true});
}

void Timekeeping::follow_clock() {
    const admission::MeshClock::Reading now = reading();
    clock().update(now);
    if (admission::MeshClock::has_jumped(std::exchange(last_system_, now), now))
        for (const base::EndpointId& neighbor : kernel_.mesh_neighbors())
            ask(neighbor);
    const admission::MeshClock::Reading earliest{clock().earliest(now), now.monotonic};
    if (!admission::MeshClock::has_jumped(std::exchange(last_earliest_, earliest), earliest)) return;
    admission_.state().gatekeeper().check_soon();
    stored_.save_by(kernel_.now());
}

void Timekeeping::on_deadline(base::Now now, node::Work&) {
    if (!admission_.authority() || kernel_.has_left()) return;
    follow_clock();
    if (stored_.is_due(now)) save();
    if (now < ask_at_) return;
    ask_at_ = now + kAskAgain;
    for (const admission::MeshClock::Dissent& dissent : clock().dissent(reading()))
        directory_.find(dissent.witness) != nullptr ? ask(dissent.witness) : clock().forget(dissent.witness);
    if (clock().is_trusted(reading())) return;
    for (const base::EndpointId& neighbor : kernel_.mesh_neighbors())
        if (!clock().has_heard(neighbor)) ask(neighbor);
}

void Timekeeping::on_peer_up(const node::Peer& peer, base::TimePoint, node::Work&) {
    if (!admission_.authority() || peer.standing != node::PeerRole::member || peer.is_leaf) return;
    if (!clock().is_trusted(reading()) || (clock().witnesses() < kWitnessesWanted && !clock().has_heard(peer.id)))
        ask(peer.id);
}

void Timekeeping::on_directory_changed(const directory::Effects& changes) {
    for (const directory::Effect& change : changes)
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change)) clock().forget(removed->id);
}

std::optional<node::Terms> Timekeeping::terms(const wire::MeshFrame& frame) const {
    const auto* own = wire::service_frame(frame, wire::kAdmissionKind);
    if (own == nullptr || !wire::is_admission_message<wire::TellTime>(own->message)) return std::nullopt;
    return node::Terms{node::FrameClass::probe, true};
}

void Timekeeping::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame,
                           base::TimePoint now, node::Work& work) {
    const auto message = wire::decode_admission_message(std::get<wire::ServiceFrame>(frame).message);
    if (!message) return work.tell(node::EndExchange{exchange, node::EndCause::violated, message.error().message});
    if (!exchange.is_ours())
        work.tell(node::SendFrame{exchange, wire::admission_frame(wire::TellTime{reading().system.unix_ms})});
    if (!admission_.authority() || admission_.principal_of(from.id)) return;  // A program may share this host's clock.
    const base::WallTime theirs{std::get<wire::TellTime>(*message).unix_ms};
    from.is_leaf ? clock().hear_leaf(theirs, reading()) : clock().hear(from.id, theirs, now);
    follow_clock();
}

void Timekeeping::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    if (!admission_.authority()) return void(board.clear(kClockWrong));
    const MeshAdmission& state = std::as_const(admission_).state();
    const admission::MeshClock::Reading own = state.reading(now);
    const std::vector<admission::MeshClock::Dissent> dissent = state.clock().dissent(own);
    const bool went_back = own.system.unix_ms < state.clock().estimate(own).unix_ms;
    if (dissent.empty() && !went_back) return void(board.clear(kClockWrong));
    std::string text = "this host's clock says " + admission::utc_text(own.system.unix_ms / 1000) + ", but ";
    if (dissent.empty()) {
        text += "the node has already seen " + admission::utc_text(state.clock().estimate(own).unix_ms / 1000);
    } else {
        const std::string name = directory_.name_of(dissent.front().witness);
        text += "that of " + (name.empty() ? dissent.front().witness.short_hex() : name) + " says " +
                admission::utc_text(dissent.front().theirs.unix_ms / 1000);
        if (dissent.size() > 1) text += ", and " + std::to_string(dissent.size() - 1) + " more disagree";
    }
    board.raise(kClockWrong, "", text + "; correct the wrong one. Members stay admitted meanwhile", now);
}

}  // namespace grapevine::services
