// The order of a node's tickets. admission.hpp declares these functions.

#include <algorithm>
#include <tuple>

#include "services/admission/wire/admission.hpp"

namespace grapevine::wire {

namespace {

struct LaterFields {
    bool type = false, topics = false, host = false, control = false;
};

// The fields in which `other` has the later decision. The values break ties, in the same way on every node.
LaterFields later_fields(const AdmissionTicket& ticket, const AdmissionTicket& other) {
    const DecisionTimes ours = ticket.decided(), theirs = other.decided();
    return {std::tie(ours.type, ticket.types) < std::tie(theirs.type, other.types),
            std::tie(ours.topics, ticket.topics) < std::tie(theirs.topics, other.topics),
            std::pair(ours.host, ticket.host()) < std::pair(theirs.host, other.host()),
            std::tie(ours.control, ticket.control) < std::tie(theirs.control, other.control)};
}

}  // namespace

DecisionTimes AdmissionTicket::decided() const {
    const DecisionTimes amended = issuance ? issuance->amended : DecisionTimes{};
    const std::uint64_t admitted = admitted_unix_ms();
    return {std::max(admitted, amended.type), std::max(admitted, amended.topics), std::max(admitted, amended.host),
            std::max(admitted, amended.control)};
}

bool is_behind(const AdmissionTicket& ticket, const AdmissionTicket& other) {
    const LaterFields later = later_fields(ticket, other);
    return later.type || later.topics || later.host || later.control;
}

AdmissionTicket merged(AdmissionTicket ticket, AdmissionTicket other) {
    if (!is_behind(ticket, other)) return ticket;
    if (!is_behind(other, ticket)) return other;
    if (ticket.admitted_unix_ms() < other.admitted_unix_ms()) std::swap(ticket, other);
    if (!other.issuance) return ticket;
    if (!ticket.issuance) ticket.issuance = {other.issuance->certificate, ticket.admitted_unix_ms()};
    const LaterFields later = later_fields(ticket, other);
    const DecisionTimes theirs = other.decided();
    Issuance& issuance = *ticket.issuance;
    if (later.type) std::tie(ticket.types, issuance.amended.type) = std::tie(other.types, theirs.type);
    if (later.topics) std::tie(ticket.topics, issuance.amended.topics) = std::tie(other.topics, theirs.topics);
    if (later.host) std::tie(issuance.host, issuance.amended.host) = std::tie(other.issuance->host, theirs.host);
    if (later.control) std::tie(ticket.control, issuance.amended.control) = std::tie(other.control, theirs.control);
    Sponsors& sponsors = issuance.sponsors;
    for (const std::uint64_t sponsor : renewed(other.issuance->sponsors, *other.issuer(), *ticket.issuer())) {
        std::erase(sponsors, sponsor);
        sponsors.push_back(sponsor);
        if (sponsors.size() > kSponsorsMax) sponsors.erase(sponsors.begin());
    }
    return ticket;
}

}  // namespace grapevine::wire
