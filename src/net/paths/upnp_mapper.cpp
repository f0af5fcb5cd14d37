#include "net/paths/upnp_mapper.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::paths {

void UpnpMapper::start(const Gateway& gateway, std::uint16_t wished_port, std::uint32_t lifetime, base::TimePoint now,
                       PortMapperEffects& out) {
    gateway_ = gateway;
    port_ = wished_port;
    lifetime_ = lifetime;
    searches_ = calls_ = ports_ = 0;
    services_.clear();
    why_not_.clear();
    search(now, out);
}

void UpnpMapper::search(base::TimePoint now, PortMapperEffects& out) {
    step_ = Step::searching;
    due_ = now + kSearchTimeout;
    ++searches_;
    out.emplace_back(SearchRouter{wire::upnp_search()});
}

void UpnpMapper::on_deadline(base::TimePoint now, PortMapperEffects& out) {
    if (step_ != Step::searching || now < due_) return;
    if (searches_ < kSearches)
        search(now, out);
    else
        fail("");
}

std::optional<base::TimePoint> UpnpMapper::next_deadline() const {
    return step_ == Step::searching ? std::optional(due_) : std::nullopt;
}

void UpnpMapper::on_search_answer(std::string_view answer, PortMapperEffects& out) {
    if (step_ != Step::searching) return;
    auto url = wire::decode_upnp_search_answer(answer);
    if (!url || !is_gateway(*url)) return;
    description_ = *std::move(url);
    call(Step::describing, description_, {}, out);
}

void UpnpMapper::on_reply(const RouterReply& reply, PortMapperEffects& out) {
    if (step_ == Step::describing) {
        on_description(reply, out);
    } else if (step_ == Step::asking_address) {
        on_address(reply, out);
    } else if (step_ == Step::mapping) {
        on_mapping(reply, out);
    } else if (step_ == Step::withdrawing) {
        step_ = Step::idle;
        if (reply.status == 200) out.emplace_back(deletion());
    }
}

void UpnpMapper::on_description(const RouterReply& reply, PortMapperEffects& out) {
    auto services = wire::decode_upnp_description(reply.body, description_);
    if (reply.status != 200 || !services) return fail("");
    services_ = *std::move(services);
    std::erase_if(services_, [this](const wire::UpnpService& service) { return !is_gateway(service.control); });
    if (services_.empty()) return fail("");
    ask_address(out);
}

void UpnpMapper::on_address(const RouterReply& reply, PortMapperEffects& out) {
    const auto address = wire::decode_upnp_address(reply.body);
    if (reply.status != 200 || !address) return next_service("refused: the router reports no external address", out);
    if (auto fault = fault_of_external(*address, port_, local_port_)) return next_service(*std::move(fault), out);
    external_ = *address;
    ask_mapping(out);
}

void UpnpMapper::on_mapping(const RouterReply& reply, PortMapperEffects& out) {
    if (reply.status == 200) {
        step_ = Step::mapped;
        deletion_ = deletion();
        return;
    }
    const unsigned error = wire::decode_upnp_error(reply.body).value_or(0);
    if (error == wire::kUpnpConflict) deletion_.reset();  // The router restarted and reassigned our port.
    if (error == wire::kUpnpPermanentOnly && lifetime_ != 0) {
        lifetime_ = 0;
        ask_mapping(out);
    } else if (error == wire::kUpnpConflict && ++ports_ < kPortsMax) {
        port_ = static_cast<std::uint16_t>(1024 + rng_.below(65536 - 1024));
        ask_mapping(out);
    } else {
        next_service(error != 0 ? "refused: UPnP error " + std::to_string(error) : "refused: no answer by UPnP", out);
    }
}

void UpnpMapper::ask_address(PortMapperEffects& out) {
    const wire::UpnpService& service = services_.front();
    call(Step::asking_address, service.control, wire::upnp_external_address(service.type), out);
}

void UpnpMapper::ask_mapping(PortMapperEffects& out) {
    const wire::UpnpService& service = services_.front();
    call(Step::mapping, service.control,
         wire::upnp_add_mapping(service.type, {port_, local_port_, gateway_.self, lifetime_}), out);
}

CallRouter UpnpMapper::deletion() const {
    const wire::UpnpService& service = services_.front();
    wire::UpnpCall what = wire::upnp_delete_mapping(service.type, port_);
    return {service.control.host.port, service.control.path, std::move(what.action), std::move(what.body)};
}

void UpnpMapper::remove(PortMapperEffects& out) {
    if (!deletion_) return withdraw();
    step_ = Step::idle;
    out.emplace_back(*std::exchange(deletion_, std::nullopt));
}

void UpnpMapper::withdraw() {
    step_ = step_ == Step::mapping ? Step::withdrawing : Step::idle;
}

void UpnpMapper::next_service(std::string why, PortMapperEffects& out) {
    services_.erase(services_.begin());
    if (why_not_.empty()) why_not_ = std::move(why);
    if (services_.empty()) return fail(why_not_);
    ask_address(out);
}

void UpnpMapper::call(Step step, const wire::UpnpUrl& url, wire::UpnpCall what, PortMapperEffects& out) {
    if (++calls_ > kCallsMax) return fail("refused: the router's UPnP answer is too long");
    step_ = step;
    out.emplace_back(CallRouter{url.host.port, url.path, std::move(what.action), std::move(what.body)});
}

void UpnpMapper::fail(std::string why) {
    step_ = Step::failed;
    why_not_ = std::move(why);
}

bool UpnpMapper::is_gateway(const wire::UpnpUrl& url) const {
    return std::equal(gateway_.router.begin(), gateway_.router.end(), url.host.ip.begin());
}

UpnpMapper::State UpnpMapper::state() const {
    if (step_ == Step::idle) return State::idle;
    if (step_ == Step::mapped) return State::mapped;
    return step_ == Step::failed ? State::failed : State::asking;
}

}  // namespace grapevine::paths
