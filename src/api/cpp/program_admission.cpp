#include "api/cpp/program_admission.hpp"

#include <algorithm>

#include <boost/json/serialize.hpp>

#include "api/cpp/local_nodes.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "host/stack/services.hpp"
#include "net/wire/peer_text.hpp"
#include "services/common/operation.hpp"

namespace grapevine {

namespace {

std::string admission_request(const base::EndpointId& program) {
    return boost::json::serialize(boost::json::object{{"op", "admit_program"}, {"id", program.hex()}});
}

services::CallResult admission_answer(const base::Result<std::string>& line) {
    return line ? services::decode_control_answer("this host's node", *line) : tl::unexpected(line.error());
}

base::Result<host::NodeRecord> choose_principal(const std::string& mesh) {
    auto nodes = running_nodes();
    if (!nodes) return tl::unexpected(nodes.error());
    std::erase_if(*nodes, [&](const host::NodeRecord& node) {
        return node.type == "console" || (!mesh.empty() && node.mesh != mesh);
    });
    for (const std::filesystem::path& data_dir : own_node_dirs())
        if (const auto own = std::ranges::find(*nodes, data_dir.string(), &host::NodeRecord::data_dir);
            own != nodes->end())
            return *own;
    if (nodes->size() == 1) return nodes->front();
    const std::string others = "; give a token, or a mesh and a type";
    const std::string of_mesh = mesh.empty() ? "" : " of mesh '" + base::printable(mesh) + "'";
    if (nodes->empty())
        return base::fail(base::ErrorCode::not_found, "no node" + of_mesh +
                                                          " that this user may use runs on this host" + others +
                                                          ", or start one with 'grapevine init' or 'grapevine join'");
    return base::invalid(std::to_string(nodes->size()) + " nodes" + of_mesh + " run on this host, such as " +
                         (*nodes)[0].name + " and " + (*nodes)[1].name + others);
}

}  // namespace

bool needs_principal(const NodeOptions& options) {
    return options.type.empty() && options.token.empty() && options.data_dir.empty() && options.seeds.empty() &&
           options.tickets.empty();
}

base::Result<ProgramAdmission> admit_as_program(const NodeOptions& given) {
    if (given.leaf == false) return base::invalid("leaf: a node without a token or a type is always one");
    const auto principal = choose_principal(given.mesh);
    if (!principal) return tl::unexpected(principal.error());
    const auto key = base::SecretKey::generate();
    auto socket = host::ControlClient::connect_patiently(principal->data_dir, given.join_timeout);
    const auto answer = admission_answer(socket ? socket->ask(admission_request(key.id()), given.join_timeout)
                                                : tl::unexpected(socket.error()));
    if (!answer) return base::fail(answer.error().code, principal->name + ": " + answer.error().message);
    NodeOptions options = given;
    options.mesh = base::text_in(*answer, "mesh");
    options.type = wire::kProgramType;
    options.fabric = base::text_in(*answer, "fabric");
    options.seeds = {base::text_in(*answer, "seed")};
    options.authority = base::text_in(*answer, "authority");
    options.second_authority = base::text_in(*answer, "second_authority");
    if (answer->contains("ticket")) options.tickets = {base::text_in(*answer, "ticket")};
    options.leaf = true;
    return ProgramAdmission{{std::move(options), key}, principal->data_dir};
}

ProgramRenewal::ProgramRenewal(host::Host& host, std::filesystem::path principal_dir)
    : host_(host), principal_dir_(std::move(principal_dir)), socket_(host.runtime()) {}

void ProgramRenewal::on_event(const stack::Event& event) {
    using enum stack::AdmissionEvent;
    const auto* news = std::get_if<stack::AdmissionNews>(&event);
    if (news != nullptr && (news->event == ticket_ends || news->event == own_expired || news->event == own_revoked))
        keep_asking();
    if (std::holds_alternative<stack::TicketReplaced>(event)) again_.cancel();
    if (std::holds_alternative<node::SeedRetry>(event) && !socket_.is_open()) ask();
}

void ProgramRenewal::keep_asking() {
    again_.after(host_.runtime(), kAskAgain, kAskAgain / 4, [this] { keep_asking(); });
    ask();
}

void ProgramRenewal::ask() {
    socket_.ask(principal_dir_, admission_request(host_.stack().id()), kAskAgain,
                [this](const auto& line) { take(line); });
}

// A failure is only logged, because health reports what follows from it.
void ProgramRenewal::take(const base::Result<std::string>& line) {
    const auto answer = admission_answer(line);
    if (!answer)
        return host_.runtime().log().write(io::LogLevel::info, "node.admission", "this host's node gives no ticket: %s",
                                           answer.error().message.c_str());
    services::Admission& admission = host_.stack().services()->admission;
    if (const auto ticket = wire::parse_admission_text(base::text_in(*answer, "ticket"));
        ticket && ticket->envelope != admission.own_ticket()) {
        (void)admission.trust(ticket->authority, host_.now());
        (void)admission.take_ticket(*ticket, host_.now());
    }
    if (const auto seed = wire::parse_peer(base::text_in(*answer, "seed"))) host_.stack().set_seed(*seed, host_.now());
    host_.touch();
}

}  // namespace grapevine
