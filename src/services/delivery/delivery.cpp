#include "services/delivery/delivery.hpp"

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "kernel/wire/names.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services {

using base::Overloaded;

namespace {

delivery::ResolveFailure failure_of(fabric::LookupStatus verdict) {
    switch (verdict) {
        case fabric::LookupStatus::unknown_mesh: return delivery::ResolveFailure::unknown_mesh;
        case fabric::LookupStatus::found:
        case fabric::LookupStatus::no_such_node: return delivery::ResolveFailure::no_such_node;
        case fabric::LookupStatus::ambiguous: return delivery::ResolveFailure::ambiguous;
        case fabric::LookupStatus::refused: return delivery::ResolveFailure::refused;
        case fabric::LookupStatus::busy: return delivery::ResolveFailure::busy;
        case fabric::LookupStatus::unreachable:
        case fabric::LookupStatus::deadline: return delivery::ResolveFailure::unreachable;
    }
    return delivery::ResolveFailure::unreachable;
}

// A cached answer may predate the service's advertisement, so if no candidate offers it, all are kept.
delivery::Resolution resolution_of(const fabric::Outcome& outcome, std::optional<std::string_view> service) {
    if (outcome.verdict != fabric::LookupStatus::found || outcome.candidates.empty())
        return tl::unexpected<delivery::ResolveFailure>(failure_of(outcome.verdict));
    std::vector<delivery::Candidate> candidates;
    candidates.reserve(outcome.candidates.size());
    const auto is_fit = [&](const fabric::Candidate& found) { return offers(found.digest, service); };
    const bool is_offered = std::ranges::any_of(outcome.candidates, is_fit);
    for (const auto& found : outcome.candidates)
        if (!is_offered || is_fit(found))
            candidates.push_back({found.id, is_over_budget(found.digest.load) ? delivery::Fitness::over_budget
                                                                              : delivery::Fitness::good});
    return candidates;
}

// Adds the contacts with this name to what the directory has. An exact name of a member never means a leaf, because a
// leaf's name is longer.
delivery::Resolution with_contacts(delivery::Resolution members, const node::Contacts& contacts,
                                   const wire::NameParts& name, std::optional<std::string_view> service,
                                   const base::EndpointId& first) {
    constexpr std::size_t kContactsMax = 64;  // A hub may have thousands of one type, and the outbox needs few.
    const bool is_exact = !name.digits.empty();
    if (members ? is_exact : members.error() != delivery::ResolveFailure::no_such_node) return members;
    std::vector<delivery::Candidate> offering, others;
    contacts.each_named(
        name.type, name.digits,
        [&](const base::EndpointId& id, const node::Contact& contact) {
            if (members && std::ranges::count(*members, id, &delivery::Candidate::id) > 0) return true;
            if (is_exact || offers(contact.digest, service))
                offering.push_back({id, delivery::Fitness::good});
            else if (others.empty())
                others.push_back({id, delivery::Fitness::good});
            return offering.size() < kContactsMax;
        },
        first);
    if (is_exact && offering.size() > 1) return tl::unexpected(delivery::ResolveFailure::ambiguous);
    if (offering.empty()) return members || others.empty() ? members : others;
    if (members) offering.insert(offering.end(), members->begin(), members->end());
    return offering;
}

}  // namespace

Delivery::Delivery(const node::Context& context, delivery::Incarnation incarnation, Lookups& lookups,
                   DeliverySpans& spans, std::function<void(DeliveryReport)> report)
    : kernel_(context.kernel),
      config_(context.config),
      contacts_(context.contacts),
      self_(context.key.id()),
      lookups_(lookups),
      spans_(spans),
      report_(std::move(report)),
      mesh_(context.directory, incarnation, context.rng),
      outbox_wants_(context.work, [this](auto& effects) { carry_out(effects); }),
      inbox_wants_(context.work, [this](auto& effects) { carry_out(effects); }) {}

// Passes the frame to the carrier, or to the local inbox if it is addressed to this node.
template <typename Sent>
void Delivery::route(Sent& sent) {
    if (sent.peer != self_) return carrier_->carry(std::move(sent));
    deliver_here(sent.frame);
    mesh_.outbox().on_writable(self_, kernel_.now(), outbox_wants_);
}

