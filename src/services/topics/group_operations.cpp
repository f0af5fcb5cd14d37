// The operations on consumer groups.

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <tuple>

#include "base/encoding.hpp"
#include "services/topics/operations.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::services {

namespace {

using KeptGroup = std::pair<base::EndpointId, wire::GroupDescribed>;

// One for each group that exists: as the keeper that serves it sees it, or else the one that is furthest. A group that
// several keepers serve is there once for each, as in a partition, or if two meshes keep its topics.
std::vector<KeptGroup> newest_of(const topics::GroupReport& report) {
    std::map<std::pair<std::string, std::string>, std::vector<KeptGroup>> copies;
    for (const KeptGroup& kept : report.groups)
        copies[{kept.second.pattern, kept.second.name}].push_back(kept);
    std::vector<KeptGroup> newest;
    for (auto& [id, all] : copies) {
        std::ranges::stable_sort(all, std::greater(), [](const KeptGroup& kept) {
            return std::tuple(kept.second.generation, kept.second.is_served, ~kept.second.lag);
        });
        for (const KeptGroup& kept : all)
            if (!kept.second.is_deleted && (&kept == &all.front() || !kept.second.members.empty()))
                newest.push_back(kept);
    }
    return newest;
}

boost::json::array unanswered(const NodeView& view, Topics& service, const topics::GroupReport& report,
                              const std::string& pattern) {
    std::vector<topics::Awaited> awaited;
    for (const auto& [keeper, answer] : report.answers)
        if (answer.verdict != wire::GroupVerdict::accepted) awaited.push_back({keeper, answer.text});
    for (const auto& [id, keeper] : service.engine().state().keepers())
        if (!keeper.is_remote && !report.answers.contains(id) && keeper.keeps.may_match({&pattern, 1}))
            awaited.push_back({id, "this keeper is away"});
    for (std::string& why : service.unreached({pattern}))
        awaited.push_back({std::nullopt, std::move(why)});
    return json_of(view, awaited);
}

topics::GroupQuery listing(const Call& call) {
    return {{wire::GroupAction::list, call.has("pattern") ? call.text("pattern") : "**"}};
}

CallResult result_of(const NodeView& view, const KeptGroup& kept, const wire::GroupAnswer& answer) {
    const std::string keeper = view.name_of(kept.first);
    if (answer.verdict == wire::GroupVerdict::accepted)
        return boost::json::object{{"group", kept.second.name}, {"pattern", kept.second.pattern}, {"keeper", keeper}};
    return base::fail(answer.verdict == wire::GroupVerdict::denied ? base::ErrorCode::denied : base::ErrorCode::failed,
                      "keeper " + keeper + ": " + base::printable(answer.text, wire::kGroupTextMax));
}

// Asks `fits` in turn, until one does not answer that it may not serve the group.
void ask_to_change(const NodeView& view, Topics& service, wire::ManageGroups request, std::vector<KeptGroup> fits,
                   const Reply& reply) {
    request.pattern = fits.front().second.pattern;
    topics::GroupQuery change{request, fits.front().first};
    change.done = [&view, &service, request, fits = std::move(fits), reply](const topics::GroupReport& done) {
        const wire::GroupAnswer& answer = done.answers.at(fits.front().first);
        if (answer.verdict != wire::GroupVerdict::not_kept || fits.size() == 1)
            return reply(result_of(view, fits.front(), answer));
        ask_to_change(view, service, request, {fits.begin() + 1, fits.end()}, reply);
    };
    if (const auto begun = service.inquire(std::move(change), view.now()); !begun) reply(tl::unexpected(begun.error()));
}

}  // namespace

void list_groups(const Call& call, const Reply& reply) {
    topics::GroupQuery query = listing(call);
    query.done = [reply, &view = call.use<NodeView>(), &service = call.use<Topics>(),
                  pattern = query.request.pattern](const topics::GroupReport& report) {
        const auto row = [&](const KeptGroup& kept) {
            const wire::GroupDescribed& group = kept.second;
            return boost::json::object{
                {"name", group.name},
                {"pattern", group.pattern},
                {"keeper", view.name_of(kept.first)},
                {"members",
                 base::array_of(group.members, [&](const base::EndpointId& id) { return view.name_of(id); })},
                {"lag", group.lag},
                {"unreachable", group.unreachable},
                {"unacknowledged", group.unacknowledged},
                {"dead_letters", group.dead_letters}};
        };
        reply(boost::json::object{{"node", view.node().own_name()},
                                  {"groups", base::array_of(newest_of(report), row)},
                                  {"unanswered", unanswered(view, service, report, pattern)}});
    };
    if (const auto begun = call.use<Topics>().inquire(std::move(query), call.now()); !begun)
        reply(tl::unexpected(begun.error()));
}

// One keeper is told, which tells the others. Its copy must be the newest, or the change would count as outdated.
void change_group(const Call& call, const Reply& reply) {
    const auto action = call.text("action") == "delete" ? wire::GroupAction::remove : wire::GroupAction::rewind;
    topics::GroupQuery query = listing(call);
    const wire::ManageGroups request{action, query.request.pattern, call.text("group"), start_of(call, {})};
    query.done = [reply, request, is_pattern_given = call.has("pattern"), &view = call.use<NodeView>(),
                  &service = call.use<Topics>()](const topics::GroupReport& report) {
        const std::string subject = "group '" + base::printable(request.name) + "': ";
        std::vector<KeptGroup> fits = newest_of(report);
        std::erase_if(fits, [&](const KeptGroup& kept) { return kept.second.name != request.name; });
        const auto has_pattern = [&](const KeptGroup& kept) { return kept.second.pattern == request.pattern; };
        if (is_pattern_given && std::ranges::any_of(fits, has_pattern)) std::erase_if(fits, std::not_fn(has_pattern));
        if (fits.empty())
            return reply(base::fail(unanswered(view, service, report, request.pattern).empty()
                                        ? base::ErrorCode::not_found
                                        : base::ErrorCode::failed,
                                    subject + "no keeper that has answered has one that this node may subscribe to"));
        const KeptGroup kept = fits.front();
        if (kept.second.pattern != fits.back().second.pattern) {
            std::string text = subject + "several groups have this name; give one of their patterns:";
            for (const KeptGroup& one : fits)
                text += ' ' + one.second.pattern;
            return reply(base::invalid(text));
        }
        fits.resize(1);
        std::ranges::copy_if(report.groups, std::back_inserter(fits), [&](const KeptGroup& other) {
            return other.first != kept.first && other.second.name == kept.second.name &&
                   other.second.pattern == kept.second.pattern && other.second.generation == kept.second.generation;
        });
        ask_to_change(view, service, request, std::move(fits), reply);
    };
    if (const auto begun = call.use<Topics>().inquire(std::move(query), call.now()); !begun)
        reply(tl::unexpected(begun.error()));
}

}  // namespace grapevine::services
