#include "services/admission/record_exchange.hpp"

#include <algorithm>
#include <iterator>

#include "base/wire/checksummed.hpp"
#include "base/wire/postcard.hpp"
#include "services/admission/health_codes.hpp"

namespace grapevine::services {

namespace {

constexpr std::uint8_t kStoredRecordsVersion = 1;
constexpr base::Duration kGatherFor = std::chrono::milliseconds(100);  // One save and one offer for a burst of records.

}  // namespace

base::Result<StoredRecords> decode_stored_records(base::ByteView bytes) {
    wire::Reader in = wire::checked_reader("records", bytes);
    if (in.u8("version") != kStoredRecordsVersion) in.fail("version", "is unknown");
    StoredRecords records;
    for (std::size_t left = in.count("records", bytes.size()); left > 0 && in.ok(); --left) {
        const base::WallTime learned{in.u64("learned")};
        const base::ByteView envelope = in.bytes("record", wire::kMeshRecordMax);
        records.emplace_back(learned, base::Bytes(envelope.begin(), envelope.end()));
    }
    return in.finish(std::move(records));
}

RecordExchange::RecordExchange(const node::Context& context, node::Overlay& overlay, Admission& admission,
                               const Lookups& lookups, ReportAdmission report)
    : kernel_(context.kernel),
      work_(context.work),
      config_(context.config),
      rng_(context.rng),
      overlay_(overlay),
      admission_(admission),
      lookups_(lookups),
      report_(std::move(report)),
      stored_(kRecordsStore, context.config.admission, report_),
      restored_(kRestoredStore, context.config.admission, report_) {
    admission.on_record([this](const wire::SignedRecord& record) {
        stored_.save_by(kernel_.now() + kGatherFor);
        if (record.value.mesh != config_.mesh) return;
        on_own_record(record.value);
        if (!std::holds_alternative<wire::Removal>(record.value.content)) ask_neighbors();
    });
    const auto second_authority = [this] { return admission_.state().gatekeeper().policy().second_authority; };
    admission.on_change([this, second_authority, before = second_authority()]() mutable {
        if (second_authority() && second_authority() != before) ask_neighbors();
        before = second_authority();
    });
}

void RecordExchange::on_start() {
    const auto saved = stored_.load(decode_stored_records, kernel_.now());
    if (!saved && config_.admission.kept.contains(kRecordsStore) && admission_.authority()) {
        admission_.set_catching_up(true);
        save_catching_up();
        stored_.save_by(kernel_.now());
    }
    for (const auto& [learned, envelope] : saved.value_or(StoredRecords{}))
        (void)admission_.take_record(envelope, learned);
    for (const auto& [mesh, kept] : records().peerings())
        on_own_record(kept.record.value);
}

void RecordExchange::finish_restore(base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    if (!admission_.is_catching_up()) return;
    admission_.set_catching_up(false);
    save_catching_up();
}

void RecordExchange::save_catching_up() {
    (void)restored_.save(base::as_bytes(admission_.is_catching_up() ? kCatchingUpMark : kCaughtUpMark), kernel_.now());
}

void RecordExchange::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    const std::string prefix = "mesh ";
    for (const telemetry::HealthIssue& issue : board.issues())
        if (issue.code == kAdmissionFile && issue.subject.starts_with(prefix) &&
            !records().is_full(issue.subject.substr(prefix.size())))
            board.clear(kAdmissionFile, issue.subject);
    for (const auto& [mesh, kept] : records().peerings())
        if (records().is_full(mesh))
            board.raise(kAdmissionFile, prefix + mesh,
                        "the peered mesh " + mesh +
                            " has sent as many records as this node keeps, so its further removals would be unknown "
                            "here, and none of its nodes may visit. Once it has fewer, because a stolen issuer is "
                            "revoked or old removals have expired, end the peering and make it again",
                        now);
    if (admission_.state().gatekeeper().has_dropped_former())
        board.raise(kAdmissionFile, "former authority",
                    "an authority that this node no longer trusts had more removals than the 8 MiB that it keeps. "
                    "Never trust that authority again, because removed nodes could return. A restart ends this warning",
                    now);
    if (!admission_.is_catching_up()) return void(board.clear(kCatchingUp));
    board.raise(kCatchingUp, "",
                "this node was restored or has lost files, and may not know who was removed or has lost rights, "
                "so it signs no tickets, and refuses events, forwarded connections and callers. Wait until 'grapevine "
                "ls' lists a member that you trust and that was there for all those changes, or remove those nodes "
                "now; then type 'grapevine call finish_restore'",
                now);
}

