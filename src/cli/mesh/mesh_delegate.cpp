// `grapevine mesh delegate`: the authority makes a member an issuer.

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/members/member_text.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::apps {
namespace {

// `ticket` is the node's present one, or empty. Its certificate gives the defaults of --ticket-life and --grace.
base::Result<wire::SignedCertificate> sign_delegation(const cli::Parsed& parsed, const base::EndpointId& issuer,
                                                      std::string_view ticket = {}) {
    const auto authority = authority_of(parsed);
    auto certificate = certificate_of(parsed, "--for");
    if (!authority || !certificate) return tl::unexpected(authority ? certificate.error() : authority.error());
    if (const auto own = wire::parse_admission_text(ticket); own && own->value.issuance) {
        const wire::IssuerCertificate& present = own->value.issuance->certificate.value;
        if (!parsed.has("--ticket-life")) certificate->ticket_life_s = present.ticket_life_s;
        if (!parsed.has("--grace")) certificate->grace_s = present.grace_s;
    }
    certificate->mesh = authority->mesh;
    certificate->issuer = issuer;
    certificate->rights.types = split_commas(parsed.text("--types"));
    if (auto topics = topic_grants_of(parsed); !topics.empty() || parsed.has("--no-topics"))
        certificate->rights.topics = std::move(topics);
    // A node that may manage can ask any issuer for a token, so a limited issuer must not make one.
    if (!certificate->rights.types.empty() || certificate->rights.topics != wire::all_topics())
        certificate->rights.control = wire::Control::none;
    return wire::sign_certificate(authority->key, std::move(*certificate));
}

int print_delegation(const cli::Parsed& parsed) {
    const auto id = parse_node_id("--id", parsed.text("--id"));
    const auto certificate = id ? sign_delegation(parsed, *id) : tl::unexpected(id.error());
    if (!certificate) return cli::fail_with(certificate.error());
    const std::string text = wire::certificate_text(*certificate);
    return print(parsed.has("--json") ? cli::json_line({{"certificate", text}}) : text + '\n');
}

int run_delegate(const cli::Parsed& parsed) {
    if (parsed.has("--id")) return print_delegation(parsed);
    auto node = connect_node(parsed);
    const auto status = node ? node->ask(R"({"op":"status"})") : tl::unexpected(node.error());
    if (!status) return fail_query(status.error());
    const auto admission = node->ask(R"({"op":"admission"})");
    if (!admission) return fail_query(admission.error());
    const auto id = base::EndpointId::parse(text_in(status->value, "id"));
    const auto certificate = !id ? tl::unexpected(id.error())
                             : parsed.positionals.empty()
                                 ? sign_delegation(parsed, *id, text_in(admission->value, "ticket"))
                                 : wire::parse_certificate_text(parsed.positionals[0]);
    if (!certificate) return cli::fail_with(certificate.error());
    const auto told = node->ask(boost::json::serialize(boost::json::object{
        {"op", "delegate"}, {"certificate", wire::certificate_text(*certificate)}, {"force", parsed.has("--force")}}));
    return show_reply(parsed, told, [&](const boost::json::object& answer) {
        return text_in(answer, "node") + " is an issuer until " +
               admission::utc_text(certificate->value.expires_unix_s) + '\n';
    });
}

}  // namespace

Command mesh_delegate_command() {
    const std::vector<cli::Flag> own{
        {"--authority", cli::Arity::one, "FILE", "the mesh's authority; required without CERTIFICATE"},
        {"--id", cli::Arity::one, "ID", "only print a certificate, for the node with this id"},
        {"--for", cli::Arity::one, "TIME", "how long it may admit others", kCertificateLife},
        {"--types", cli::Arity::one, "LIST", "types that it may admit, TYPE,..., its own included (default: any)"},
        {"--publish", cli::Arity::many, "PATTERN", "the most that it may grant; without any of these four, all topics"},
        {"--subscribe", cli::Arity::many, "PATTERN", "likewise"},
        {"--keep", cli::Arity::many, "PATTERN", "likewise"},
        {"--no-topics", cli::Arity::none, "", "it may grant no topics"},
        {"--force", cli::Arity::none, "", "change the authority even if another issuer is away"},
        kJsonFlag};
    return {.name = "mesh delegate",
            .arguments = {"[CERTIFICATE]", 0, 1},
            .summary = "make a member an issuer, which admits nodes and renews their tickets",
            .details =
                "With --authority, the node that runs on this host becomes an issuer, or stays one for longer. "
                "--ticket-life and --grace then default to those of its present ticket's issuer. To keep the authority "
                "off that host, add --id on another one: it prints a certificate, which is not secret. Then give "
                "that as CERTIFICATE on the node's host. An issuer with limits cannot grant --observe or --manage.",
            .codes = kIssuerCodes,
            .flags = joined_flags(joined_flags(own, certificate_flags()), query_flags()),
            .run = run_delegate};
}

}  // namespace grapevine::apps
