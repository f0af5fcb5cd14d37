#include "services/admission/grant_arguments.hpp"

#include <algorithm>

#include "kernel/wire/names.hpp"
#include "services/admission/wire/card.hpp"

namespace grapevine::services {

void add_grants(const wire::Rights& rights, boost::json::object& row) {
    row["control"] = wire::name(rights.control);
    for (const wire::TopicRight right : wire::kTopicRights)
        row[wire::name(right)] = boost::json::array();
    for (const wire::TopicGrant& grant : rights.topics)
        row[wire::name(grant.right)].as_array().emplace_back(grant.pattern);
}

std::vector<Parameter> with_grants(std::vector<Parameter> own) {
    own.insert(own.end(), {Parameter::texts("publish", "topic patterns that the admitted nodes may publish"),
                           Parameter::texts("subscribe", "topic patterns that the admitted nodes may read"),
                           Parameter::texts("keep", "topic patterns that the admitted nodes may keep"),
                           Parameter::choice("control", "what the admitted nodes may ask of other nodes",
                                             {"none", "observe", "manage"})});
    return own;
}

std::vector<wire::TopicGrant> grants_in(const Arguments& arguments) {
    std::vector<wire::TopicGrant> topics;
    for (const wire::TopicRight right : wire::kTopicRights)
        for (std::string& pattern : arguments.texts(wire::name(right)))
            topics.push_back({right, std::move(pattern)});
    return topics;
}

wire::Control control_in(const Arguments& arguments) {
    const std::string text = arguments.text("control");
    return text == "manage" ? wire::Control::manage : text == "observe" ? wire::Control::observe : wire::Control::none;
}

base::Result<wire::Peering> peering_in(const Arguments& arguments) {
    if (arguments.has("card") == arguments.has("end")) return base::invalid("request: takes either 'card' or 'end'");
    if (arguments.has("end")) {
        const auto mesh = wire::parse_name("mesh", arguments.text("end"));
        if (!mesh) return tl::unexpected(mesh.error());
        return wire::Peering{*mesh, 0, {}, {}, {}};
    }
    auto peering = wire::parse_card(arguments.text("card"));
    if (!peering) return peering;
    if (control_in(arguments) == wire::Control::manage) return base::invalid("control: visitors may at most observe");
    peering->visitors = {arguments.texts("visit"), grants_in(arguments), control_in(arguments)};
    std::vector<std::string>& types = peering->visitors.types;
    if (types.empty()) types = {std::string(wire::kGatewayType)};
    if (std::ranges::count(types, "*") > 0) types.clear();
    return peering;
}

}  // namespace grapevine::services