base::Status RecordExchange::save() {
    wire::Writer out;
    out.u8(kStoredRecordsVersion);
    out.varint(records().size() + former().size());
    for (const admission::Records* table : {&records(), &former()})
        for (const admission::KeptRecord* kept : table->all()) {
            out.varint(kept->learned.unix_ms);
            out.bytes(kept->record.envelope);
        }
    return stored_.save(wire::with_checksum(out.take()), kernel_.now());
}

base::Result<bool> RecordExchange::spread(base::ByteView envelope, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    auto taken = admission_.take_record(envelope);
    if (!taken || !*taken) return taken;
    overlay_.broadcast_on(overlay_.mesh_swarm(), {envelope.begin(), envelope.end()});
    if (config_.is_leaf)
        for (const base::EndpointId& parent : kernel_.mesh_neighbors())
            offer_to_member(parent, false, node::SessionChoice::existing);
    return true;
}

base::Status RecordExchange::publish(base::ByteView envelope, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto is_new = spread(envelope, now);
    if (!is_new) return tl::unexpected(is_new.error());
    if (!*is_new) return {};
    const base::Status saved = save();
    return saved ? saved
                 : base::fail(saved.error().code, "the record was broadcast, but not saved: " + saved.error().message);
}

void RecordExchange::on_leave() {
    if (stored_.due()) (void)save();
}

void RecordExchange::on_deadline(base::Now now, node::Work&) {
    if (restored_.is_due(now)) save_catching_up();
    if (stored_.is_due(now)) (void)save();
    std::erase_if(due_, [&](const auto& one) {
        return one.second.at <= now &&
               (config_.type != node::kGatewayType || !records().peerings().contains(one.first) ||
                (!one.second.wants_offer && records_of(config_.mesh).empty()));
    });
    for (auto& [mesh, due] : due_)
        if (due.at <= now) offer_to_mesh(mesh, due);
}

std::optional<base::TimePoint> RecordExchange::next_deadline() const {
    std::optional<base::TimePoint> deadline = base::earliest(stored_.due(), restored_.due());
    for (const auto& [mesh, due] : due_)
        deadline = base::earliest(deadline, due.at);
    return deadline;
}

std::vector<const admission::KeptRecord*> RecordExchange::records_of(std::string_view mesh) const {
    std::vector<const admission::KeptRecord*> all = records().all();
    std::erase_if(all, [&](const admission::KeptRecord* kept) {
        const wire::MeshRecord& record = kept->record.value;
        return !mesh.empty() && (record.mesh != mesh || std::holds_alternative<wire::Peering>(record.content));
    });
    return all;
}

std::uint64_t RecordExchange::fingerprint(std::string_view mesh) const {
    std::uint64_t sum = 0;
    for (const admission::KeptRecord* kept : records_of(mesh))
        sum += kept->id;
    return sum;
}

void RecordExchange::offer(const base::EndpointId& peer, Offer offer, node::SessionChoice session) {
    const node::ExchangeId exchange = work_.next_exchange();
    const wire::OfferRecords message{offer.own_mesh, fingerprint(offer.own_mesh), offer.wants_offer};
    work_.tell(node::BeginExchange{exchange, peer, wire::admission_frame(message), node::Last::no, session});
    offers_[exchange] = std::move(offer);
}

void RecordExchange::on_peer_up(const node::Peer& peer, base::TimePoint, node::Work&) {
    if (peer.standing == node::PeerRole::member && records().size() + former().size() > 0)
        offer_to_member(peer.id, false, node::SessionChoice::existing);
}

