#pragma once

// Bundles a stack with its health and its clock, to produce diagnostics for users.

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include "host/stack/mesh_health.hpp"
#include "host/stack/stack.hpp"
#include "services/common/node_view.hpp"

namespace grapevine::stack {

// `stack` must be a mesh node.
services::Caller caller_of(const Stack& stack, const base::EndpointId& peer);

class StackView final : public services::NodeView {
public:
    // Arguments passed by reference must outlive this object.
    StackView(const Stack& stack, const telemetry::HealthBoard& health, const MeshHealth& mesh_health,
              std::function<base::TimePoint()> clock)
        : stack_(stack), health_(health), mesh_health_(mesh_health), clock_(std::move(clock)) {}

    [[nodiscard]] const Stack& stack() const { return stack_; }
    [[nodiscard]] const telemetry::HealthBoard& health() const { return health_; }

    [[nodiscard]] base::TimePoint now() const override { return clock_(); }
    [[nodiscard]] const node::Node& node() const override { return stack_.node(); }
    [[nodiscard]] wire::EndpointAddr addr() const override { return stack_.addr(); }
    [[nodiscard]] bool has_neighbor() const override { return stack_.has_neighbor(); }
    [[nodiscard]] std::string why_shut_out() const override;
    [[nodiscard]] std::string why_isolated() const override;
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const override;
    [[nodiscard]] services::Caller caller_of(const base::EndpointId& peer) const override {
        return stack::caller_of(stack_, peer);
    }
    [[nodiscard]] bool is_keeper(const base::EndpointId& id) const override;
    [[nodiscard]] bool was_member(std::string_view name) const override;
    [[nodiscard]] std::string path_to(const base::EndpointId& peer) const override;

    // "; did you mean X?" for a name that no member has, or an empty string.
    [[nodiscard]] std::string suggestion_for(const std::string& name) const;

    // why_view.cpp
    [[nodiscard]] std::string why_not_delivered(const delivery::Finished& finished) const override;
    // Explains why messages to a name do not arrive: "it died 12 s ago", or what was tried. Empty if no cause is known.
    [[nodiscard]] std::string why_not_reached(const std::string& name) const;
    // The result of the operation `why`.
    [[nodiscard]] boost::json::object why(const std::string& name) const;

private:
    const Stack& stack_;
    const telemetry::HealthBoard& health_;
    const MeshHealth& mesh_health_;
    std::function<base::TimePoint()> clock_;
};

// "45 s", "3 min", "5 h".
std::string lasted_text(base::Duration duration);

}  // namespace grapevine::stack