void Delivery::deliver_here(wire::Deliver& frame) {
    mesh_.inbox().on_deliver(self_, std::move(frame), kernel_.now(), inbox_wants_);
}
void Delivery::deliver_here(wire::DeliverLarge& frame) {
    mesh_.inbox().on_deliver_large(self_, std::move(frame), kernel_.now(), inbox_wants_);
}
void Delivery::deliver_here(wire::OpenStream& frame) {
    mesh_.inbox().on_open_stream(self_, std::move(frame), kernel_.now(), inbox_wants_);
}

void Delivery::carry_out(delivery::OutboxEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](delivery::Resolve& e) { resolve(e); },
                       [&](delivery::WantSession& e) {
                           if (e.peer != self_) return carrier_->carry(e);
                           if (!mesh_.begin_own_session()) return;
                           mesh_.inbox().on_session_up(self_, mesh_.incarnation(), kernel_.now(), inbox_wants_);
                           mesh_.outbox().on_session_up(self_, mesh_.incarnation(), kernel_.now(), outbox_wants_);
                       },
                       [&](delivery::ReleaseSession& e) {
                           if (e.peer != self_) carrier_->carry(e);
                       },
                       [&](delivery::Finished& e) { on_finished(e); },
                       [&](delivery::RoomAgain& e) { report_(std::move(e)); },
                       [&](auto& sent) { route(sent); },
                   },
                   effect);
}

void Delivery::carry_out(delivery::InboxEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](delivery::Handle& e) {
                           spans_.handed_over(e, kernel_.now());
                           carrier_->on_handle(e);
                           report_(std::move(e));
                       },
                       [&](delivery::HandlerLate& e) {
                           spans_.late(e.handle);
                           carrier_->on_late(e.handle);
                           report_(std::move(e));
                       },
                       [&](const delivery::TakePayload& e) {
                           if (e.peer != self_) return carrier_->carry(e);
                           const base::ByteView held = mesh_.outbox().payload(e.message);
                           mesh_.inbox().on_payload(self_, e.message, {held.begin(), held.end()}, kernel_.now(),
                                                    inbox_wants_);
                       },
                       [&](delivery::SendOutcome& e) {
                           if (e.peer != self_) return carrier_->carry(std::move(e));
                           spans_.answer_came(e.frame.sequence, e.frame.context);
                           mesh_.outbox().on_outcome(self_, e.frame, kernel_.now(), outbox_wants_);
                       },
                       [&](const delivery::SendWindow& e) {
                           if (e.peer != self_) return carrier_->carry(e);
                           mesh_.outbox().on_window(self_, e.frame, kernel_.now(), outbox_wants_);
                       },
                   },
                   effect);
}

// The name is expanded again after a search, which may have revealed a host name.
void Delivery::resolve(const delivery::Resolve& asked) {
    Locator& locator = lookups_.locator();
    const auto [node, service] = wire::split_service(asked.name);
    auto full = locator.may_miss({}) ? kernel_.full_name(node) : std::string();
    if (full && service && wire::parse_name("", *service)) *full += '/' + std::string(*service);
    if (!full || !locator.needs_search(*full)) return resolve_known(asked, Locator::Completeness::all_answered);
    locator.search(*full, {},
                   [this, asked](Locator::Completeness completeness) { resolve_known(asked, completeness); });
}

void Delivery::resolve_known(const delivery::Resolve& asked, Locator::Completeness completeness) {
    const auto [node, service] = wire::split_service(asked.name);
    const auto full = kernel_.full_name(node);
    const auto resolved = [this, completeness, query = asked.query,
                           name = full.value_or("")](delivery::Resolution found) {
        using enum delivery::ResolveFailure;
        const bool is_unknown = !found && (found.error() == no_such_node || found.error() == unknown_mesh);
        if (is_unknown && (kernel_.is_joining() || completeness == Locator::Completeness::some_missing))
            found = tl::unexpected(unreachable);  // The outbox retries.
        mesh_.outbox().on_resolved(query, mesh_.pinned(name, std::move(found)), kernel_.now(), outbox_wants_);
    };
    if (!full) return resolved(tl::unexpected(delivery::ResolveFailure::ambiguous));
    const auto parts = wire::split_name(*full);
    if (!parts) return resolved(mesh_.candidates(*full, service));
    if (parts->mesh == config_.mesh) {
        ++first_contact_.bytes[0];
        return resolved(with_contacts(mesh_.candidates(*full, service), contacts_, *parts, service, first_contact_));
    }
    const auto traced = asked.name.ends_with(kControlService) ? Lookups::Traced::no : Lookups::Traced::yes;
    lookups_.find(node, traced, [resolved, name = asked.name](const fabric::Outcome& outcome) {
        resolved(resolution_of(outcome, wire::split_service(name).service));
    });
}

