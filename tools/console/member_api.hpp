#pragma once

// The members of a closed mesh, through one of its nodes: GET /api/members lists them, and POST /api/members
// invites, withdraws or removes. The node decides what is allowed. Each change is in the audit log, without the token.
// GET /api/leaves lists the attached leaves of any mesh, and GET /api/groups its consumer groups.

#include <functional>
#include <vector>

#include "platform/log/audit_log.hpp"
#include "tools/console/console_api.hpp"

namespace grapevine::console {

class MemberApi {
public:
    // The referenced objects must outlive this object, which must outlive its routes.
    MemberApi(ConsoleApi::Parts parts, io::AuditLog& audit) : parts_(std::move(parts)), audit_(audit) {}
    MemberApi(const MemberApi&) = delete;
    MemberApi& operator=(const MemberApi&) = delete;

    std::vector<httpd::HttpRoute> routes();

private:
    using Outcome = std::function<void(const boost::json::object* answer, const std::string& error)>;

    httpd::HttpResponse list(const httpd::HttpRequest& request, boost::json::object asked);
    httpd::HttpResponse change(const httpd::HttpRequest& request);
    // Forwards `asked` to the node that is named in the request's parameter.
    httpd::HttpResponse ask(const httpd::HttpRequest& request, const boost::json::object& asked, Outcome outcome);

    ConsoleApi::Parts parts_;
    io::AuditLog& audit_;
};

}  // namespace grapevine::console
