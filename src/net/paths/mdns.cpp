#include "net/paths/mdns.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/encoding.hpp"

namespace grapevine::paths {

namespace {

constexpr base::Duration kFirstQueryMin = std::chrono::milliseconds(20);  // RFC 6762, section 5.2.
constexpr base::Duration kFirstQueryMax = std::chrono::milliseconds(120);
constexpr std::uint32_t kTtlSeconds = 120;  // For records with a host name (RFC 6762, section 10).

wire::DnsName dns_name(std::string_view text) {
    return wire::DnsName::parse(text).value_or(wire::DnsName{});
}

bool asks_for(const wire::DnsMessage& query, const wire::DnsName& name) {
    return std::any_of(query.questions.begin(), query.questions.end(), [&](const wire::DnsQuestion& question) {
        return question.name == name && (question.type == wire::DnsType::ptr || question.type == wire::DnsType::any);
    });
}

// Known-answer suppression (RFC 6762, section 7.1).
bool is_known(const wire::DnsMessage& query, const wire::DnsName& instance) {
    return std::any_of(query.answers.begin(), query.answers.end(), [&](const wire::DnsRecord& record) {
        const auto* pointer = std::get_if<wire::DnsPointer>(&record.data);
        return pointer != nullptr && pointer->name == instance && record.ttl >= kTtlSeconds / 2;
    });
}

// Appends the SRV and address records for `addrs`, with one SRV record per port.
void add_places(wire::DnsMessage& answer, const wire::DnsRecord& service, const std::string& id,
                const std::vector<base::SocketAddr>& addrs) {
    std::vector<std::uint16_t> ports;
    for (const base::SocketAddr& addr : addrs) {
        const wire::DnsName target = dns_name(id + "-" + std::to_string(addr.port) + ".local");
        if (std::find(ports.begin(), ports.end(), addr.port) == ports.end()) {
            ports.push_back(addr.port);
            wire::DnsRecord record = service;
            record.data = wire::DnsService{0, 0, addr.port, target};
            answer.answers.push_back(std::move(record));
        }
        wire::DnsRecord record = service;
        record.name = target;
        record.data = wire::DnsAddress{base::SocketAddr{addr.family, addr.ip, 0}};
        answer.additionals.push_back(std::move(record));
    }
}

bool names_sender(const wire::DnsMessage& answer, const wire::DnsName& target, const base::SocketAddr& from) {
    const auto is_it = [&](const wire::DnsRecord& record) {
        const auto* address = std::get_if<wire::DnsAddress>(&record.data);
        return address != nullptr && record.name == target && address->ip.family == from.family &&
               address->ip.ip == from.ip;
    };
    return std::any_of(answer.additionals.begin(), answer.additionals.end(), is_it) ||
           std::any_of(answer.answers.begin(), answer.answers.end(), is_it);
}

}  // namespace

Mdns::Mdns(const base::EndpointId& self, const base::SwarmId& swarm, const MdnsConfig& config, MeshView mesh,
           base::Rng& rng)
    : self_(self),
      config_(config),
      mesh_(std::move(mesh)),
      rng_(rng),
      iroh_{dns_name("_irohv1._udp.local"), config.enough_iroh},
      grapevine_{dns_name("_grapevine._udp.local"), config.enough_mesh},
      subtype_(wire::DnsName::under("_" + base::base32_encode(swarm.view()),
                                    wire::DnsName::under("_sub", grapevine_.name))) {}

void Mdns::search(Search search, base::TimePoint now) {
    search_ = search;
    interval_ = search == Search::nodes ? config_.query_first : config_.split_first;
    query_at_ = now + (search == Search::nodes ? rng_.between(kFirstQueryMin, kFirstQueryMax)
                                               : rng_.jitter(config_.split_first, 0.5));
}

void Mdns::look_up(base::TimePoint now) {
    asks_ids_ = true;
    query_at_ = base::earliest(query_at_, now + rng_.between(kFirstQueryMin, kFirstQueryMax));
}

void Mdns::next_query(base::TimePoint now) {
    query_at_ = now + rng_.jitter(interval_, 0.1);
    interval_ = std::min(interval_ * 2, config_.query_max);
}

void Mdns::on_message(base::ByteView bytes, const base::SocketAddr& from, base::TimePoint now, MdnsEffects& out) {
    ++counters_.messages;
    const auto message = wire::decode_dns(bytes);
    if (!message) {
        ++counters_.undecodable;
    } else if (message->kind == wire::DnsKind::query) {
        if (own_query_ == 0 || message->id != own_query_) on_query(*message, now);
    } else {
        on_answer(*message, from, iroh_, now, out);
        on_answer(*message, from, grapevine_, now, out);
    }
}

void Mdns::on_query(const wire::DnsMessage& query, base::TimePoint now) {
    if (asks_for(query, iroh_.name)) asked(iroh_, now);
    const bool asks_mesh = asks_for(query, subtype_);
    const auto instance = wire::DnsName::under(base::base32_encode(self_.view()), grapevine_.name);
    if ((asks_mesh || asks_for(query, grapevine_.name)) && !is_known(query, instance)) asked(grapevine_, now);
    if (asks_mesh && query_at_ && !asks_ids_) next_query(now);
}

void Mdns::asked(Service& service, base::TimePoint now) {
    if (service.answer_at || addrs_.empty()) return;
    std::erase_if(service.heard, [&](const auto& entry) { return entry.second <= now; });
    const base::Duration room = config_.answer_each * static_cast<int>(service.heard.size() + 1);
    service.answers = 0;
    service.answer_at = now + config_.answer_min + rng_.between(base::Duration(0), std::min(room, config_.answer_max));
}

bool Mdns::is_of_mesh(const wire::DnsMessage& answer, const wire::DnsName& instance) const {
    return std::any_of(answer.answers.begin(), answer.answers.end(), [&](const wire::DnsRecord& record) {
        const auto* pointer = std::get_if<wire::DnsPointer>(&record.data);
        return pointer != nullptr && record.name == subtype_ && pointer->name == instance;
    });
}

// An answer describes its sender, so it may name only one node.
void Mdns::on_answer(const wire::DnsMessage& answer, const base::SocketAddr& from, Service& service,
                     base::TimePoint now, MdnsEffects& out) {
    Hint hint;
    for (const wire::DnsRecord& record : answer.answers) {
        const auto* place = std::get_if<wire::DnsService>(&record.data);
        if (place == nullptr || !record.name.is_child_of(service.name)) continue;
        const auto id = base::EndpointId::parse(record.name.labels.front());
        if (!id || *id == self_ || (!hint.addr.addrs.empty() && *id != hint.addr.id)) return;
        hint.addr.id = *id;
        if (names_sender(answer, place->target, from))
            hint.addr.addrs.emplace_back(base::SocketAddr{from.family, from.ip, place->port});
        else
            ++counters_.foreign_addresses;
    }
    if (hint.addr.addrs.empty()) return;
    const bool is_ours =
        &service == &grapevine_ &&
        is_of_mesh(answer, wire::DnsName::under(base::base32_encode(hint.addr.id.view()), grapevine_.name));
    if (&service == &grapevine_ && !is_ours) return;
    hint.mesh = is_ours ? MeshClaim::ours : MeshClaim::none;
    hint.sender = base::SocketAddr{from.family, from.ip, 0};
    ++service.answers;
    if (service.heard.size() < config_.answerers_max || service.heard.contains(hint.addr.id))
        service.heard[hint.addr.id] = now + config_.answerer_lifetime;
    out.emplace_back(std::move(hint));
}

void Mdns::ask(base::TimePoint now, MdnsEffects& out) {
    next_query(now);
    wire::DnsMessage query;
    if (search_ == Search::nodes || mesh_.speaks()) query.questions.push_back({subtype_, wire::DnsType::ptr});
    if (std::exchange(asks_ids_, false)) query.questions.push_back({iroh_.name, wire::DnsType::ptr});
    if (query.questions.empty()) return;
    query.id = own_query_ = static_cast<std::uint16_t>(1 + rng_.below(0xffff));
    ++counters_.queries_sent;
    out.emplace_back(SendMulticast{wire::encode(query)});
}

void Mdns::answer(const Service& service, MdnsEffects& out) {
    const std::string id = base::base32_encode(self_.view());
    std::vector<base::SocketAddr> addrs = addrs_;
    if (addrs.size() > config_.addrs_max) addrs.resize(config_.addrs_max);
    wire::DnsMessage message;
    message.kind = wire::DnsKind::response;
    wire::DnsRecord record{wire::DnsName::under(id, service.name), 0, {}};
    if (&service == &grapevine_) {
        record.ttl = kTtlSeconds;
        for (const wire::DnsName& name : {subtype_, grapevine_.name})
            message.answers.push_back({name, kTtlSeconds, wire::DnsPointer{record.name}});
        record.flush_cache = true;
        message.answers.push_back({record.name, kTtlSeconds, wire::DnsText{{"txtvers=1"}}, true});
    }
    add_places(message, record, id, addrs);
    ++counters_.answers_sent;
    out.emplace_back(SendMulticast{wire::encode(message)});
}

void Mdns::on_deadline(base::TimePoint now, MdnsEffects& out) {
    for (Service* service : {&iroh_, &grapevine_}) {
        if (!service->answer_at || *service->answer_at > now) continue;
        service->answer_at.reset();
        if (service->answers < service->enough)
            answer(*service, out);
        else
            ++counters_.answers_withheld;
    }
    if (query_at_ && *query_at_ <= now) ask(now, out);
}

std::optional<base::TimePoint> Mdns::next_deadline() const {
    return base::earliest(query_at_, base::earliest(iroh_.answer_at, grapevine_.answer_at));
}

}  // namespace grapevine::paths