// For a stream, Finished is reported before any event of the stream itself.
void Delivery::on_finished(delivery::Finished& finished) {
    if (const auto own = of_services_.extract(finished.message)) return own.mapped()(finished);
    const delivery::MessageSequence message = finished.message;
    const delivery::Ending ending = finished.ending;
    spans_.finished(finished);
    if (!finished.name.ends_with(kControlService)) failing_.on_finished(finished, kernel_.now());
    if (const auto observer = observers_.extract(message)) {
        report_(finished);
        observer.mapped()(finished);
    } else {
        report_(std::move(finished));
    }
    carrier_->on_finished(message, ending);
}

void Delivery::on_directory_changed(const directory::Effects& changes) {
    using enum directory::RemovalCause;
    for (const directory::Effect& change : changes) {
        const auto* removed = std::get_if<directory::EntryRemoved>(&change);
        if (removed == nullptr) continue;
        if (removed->cause == died || removed->cause == expelled) on_gone(removed->id);
        if (removed->cause == left) mesh_.on_left(removed->id, kernel_.now());
    }
}

// Ends the messages written to the peer now, instead of at their deadlines.
void Delivery::on_gone(const base::EndpointId& peer) {
    (void)mesh_.take_parted(peer);
    if (peer == self_ || mesh_.outbox().size_at(peer) == 0) return;
    mesh_.outbox().on_session_down(peer, delivery::SessionEnd::gone, kernel_.now(), outbox_wants_);
}

void Delivery::on_deadline(base::Now now, node::Work&) {
    mesh_.outbox().on_deadline(now, outbox_wants_);
    mesh_.inbox().on_deadline(now, inbox_wants_);
    for (const auto& peer : mesh_.take_parted(now.time()))
        on_gone(peer);
}

void Delivery::on_delivery(const base::EndpointId& peer, wire::DeliveryFrame frame) {
    const base::TimePoint now = kernel_.now();
    std::visit(
        Overloaded{
            [&](wire::Deliver& f) {
                if (handler_ != nullptr && wire::is_reserved_name(f.name)) return handler_->on_request(peer, f);
                mesh_.inbox().on_deliver(peer, std::move(f), now, inbox_wants_);
            },
            [&](wire::DeliverLarge& f) { mesh_.inbox().on_deliver_large(peer, std::move(f), now, inbox_wants_); },
            [&](wire::Outcome& f) {
                spans_.answer_came(f.sequence, f.context);
                mesh_.outbox().on_outcome(peer, f, now, outbox_wants_);
            },
            [&](wire::Window& f) { mesh_.outbox().on_window(peer, f, now, outbox_wants_); },
            [&](wire::OpenStream& f) { mesh_.inbox().on_open_stream(peer, std::move(f), now, inbox_wants_); },
        },
        frame);
}

void Delivery::on_drain() {
    mesh_.inbox().leave(kernel_.now(), inbox_wants_);
    mesh_.outbox().leave(kernel_.now(), outbox_wants_);
}

tl::expected<delivery::MessageId, delivery::SubmitRefusal> Delivery::submit(delivery::Submission submission,
                                                                            base::TimePoint now, OnFinished observer) {
    const node::Kernel::Input input(kernel_, now);
    std::string followed = failing_.follows(submission.target.name) ? submission.target.name : std::string();
    if (!submission.target.name.ends_with(kControlService)) spans_.submitting(submission, now);
    const auto id = mesh_.outbox().submit(std::move(submission), now, outbox_wants_);
    id ? spans_.submitted(id->sequence) : spans_.refused(id.error());
    if (id && observer) observers_[id->sequence] = std::move(observer);
    if (id && !followed.empty()) failing_.on_submitted(id->sequence, std::move(followed));
    return id;
}

std::optional<delivery::MessageSequence> Delivery::send(delivery::Submission submission, OnFinished finished) {
    const auto id = mesh_.outbox().submit(std::move(submission), kernel_.now(), outbox_wants_);
    if (!id) return std::nullopt;
    of_services_[id->sequence] = std::move(finished);
    return id->sequence;
}

void Delivery::cancel(delivery::MessageSequence message, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    call_off(message);
}