// A leaf's directory is empty without a parent, so it changes whenever the parent does.
void RecordExchange::on_directory_changed(const directory::Effects&) {
    if (!config_.is_leaf || !admission_.authority() || parent_ == kernel_.mesh_neighbors()) return;
    parent_ = kernel_.mesh_neighbors();
    ask_neighbors();
}

void RecordExchange::ask_neighbors() {
    for (const base::EndpointId& neighbor : kernel_.mesh_neighbors())
        offer_to_member(neighbor, true, node::SessionChoice::any);
}

// One at a time, so that no record is sent twice.
void RecordExchange::offer_to_member(const base::EndpointId& peer, bool wants_offer, node::SessionChoice session) {
    const auto [next, is_new] = to_members_.try_emplace(peer);
    if (is_new) return offer(peer, {{}, {}, wants_offer}, session);
    next->second = {true, next->second.wants_offer || wants_offer};
}

// Whether this node is a gateway is checked when the offer is due, because the record may be the one that makes it one.
void RecordExchange::on_own_record(const wire::MeshRecord& record) {
    if (const auto* peering = std::get_if<wire::Peering>(&record.content))
        return void(offer_soon(peering->mesh).wants_offer = peering->authority.has_value());
    for (const auto& [mesh, kept] : records().peerings())
        offer_soon(mesh);
}

RecordExchange::Due& RecordExchange::offer_soon(const std::string& mesh) {
    Due& due = due_[mesh];
    due = {kernel_.now() + kGatherFor, kOfferAgainMin, due.wants_offer, due.round + 1};
    return due;
}

void RecordExchange::offer_to_mesh(const std::string& mesh, Due& due) {
    const bool is_urgent = records().peering(mesh) != nullptr && !records_of(config_.mesh).empty();
    due.at = kernel_.now() + due.pause;
    due.pause = std::min(2 * due.pause, is_urgent ? kOfferAgainMax : kOfferEvery);
    for (const fabric::Side& side : lookups_.backbone().table().sides(mesh)) {
        if (side.gateways.empty()) continue;
        const wire::EndpointAddr& gateway = side.gateways[rng_.index(side.gateways.size())];
        kernel_.learn_address(gateway, paths::AddressSource::directory);
        admission_.learn_mesh(gateway.id, mesh);
        offer(gateway.id, {config_.mesh, mesh, due.wants_offer, due.round}, node::SessionChoice::dial);
    }
}

std::optional<node::Terms> RecordExchange::terms(const wire::MeshFrame& frame) const {
    const auto* own = wire::service_frame(frame, wire::kAdmissionKind);
    if (own == nullptr) return std::nullopt;
    if (!wire::is_admission_message<wire::OfferRecords, wire::KnownRecords, wire::RecordPage>(own->message))
        return std::nullopt;
    return node::Terms{node::FrameClass::exchange};
}

void RecordExchange::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame,
                              base::TimePoint, node::Work& work) {
    auto message = wire::decode_admission_message(std::get<wire::ServiceFrame>(frame).message);
    if (!message) return work.tell(node::EndExchange{exchange, node::EndCause::violated, message.error().message});
    const auto* offered = std::get_if<wire::OfferRecords>(&*message);
    if (offered != nullptr && !exchange.is_ours() && !fetches_.contains(exchange))
        return on_offer(from, exchange, *offered);
    if (auto* known = std::get_if<wire::KnownRecords>(&*message); known != nullptr && offers_.contains(exchange))
        return on_known(exchange, offers_.at(exchange), std::move(*known));
    if (const auto* page = std::get_if<wire::RecordPage>(&*message); page != nullptr && fetches_.contains(exchange))
        return on_page(exchange, fetches_.at(exchange), *page);
    work.tell(node::EndExchange{exchange, node::EndCause::violated, "unexpected message in a sync of records"});
}

