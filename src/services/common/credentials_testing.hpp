#pragma once

// The credentials of an open mesh, for tests of services that need no admission service.

#include "services/common/credentials.hpp"

namespace grapevine::services {

class OpenCredentials final : public Credentials {
public:
    [[nodiscard]] std::optional<base::EndpointId> authority() const override { return std::nullopt; }
    [[nodiscard]] const base::Bytes& own_ticket() const override { return none_; }
    void on_change(std::function<void()>) override {}
    void on_removal(RemovalListener) override {}
    void on_any_record(std::function<void(base::ByteView)>) override {}
    [[nodiscard]] std::vector<base::EndpointId> hosts_called(const std::string&) const override { return {}; }
    [[nodiscard]] bool is_member(const base::EndpointId&) const override { return true; }
    [[nodiscard]] bool is_guest(const base::EndpointId&) const override { return true; }
    [[nodiscard]] base::ByteView ticket_of(const base::EndpointId&) const override { return {}; }
    [[nodiscard]] wire::Control control_of(const base::EndpointId&) const override { return wire::Control::none; }
    [[nodiscard]] bool trusts(const base::EndpointId&) const override { return false; }
    [[nodiscard]] std::string host_of(const base::EndpointId&) const override { return {}; }
    [[nodiscard]] base::Result<std::string> meaning_of(const std::string& who, Hosts) const override { return who; }
    [[nodiscard]] bool is_removed(const base::EndpointId&) const override { return false; }
    [[nodiscard]] bool is_catching_up() const override { return false; }
    [[nodiscard]] std::vector<base::ByteView> visit_tickets() const override { return {}; }
    fabric::Admission admits_foreign(const base::EndpointId&, const wire::Digest&, const base::EndpointId&) override {
        return fabric::Admission::admitted;
    }
    fabric::Admission originator(const base::EndpointId&, std::string_view, const base::EndpointId&,
                                 base::ByteView) override {
        return fabric::Admission::admitted;
    }
    fabric::Admission member(const wire::SignedMessage&, const base::EndpointId&) override {
        return fabric::Admission::admitted;
    }
    [[nodiscard]] std::optional<base::EndpointId> authority_of_visit(std::string_view) const override { return {}; }
    [[nodiscard]] const wire::Peering* peering(std::string_view) const override { return nullptr; }
    [[nodiscard]] std::vector<fabric::Pin> pins() const override { return {}; }
    void learn_mesh(const base::EndpointId&, std::string_view) override {}

private:
    base::Bytes none_;
};

}  // namespace grapevine::services
