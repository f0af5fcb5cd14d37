#pragma once

// Parses the rules for exposing services and forwarding ports (docs/concepts/forwarding.md).

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "net/wire/stream_addr.hpp"

namespace grapevine::services::forward {

using wire::StreamAddr;

struct ExposeRule {
    StreamAddr backend;
    std::vector<std::string> allowed{};  // Entries of services/common/access_rules.hpp, or dumbpipe_name().
    bool sends_proxy_header = false;
    [[nodiscard]] bool allows_dumbpipe(const base::EndpointId& id) const;
    friend bool operator==(const ExposeRule&, const ExposeRule&) = default;
};

// The target of a listener that is a proxy (local_proxy.hpp). Its clients name the service.
inline constexpr std::string_view kAnyService = "*";

struct ForwardRules {
    std::map<std::string, ExposeRule, std::less<>> exposed;  // By service.
    std::map<StreamAddr, std::string> forwards;              // To "NAME/service", a ticket, or kAnyService.
    std::set<std::string> allowed_but_not_exposed;           // Services that have an allow rule but are not exposed.
    friend bool operator==(const ForwardRules& a, const ForwardRules& b) {
        return a.exposed == b.exposed && a.forwards == b.forwards;
    }
};

// The values of the settings with these names.
struct ForwardTexts {
    std::vector<std::string> expose{};          // "SERVICE=ADDR"
    std::vector<std::string> allow{};           // "SERVICE=WHO"
    std::vector<std::string> proxy_protocol{};  // "SERVICE"
    std::vector<std::string> forward{};         // "ADDR=NAME/SERVICE" or "ADDR=TICKET"
    std::vector<std::string> proxy{};           // "ADDR"
};
// Errors name the value and its rule.
base::Result<ForwardRules> parse_forward_rules(const ForwardTexts& texts);
ForwardTexts texts_of(const ForwardRules& rules);
// A target is NAME/SERVICE, ID/SERVICE, or a dumbpipe's ticket.
base::Status check_forward_target(std::string_view target);
// Whether a valid target is a ticket.
inline bool is_dumbpipe_target(std::string_view target) {
    return target != kAnyService && target.find('/') == std::string_view::npos;
}

// A dumbpipe presents no admission ticket, so it cannot be revoked. Rules therefore name it with this prefix: allowing
// a member's id must not also admit it over this protocol.
inline constexpr std::string_view kDumbpipePrefix = "dumbpipe:";
std::string dumbpipe_name(const base::EndpointId& id);

}  // namespace grapevine::services::forward