void RecordExchange::on_offer(const node::Peer& from, node::ExchangeId exchange, const wire::OfferRecords& offer) {
    const auto* visitor = admission_.state().gatekeeper().holders().find({from.id, admission::Use::visitor});
    const bool is_of_peer =
        visitor != nullptr && visitor->mesh == offer.mesh && records().peering(offer.mesh) != nullptr;
    if (from.standing != node::PeerRole::member && !is_of_peer)
        return work_.tell(node::EndExchange{exchange, node::EndCause::refused});
    if (offer.wants_offer && is_of_peer && visitor->type == node::kGatewayType) offer_soon(offer.mesh);
    const bool differs = offer.fingerprint != fingerprint(offer.mesh);
    if (differs && offer.wants_offer && from.standing == node::PeerRole::member)
        offer_to_member(from.id, false, node::SessionChoice::existing);
    wire::KnownRecords known;
    known.wants_former = offer.mesh.empty() && admission_.view().second_authority;
    const bool has_none = offer.fingerprint == 0;
    if ((!differs || has_none) && !known.wants_former) return work_.tell(node::EndExchange{exchange});
    for (const admission::KeptRecord* kept : records_of(offer.mesh))
        if (known.ids.size() < wire::kKnownRecordsMax) known.ids.push_back(kept->id);
    fetches_[exchange] = false;
    work_.tell(node::SendFrame{exchange, wire::admission_frame(known), node::Last::no});
}

// Sends the records that the peer lacks, followed by an empty page as the end marker.
void RecordExchange::on_known(node::ExchangeId exchange, const Offer& offer, wire::KnownRecords known) {
    std::ranges::sort(known.ids);
    wire::RecordPage page;
    std::size_t bytes = 0;
    const auto send_page = [&](node::Last last) {
        work_.tell(node::SendFrame{exchange, wire::admission_frame(std::exchange(page, {})), last});
        bytes = 0;
    };
    std::vector<const admission::KeptRecord*> offered;
    if (known.wants_former && offer.own_mesh.empty()) offered = former().all();
    std::ranges::copy(records_of(offer.own_mesh), std::back_inserter(offered));
    for (const admission::KeptRecord* kept : offered) {
        if (std::ranges::binary_search(known.ids, kept->id)) continue;
        page.envelopes.push_back(kept->record.envelope);
        bytes += kept->record.envelope.size() + wire::kVarint16Max;
        const bool is_full = bytes + 2 * wire::kMeshRecordMax > wire::kServiceMessageMax;
        if (is_full || page.envelopes.size() == wire::kPageRecordsMax) send_page(node::Last::no);
    }
    if (!page.envelopes.empty()) send_page(node::Last::no);
    send_page(node::Last::yes);
}

// An untrusted record is not a protocol error: the peer may know a peering or an authority that we do not.
void RecordExchange::on_page(node::ExchangeId exchange, bool& has_news, const wire::RecordPage& page) {
    if (page.envelopes.empty()) return work_.tell(node::EndExchange{exchange});
    for (const base::Bytes& envelope : page.envelopes) {
        const auto taken = admission_.take_record(envelope);
        if (!taken && taken.error().code == base::ErrorCode::invalid)
            return work_.tell(node::EndExchange{exchange, node::EndCause::refused});
        has_news = has_news || taken.value_or(false);
    }
}

void RecordExchange::on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                                      base::TimePoint now, node::Work&) {
    const auto offered = offers_.extract(exchange);
    if (!offered.empty() && offered.mapped().other_mesh.empty()) {
        const Next next = to_members_.extract(peer).mapped();
        if (next.is_due) offer_to_member(peer, next.wants_offer, node::SessionChoice::existing);
    } else if (!offered.empty() && error.empty()) {
        const auto due = due_.find(offered.mapped().other_mesh);
        if (due != due_.end() && due->second.round == offered.mapped().round)
            due->second = {now + kOfferEvery, kOfferAgainMax, false, due->second.round};
    }
    if (const auto fetched = fetches_.extract(exchange); fetched.empty() || !fetched.mapped()) return;
    // Many records on a slow link take longer than one exchange may.
    if (!error.empty() && admission_.is_member(peer)) offer_to_member(peer, true, node::SessionChoice::existing);
    for (const base::EndpointId& neighbor : kernel_.mesh_neighbors())
        if (neighbor != peer) offer_to_member(neighbor, false, node::SessionChoice::any);
}

}  // namespace grapevine::services
