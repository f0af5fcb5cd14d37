// Issuing: changes to the host name, type and grants of members, by this issuer and by others.

#include "services/admission/core/calendar.hpp"
#include "services/admission/issuing.hpp"

namespace grapevine::services {

base::Status Issuing::amend(const base::EndpointId& node, const admission::Amendment& amendment, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    const auto self = issuer();
    if (!self) return tl::unexpected(self.error());
    const auto refuse = [&](base::ErrorCode code, const std::string& why) {
        return base::fail(code, name_of(node) + ": " + why);
    };
    const admission::RosterEntry* member = roster_.find(node);
    if (member == nullptr) return refuse(base::ErrorCode::not_found, "is not a member that this node knows");
    if (admission_.names().is_removed(*member))
        return refuse(base::ErrorCode::denied, "was removed, and needs a new token");
    if (admission_.is_catching_up())
        return refuse(base::ErrorCode::failed, "this issuer is still catching up after a restore or a loss of files");
    const auto ticket = wire::open_ticket(member->ticket, config_.verified);
    if (!ticket || ticket->authority != certificate_->authority)
        return refuse(base::ErrorCode::denied, "its ticket is not from this issuer's authority");
    const std::string host = amendment.host.value_or(member->host), type = amendment.type.value_or(member->type);
    if (auto free = admission_.names().check_free(node, type, host); !free) return free;
    if (node == key_.id()) {
        if (amendment.topics || amendment.control)
            return refuse(base::ErrorCode::denied,
                          "is an issuer, whose certificate decides its topics and its control");
        const auto own = self->admit_self({{type}, ticket->value.topics, ticket->value.control}, wall(), host);
        const base::Status taken = own ? admission_.take_ticket(*own, now) : tl::unexpected(own.error());
        if (taken) note(roster_.note(*own, type, {}, wall()));
        return taken;
    }
    const wire::AdmissionTicket current = with_amendments(*ticket);
    admission::Amendment change = amendment;
    if (current.types.size() != 1) change.type = type;  // The authority's tickets may allow several.
    const auto record = self->amend(current, change, gatekeeper().records(), wall());
    if (!record) return refuse(record.error().code, record.error().message);
    base::Status told = exchange_.publish(record->envelope, now);
    withdraw_tokens_of_former_managers();
    return told;
}

// Adds the decisions of all records that void the ticket. Each round makes some field later, so the loop ends.
wire::AdmissionTicket Issuing::with_amendments(const wire::SignedTicket& ticket) const {
    wire::AdmissionTicket current = ticket.value;
    while (const wire::SignedRecord* record = gatekeeper().records().voiding(ticket.authority, current)) {
        if (!wire::is_replacement(*record)) break;
        auto next = wire::open_ticket(std::get<wire::Removal>(record->value.content).successor, config_.verified);
        if (!next || next->authority != ticket.authority) break;
        current = wire::merged(std::move(current), std::move(next->value));
    }
    return current;
}

// Signs a ticket with all decisions about the node, unless a record carries one already.
void Issuing::merge_amendments(const wire::SignedTicket& ticket) {
    const auto self = certificate_ ? issuer() : base::invalid("");
    const admission::Records& records = gatekeeper().records();
    if (!self || ticket.authority != certificate_->authority || !records.voiding(ticket.authority, ticket.value))
        return;
    const wire::AdmissionTicket current = with_amendments(ticket);
    const auto successor = gatekeeper().successor_of(current.node, config_.mesh);
    if (records.voiding(ticket.authority, current) || (successor && !wire::is_behind(successor->value, current)))
        return;
    if (admission::has_expired(admission::lapses_unix_s(current), wall()) || !self->check_clock(current, wall()))
        return;
    if (const auto record = self->reissue(current, wall())) (void)exchange_.publish(record->envelope, kernel_.now());
}

// Records arrive in any order, so the log says "is now" only of a member's present ticket.
void Issuing::on_removal(const wire::SignedRecord& record, const wire::Removal& removal) {
    const auto next = wire::open_ticket(removal.successor, config_.verified);
    std::string text = name_of(removal.node);
    if (next) {
        const bool holds = gatekeeper().records().voiding(next->authority, next->value) == nullptr;
        text += (holds ? " is now '" : " was earlier '") + next->value.host() + "' of type " +
                next->value.types.front() + ", with " + grants_text(next->value.rights());
    }
    if (record.value.sponsors.empty())
        audit(next ? "set" : removal.is_replacement ? "replace" : "remove", wire::signer_of(record), text);
    const admission::RosterEntry* member = roster_.find(removal.node);
    if (member == nullptr) return;
    if (next) {
        if (const auto known = wire::open_ticket(member->ticket, config_.verified)) merge_amendments(*known);
        note_successor(removal.node);
    }
    prolong(record);
}

// Keeps the time at which the member was last seen, because it may be away.
void Issuing::note_successor(const base::EndpointId& node) {
    const admission::RosterEntry* member = roster_.find(node);
    const auto ticket = gatekeeper().successor_of(node, config_.mesh);
    if (member == nullptr || !ticket) return;
    const std::uint64_t last_seen_unix_s = member->last_seen_unix_s;
    const admission::Roster::Change change = roster_.note(*ticket, ticket->value.types.front(), {}, wall());
    note(change);
    // A removal would hide the successor, so the roster could not be brought up to date after a crash.
    if (certificate_ && change == admission::Roster::Change::changed) stored_roster_.save_by(kernel_.now());
    if (directory_.find(node) == nullptr) (void)roster_.note_gone(node, {last_seen_unix_s * 1000});
}

}  // namespace grapevine::services