base::Admitted Delivery::serve(const std::string& name, const delivery::Service& service, base::TimePoint now) {
    if (wire::is_reserved_name(name)) return base::Admitted::no;
    const node::Kernel::Input input(kernel_, now);
    std::vector<std::string> offered = offered_;
    if (name.starts_with('/') && std::ranges::count(offered, name.substr(1)) == 0) offered.push_back(name.substr(1));
    if (!wire::check_services(offered) || mesh_.inbox().serve(name, service, now, inbox_wants_) == base::Admitted::no)
        return base::Admitted::no;
    if (offered != offered_) kernel_.offer(offered_ = std::move(offered));
    return base::Admitted::yes;
}

void Delivery::serve_control(const delivery::Service& service, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    (void)mesh_.inbox().serve(std::string(kControlService), service, now, inbox_wants_);
}

void Delivery::stop_serving(const std::string& name, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    mesh_.inbox().stop(name, now, inbox_wants_);
    if (name.starts_with('/') && std::erase(offered_, name.substr(1)) > 0) kernel_.offer(offered_);
}

delivery::Answered Delivery::answer(delivery::HandleId handle, delivery::Answer answer, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const delivery::Disposition verdict = answer.verdict;
    spans_.answering(handle, answer);
    const auto answered = mesh_.inbox().answer(handle, std::move(answer), now, inbox_wants_);
    if (answered == delivery::Answered::late) return answered;
    kernel_.run_queued();  // The outcome must be written before the stream opens.
    carrier_->on_answered(handle, verdict);
    return answered;
}

void Delivery::on_session_up(const base::EndpointId& peer, delivery::Incarnation incarnation,
                             const wire::Window& window) {
    (void)mesh_.take_parted(peer);
    mesh_.outbox().on_session_up(peer, incarnation, kernel_.now(), outbox_wants_);
    mesh_.outbox().on_window(peer, window, kernel_.now(), outbox_wants_);
}

void Delivery::on_session_down(const base::EndpointId& peer, delivery::SessionEnd end) {
    lookups_.forget(peer);
    mesh_.outbox().on_session_down(peer, mesh_.take_parted(peer) ? delivery::SessionEnd::gone : end, kernel_.now(),
                                   outbox_wants_);
}

void Delivery::on_sender_up(const base::EndpointId& peer, delivery::Incarnation incarnation) {
    if (handler_ != nullptr) handler_->on_sender_changed(peer);
    mesh_.inbox().on_session_up(peer, incarnation, kernel_.now(), inbox_wants_);
}

void Delivery::on_sender_down(const base::EndpointId& peer) {
    if (handler_ != nullptr) handler_->on_sender_changed(peer);
    mesh_.inbox().on_session_down(peer, kernel_.now(), inbox_wants_);
}

void Delivery::on_payload(const base::EndpointId& peer, delivery::MessageSequence message, base::Bytes payload) {
    mesh_.inbox().on_payload(peer, message, std::move(payload), kernel_.now(), inbox_wants_);
}

void Delivery::on_writable(const base::EndpointId& peer) {
    mesh_.outbox().on_writable(peer, kernel_.now(), outbox_wants_);
}

void Delivery::add_counters(std::vector<node::NamedCounter>& counters) const {
    const auto& outbox = mesh_.outbox().counters();
    append(counters, "delivery.", outbox);
    const auto& inbox = mesh_.inbox().counters();
    append(counters, "delivery.", inbox);
    for (std::size_t i = 0; i < delivery::kEndings; ++i) {
        const auto ending = static_cast<delivery::Ending>(i);
        counters.push_back({"delivery.ended." + std::string(delivery::name(ending)), outbox[ending]});
    }
    for (std::size_t i = 0; i < delivery::kBusyCauses; ++i) {
        const auto cause = static_cast<delivery::BusyCause>(i);
        counters.push_back({"delivery.busy." + std::string(delivery::name(cause)), inbox[cause]});
    }
    node::append(counters, "delivery.",
                 {{"waiting", mesh_.outbox().size()},
                  {"waiting_bytes", mesh_.outbox().bytes()},
                  {"refused_full", outbox.refused_full + outbox.refused_name_full},
                  {"repeated", inbox.repeated_answered + inbox.repeated_open},
                  {"open", mesh_.inbox().open_messages()},
                  {"open_bytes", mesh_.inbox().open_bytes()},
                  {"large_bytes", mesh_.inbox().large_bytes()},
                  {"late", inbox.late_waiting + inbox.late_running}});
}

}  // namespace grapevine::services
