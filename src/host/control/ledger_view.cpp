#include "host/control/ledger_view.hpp"

#include <algorithm>
#include <optional>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "host/telemetry/leak_watch.hpp"
#include "platform/loop/process_ledger.hpp"

namespace grapevine::host {

namespace {

namespace json = boost::json;
using telemetry::Kind;

void put_tally(json::object& out, const telemetry::Tally& tally) {
    out["born"] = tally.born;
    out["ended"] = tally.ended;
    out["alive"] = tally.alive();
    out["peak"] = tally.peak;
}

// The limit for one kind of object, and whether it is exceeded.
struct Judged {
    std::optional<telemetry::Allowance> allowed;
    bool broken = false;
};

Judged judged(const Host& host, const telemetry::Allowances& stack, const telemetry::Allowances& edge, Kind kind) {
    return {edge[kind] ? edge[kind] : stack[kind],
            host.stack().leak_limits().is_broken(kind) || host.leak_watch().leak_limits().is_broken(kind)};
}

json::object row(Kind kind, const telemetry::Count& count, const Judged& invariant, base::TimePoint now) {
    json::object out;
    out["kind"] = telemetry::name(kind);
    put_tally(out, count.tally);
    out["oldest_ms"] = count.oldest ? json::value(base::json_ms(now - *count.oldest)) : json::value();
    out["limit"] = invariant.allowed ? json::value(invariant.allowed->alive_max) : json::value();
    const bool aged = invariant.allowed && invariant.allowed->age_max;
    out["oldest_limit_ms"] = aged ? json::value(base::json_ms(*invariant.allowed->age_max)) : json::value();
    out["invariant"] = telemetry::invariant(kind);
    out["state"] = !invariant.allowed ? "none" : invariant.broken ? "broken" : "ok";
    return out;
}

json::value kernel_object() {
    const auto counts = io::kernel_counts();
    if (!counts) return {};
    return json::object{
        {"descriptors", counts->descriptors}, {"sockets", counts->sockets}, {"threads", counts->threads}};
}

}  // namespace

json::object ledger_object(const telemetry::Census& census) {
    json::object all;
    for (std::size_t i = 0; i < telemetry::kKinds; ++i) {
        json::object entry;
        put_tally(entry, census[i].tally);
        all[telemetry::name(static_cast<Kind>(i))] = std::move(entry);
    }
    return all;
}

json::object ledger_result(const Host& host) {
    const telemetry::Census census = host.leak_watch().census();
    const telemetry::Allowances stack = host.stack().allowances();
    const telemetry::Allowances edge = host.leak_watch().allowances();
    json::array kinds;
    for (std::size_t i = 0; i < telemetry::kKinds; ++i) {
        const auto kind = static_cast<Kind>(i);
        kinds.emplace_back(row(kind, census[i], judged(host, stack, edge, kind), host.now()));
    }
    return {{"name", host.stack().node().own_name()},
            {"kinds", std::move(kinds)},
            {"invariants_broken", host.stack().leak_limits().broken() + host.leak_watch().leak_limits().broken()},
            {"invariants_broken_ever",
             host.stack().leak_limits().broken_ever() + host.leak_watch().leak_limits().broken_ever()},
            {"kernel", kernel_object()}};
}

}  // namespace grapevine::host
