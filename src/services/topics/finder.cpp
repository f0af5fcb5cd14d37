#include "services/topics/finder.hpp"

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"

namespace grapevine::services::topics {

using Subject = wire::HoldersQuery::Subject;

namespace {

// Computes HolderInfo::shared.
wire::Patterns shared_by(const wire::Peering* peering) {
    wire::Patterns shared;
    if (peering == nullptr) return shared;
    for (const wire::TopicGrant& grant : peering->visitors.topics)
        if (grant.right != wire::TopicRight::subscribe) shared.push_back(grant.pattern);
    return shared;
}

bool grants_any(const std::vector<wire::TopicGrant>& grants, wire::TopicRight right, const wire::Patterns& patterns) {
    return std::ranges::any_of(grants, [&](const wire::TopicGrant& grant) {
        const auto overlaps = [&](std::string_view pattern) { return wire::overlaps(grant.pattern, pattern); };
        return grant.right == right && std::ranges::any_of(patterns, overlaps);
    });
}

bool may_publish_any(const wire::Peering& peering, const wire::Patterns& patterns) {
    return grants_any(peering.visitors.topics, wire::TopicRight::publish, patterns);
}

bool only_keeps(const wire::Peering* peering) {
    return peering != nullptr && !may_publish_any(*peering, {"**"});
}

}  // namespace

Finder::Finder(const node::Context& context, const Credentials& credentials, Lookups& lookups, Messenger& messenger,
               Engine& engine)
    : context_(context), credentials_(credentials), lookups_(lookups), messenger_(messenger), engine_(engine) {
    messenger.set_handler(*this);
}

// For each mesh, uses the summary from the gateway heard most recently.
std::vector<wire::HoldingMesh> Finder::backbone_meshes() const {
    std::vector<wire::HoldingMesh> meshes;
    if (!lookups_.backbone().on_duty()) return meshes;
    for (const auto& [name, mesh] : lookups_.backbone().table().meshes()) {
        const auto heard_at = [](const auto& entry) { return entry.second.heard_at; };
        const wire::MeshHoldings& holdings =
            std::ranges::max_element(mesh.originators, {}, heard_at)->second.summary.holdings;
        if (name != context_.config.mesh && (!holdings.tenants.empty() || mesh.authority))
            meshes.push_back({name, holdings, mesh.authority.has_value()});
    }
    return meshes;
}

std::uint32_t Finder::elsewhere() const {
    const wire::HoldersPage all{backbone_meshes(), {}};
    return all.meshes.empty() ? 0 : static_cast<std::uint32_t>(base::siphash({}, wire::encode(all))) | 1U;
}

wire::HoldersPage Finder::page_for(const wire::HoldersQuery& query) const {
    wire::HoldersPage page;
    const auto add = [&](auto& list, auto entry) {
        page.has_more = list.size() == wire::kHoldersPageMax;
        if (!page.has_more) list.push_back(std::move(entry));
    };
    if (query.subject == Subject::meshes) {
        for (const wire::HoldingMesh& mesh : backbone_meshes())
            if (mesh.mesh > query.after) add(page.meshes, mesh);
        return page;
    }
    const auto& entries = context_.directory.entries();
    const auto after = base::EndpointId::parse(query.after);
    for (auto it = after ? entries.upper_bound(*after) : entries.begin(); it != entries.end() && !page.has_more; ++it)
        if (const wire::Digest& digest = it->second.digest(); !digest.holdings.all().empty())
            add(page.holders, wire::LogHolder{it->first, digest.type, digest.started_unix_ms, digest.holdings});
    return page;
}

void Finder::on_request(const base::EndpointId& peer, const wire::Deliver& request) {
    wire::Outcome outcome{request.sequence, wire::OutcomeCode::refused, {}};
    const auto query = wire::decode_holders_query(request.payload);
    const bool is_allowed =
        query && (query->subject == Subject::meshes ? credentials_.is_member(peer) : credentials_.is_guest(peer));
    if (is_allowed && request.name == wire::holders_target(context_.key.id()) &&
        context_.config.type == node::kGatewayType && context_.kernel.is_within_rate(peer, node::FrameClass::probe))
        outcome = {request.sequence, wire::OutcomeCode::acknowledged, wire::encode(page_for(*query))};
    messenger_.reply({peer, std::move(outcome)});
}

void Finder::on_gateway(const base::EndpointId& id, std::uint32_t elsewhere) {
    const auto known = gateways_.find(id);
    if ((known == gateways_.end() ? 0 : known->second) == elsewhere) return;
    gateways_[id] = elsewhere;
    if (elsewhere == 0) gateways_.erase(id);
    to_ask_ = id;
    is_dirty_ = true;
}

bool Finder::is_wanted(const wire::HoldingMesh& mesh, const wire::Patterns& patterns) const {
    const wire::Peering* peering = credentials_.peering(mesh.mesh);
    const bool may_read = peering != nullptr ? !shared_by(peering).empty()
                          : mesh.is_closed   ? credentials_.authority_of_visit(mesh.mesh).has_value()
                                             : !credentials_.authority();
    return may_read && mesh.holdings.tenants.may_match(patterns);
}

bool Finder::is_searching() const {
    if (!has_meshes_ && !gateways_.empty() && !wanted_.empty()) return true;
    return std::ranges::any_of(meshes_, [&](const auto& entry) {
        if (entry.second.inquiry.has_failed && only_keeps(credentials_.peering(entry.first))) return false;
        return !entry.second.version && !entry.second.drop_at && is_wanted(entry.second.listed, wanted_);
    });
}

std::vector<std::string> Finder::unreached(const wire::Patterns& patterns) const {
    if (!has_meshes_ && !gateways_.empty()) return {"no gateway of this mesh has listed the other meshes yet"};
    std::vector<std::string> all;
    for (const auto& [name, mesh] : meshes_) {
        const wire::Peering* peering = credentials_.peering(name);
        if (!mesh.version && !mesh.drop_at && is_wanted(mesh.listed, patterns) &&
            (peering == nullptr || may_publish_any(*peering, patterns)))
            all.push_back("mesh " + name + " has not listed its publishers and keepers");
    }
    const auto is_absent = [&](const std::string& name) { return !meshes_.contains(name) || meshes_.at(name).drop_at; };
    for (const fabric::Pin& pin : credentials_.pins()) {
        const wire::Peering* peering = credentials_.peering(pin.mesh);
        if (peering != nullptr && may_publish_any(*peering, patterns) && is_absent(pin.mesh))
            all.push_back("no gateway of this mesh hears of the peered mesh " + pin.mesh);
    }
    for (const base::ByteView bytes : credentials_.visit_tickets()) {
        const auto ticket = wire::read_ticket(bytes);
        if (ticket && credentials_.peering(ticket->value.mesh) == nullptr && is_absent(ticket->value.mesh) &&
            grants_any(ticket->value.topics, wire::TopicRight::subscribe, patterns))
            all.push_back("no gateway of this mesh hears of mesh " + ticket->value.mesh +
                          ", for which this node has a ticket");
    }
    return all;
}

std::optional<Finder::Remote> Finder::remote(const base::EndpointId& holder) const {
    const auto name = mesh_of_.find(holder);
    if (name == mesh_of_.end()) return leaves_.contains(holder) ? std::optional(leaves_.at(holder)) : std::nullopt;
    const Mesh& mesh = meshes_.at(name->second);
    return Remote{name->second + '.' + mesh.holders.at(holder) + '.' + holder.hex(), mesh.listed.is_closed};
}

void Finder::introduce(const HolderInfo& holder) {
    leaves_.erase(holder.id);
    const auto mesh = holder.remote_parent ? mesh_of_.find(*holder.remote_parent) : mesh_of_.end();
    if (mesh == mesh_of_.end() || !wire::parse_name("type", holder.type)) return;
    if (leaves_.size() >= kSourcesMax) leaves_.clear();
    leaves_[holder.id] = {mesh->second + '.' + holder.type + '.' + holder.id.hex(),
                          meshes_.at(mesh->second).listed.is_closed};
}

bool Finder::begin(Inquiry& inquiry) {
    if (inquiry.is_under_way) return false;
    inquiry.is_under_way = inquiry.retry_at <= context_.kernel.now();
    if (!inquiry.is_under_way) deadline_ = base::earliest(deadline_, inquiry.retry_at);
    return inquiry.is_under_way;
}

// A refusal can be permanent, as when only one side has peered, and each attempt costs several handshakes. So the
// backoff keeps growing past kRetryMax, to about a quarter of the time the inquiry has been failing.
void Finder::end(Inquiry& inquiry, bool has_succeeded) {
    constexpr base::Duration kPauseMax = std::chrono::minutes(2);
    const base::Duration pause = has_succeeded ? kRetryMin : inquiry.backoff;
    const base::Duration next = std::clamp(pause * 5 / 4, std::min(2 * pause, kRetryMax), kPauseMax);
    inquiry = {false, context_.kernel.now() + pause, next, !has_succeeded};
    is_dirty_ = true;
}

void Finder::ask(const base::EndpointId& gateway, const wire::HoldersQuery& query, wire::HoldersPage so_far,
                 OnList done) {
    delivery::Submission submission;
    submission.target.name = wire::holders_target(gateway);
    submission.kind = delivery::MessageKind::request;
    submission.payload = wire::encode(query);
    submission.options.deadline = kLookupMax;
    submission.options.repetition = delivery::Repetition::idempotent;
    const auto on_page = [this, gateway, query, so_far, done](delivery::Finished& finished) mutable {
        const auto page = wire::decode_holders_page(finished.payload);
        if (finished.ending != delivery::Ending::acknowledged || !page) {
            lookups_.forget(gateway);
            return done(std::nullopt);
        }
        so_far.meshes.insert(so_far.meshes.end(), page->meshes.begin(), page->meshes.end());
        so_far.holders.insert(so_far.holders.end(), page->holders.begin(), page->holders.end());
        const bool is_full = std::max(page->meshes.size(), page->holders.size()) == wire::kHoldersPageMax;
        if (!page->has_more || !is_full || so_far.meshes.size() >= kMeshesMax || so_far.holders.size() >= kSourcesMax)
            return done(std::move(so_far));
        const std::string last = page->holders.empty() ? page->meshes.back().mesh : page->holders.back().id.hex();
        ask(gateway, {query.subject, last}, std::move(so_far), done);
    };
    if (!messenger_.send(std::move(submission), on_page)) done(std::nullopt);
}

void Finder::ask_for_meshes() {
    if (lookups_.backbone().on_duty() || gateways_.empty()) {
        to_ask_.reset();
        set_meshes(backbone_meshes());
        has_meshes_ = lookups_.backbone().on_duty() || has_meshes_;
        return;
    }
    if ((has_meshes_ && !to_ask_) || !begin(inquiry_)) return;
    const auto any = std::next(gateways_.begin(), static_cast<std::ptrdiff_t>(context_.rng.index(gateways_.size())));
    const base::EndpointId gateway = to_ask_ && gateways_.contains(*to_ask_) ? *to_ask_ : any->first;
    to_ask_.reset();
    ask(gateway, {Subject::meshes}, {}, [this](const std::optional<wire::HoldersPage>& list) {
        end(inquiry_, list.has_value());
        if (list) set_meshes(list->meshes);
        has_meshes_ = has_meshes_ || list;
        if (!list && !to_ask_) to_ask_.emplace();  // Ask any gateway.
    });
}

void Finder::set_meshes(const std::vector<wire::HoldingMesh>& meshes) {
    for (auto& [name, mesh] : meshes_)
        if (!mesh.drop_at) mesh.drop_at = context_.kernel.now() + kMeshGrace;
    for (const wire::HoldingMesh& listed : meshes) {
        if (listed.mesh == context_.config.mesh || (!meshes_.contains(listed.mesh) && meshes_.size() >= kMeshesMax))
            continue;
        Mesh& mesh = meshes_[listed.mesh];
        if (mesh.drop_at < context_.kernel.now() + kMeshGrace ||
            mesh.listed.holdings.version != listed.holdings.version)
            mesh.inquiry.retry_at =
                std::min(mesh.inquiry.retry_at, context_.kernel.now() + kRetryMax);  // The mesh is back or changed.
        mesh.listed = listed;
        mesh.drop_at.reset();
    }
}

void Finder::ask_for_holders(const std::string& name, std::uint32_t version) {
    const auto done = [this, name, version](const std::optional<wire::HoldersPage>& list) {
        Mesh& mesh = meshes_.at(name);
        end(mesh.inquiry, list.has_value());
        if (!list) return;
        mesh.version = version;
        set_holders(name, mesh, list->holders);
    };
    lookups_.find(name + '.' + std::string(node::kGatewayType), Lookups::Traced::no, [this, done](const auto& found) {
        if (found.verdict != fabric::LookupStatus::found || found.candidates.empty()) return done(std::nullopt);
        ask(found.candidates[context_.rng.index(found.candidates.size())].id, {Subject::holders}, {}, done);
    });
}

void Finder::set_holders(const std::string& name, Mesh& mesh, const std::vector<wire::LogHolder>& holders) {
    const auto before = std::exchange(mesh.holders, {});
    for (const wire::LogHolder& holder : holders) {
        if (context_.directory.find(holder.id) != nullptr) continue;
        if (mesh_of_.try_emplace(holder.id, name).first->second != name) continue;
        mesh.holders[holder.id] = holder.type;
        engine_.set_holder({holder.id, holder.holdings, holder.started_unix_ms, true, false, mesh.shared,
                            only_keeps(credentials_.peering(name))});
    }
    for (const auto& [id, type] : before) {
        if (mesh.holders.contains(id)) continue;
        mesh_of_.erase(id);
        if (context_.directory.find(id) == nullptr) engine_.remove_holder(id);
    }
}

void Finder::run() {
    is_dirty_ = false;
    deadline_.reset();
    wanted_ = engine_.wanted();
    if (wanted_.empty())
        has_meshes_ = false;
    else
        ask_for_meshes();
    for (auto next = meshes_.begin(); next != meshes_.end();) {
        const auto entry = next++;
        Mesh& mesh = entry->second;
        const bool is_dropped = mesh.drop_at && *mesh.drop_at <= context_.kernel.now();
        if (!is_dropped) deadline_ = base::earliest(deadline_, mesh.drop_at);
        const wire::Patterns shared = shared_by(credentials_.peering(entry->first));
        if (std::exchange(mesh.shared, shared) != shared) mesh.version.reset();
        if (is_dropped || !is_wanted(mesh.listed, wanted_)) {
            set_holders(entry->first, mesh, {});
            mesh.version.reset();
            if (is_dropped && !mesh.inquiry.is_under_way) meshes_.erase(entry);
        } else if (mesh.version != mesh.listed.holdings.version && begin(mesh.inquiry)) {
            ask_for_holders(entry->first, mesh.listed.holdings.version);
        }
    }
}

void Finder::on_deadline() {
    if (!deadline_ || *deadline_ > context_.kernel.now()) return;
    deadline_.reset();
    is_dirty_ = true;
}

}  // namespace grapevine::services::topics
