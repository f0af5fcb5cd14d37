#include "services/publications/publications.hpp"

#include <utility>

#include "base/overloaded.hpp"

namespace grapevine::services {

using base::Overloaded;

Publications::Publications(const node::Context& context, Credentials& credentials, Messenger& messenger,
                           DeliverySpans& spans, std::function<void(PublicationReport)> report)
    : kernel_(context.kernel),
      messenger_(messenger),
      spans_(spans),
      report_(std::move(report)),
      mesh_(context.config, context.key, context.directory, credentials, context.rng),
      wanted_(context.work, [this](auto& effects) { carry_out(effects); }) {
    messenger.set_handler(*this);
}

tl::expected<delivery::Announcement, delivery::PublishRefusal> Publications::publish(base::Bytes content,
                                                                                     base::TimePoint now) {
    if (kernel_.has_left() || mesh_.leaving())
        return tl::unexpected<delivery::PublishRefusal>(delivery::PublishRefusal::no_mesh);
    const node::Kernel::Input input(kernel_, now);
    using enum delivery::Publications::Audience;
    return mesh_.core().publish(std::move(content), now, wanted_, kernel_.mesh_neighbors().empty() ? nobody : others);
}

// One that was known already has no span of its own.
void Publications::on_gossip(const broadcast::Deliver& delivery) {
    if (mesh_.leaving()) return;
    const auto heard = mesh_.judge(delivery.content);
    if (!heard) return;
    const wire::Notice& said = heard->notice;
    const delivery::Announcement what{heard->author, said.number, said.hash, said.size};
    delivery::Publications& core = mesh_.core();
    const std::uint64_t before = core.counters().announced;
    core.on_announcement(delivery.from, what, kernel_.now(), wanted_);
    if (core.counters().announced != before) spans_.announced(what, said.context, kernel_.now());
}

void Publications::carry_out(delivery::PublicationEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](const delivery::Announce& e) {
                           const base::TraceContext context = spans_.published(e.what, kernel_.now());
                           kernel_.broadcast_to_mesh(mesh_.sign(e.what, context));
                       },
                       [&](const delivery::AskChunk& e) { ask_chunk(e); },
                       [&](delivery::Published& e) {
                           spans_.fetched(e.what, {});
                           reply(mesh_.release(e.what.hash, kernel_.now()));
                           report_(std::move(e));
                       },
                       [&](const delivery::Missed& e) {
                           spans_.fetched(e.what, delivery::name(e.cause));
                           reply(mesh_.release(e.what.hash, kernel_.now()));
                           report_(e);
                       },
                       [&](const delivery::PublishRoom& e) { report_(e); },
                   },
                   effect);
}

void Publications::reply(std::vector<delivery::SendOutcome> answers) {
    for (auto& answer : answers)
        messenger_.reply(std::move(answer));
}

void Publications::ask_chunk(const delivery::AskChunk& ask) {
    const auto message = messenger_.send(MeshPublications::query(ask), [this](auto& finished) { on_chunk(finished); });
    if (message) return mesh_.asked(*message, ask.fetch);
    mesh_.count_not_asked();
    mesh_.core().on_no_chunk(ask.fetch, kernel_.now(), wanted_);
}

void Publications::on_chunk(delivery::Finished& finished) {
    const auto chunk = mesh_.ended(finished);
    if (!chunk || mesh_.leaving()) return;
    if (chunk->bytes) return mesh_.core().on_chunk(chunk->fetch, *chunk->bytes, kernel_.now(), wanted_);
    mesh_.core().on_no_chunk(chunk->fetch, kernel_.now(), wanted_);
}

void Publications::on_request(const base::EndpointId& peer, const wire::Deliver& request) {
    if (auto answer = mesh_.answer(peer, request, kernel_.now())) messenger_.reply({peer, *std::move(answer)});
}

void Publications::on_deadline(base::Now now, node::Work&) {
    reply(mesh_.expire(now));
    if (!mesh_.leaving()) mesh_.core().on_deadline(now, wanted_);
}

// What was asked for need not be waited for, and those who wait for content are told that it will not come.
void Publications::on_drain() {
    for (const auto message : mesh_.leave())
        messenger_.call_off(message);
    reply(mesh_.release_all());
}

void Publications::add_counters(std::vector<node::NamedCounter>& counters) const {
    const auto& core = mesh_.core().counters();
    const auto& own = mesh_.counters();
    for (std::size_t i = 0; i < wire::kSignedMessageFaults; ++i) {
        const auto fault = static_cast<wire::SignedMessageFault>(i);
        counters.push_back({"publications.refused." + std::string(wire::name(fault)), own.faults[i]});
    }
    for (std::size_t i = 0; i < kAnnouncementRefusals; ++i) {
        const auto refusal = static_cast<AnnouncementRefusal>(i);
        counters.push_back({"publications.refused." + std::string(name(refusal)), own.refused[i]});
    }
    for (std::size_t i = 0; i < delivery::kMissCauses; ++i) {
        const auto cause = static_cast<delivery::MissCause>(i);
        counters.push_back({"publications.missed." + std::string(delivery::name(cause)), core.missed[i]});
    }
    node::append(counters, "publications.",
                 {{"published", core.published},
                  {"refused", core.refused},
                  {"announced", core.announced},
                  {"repeated", core.repeated},
                  {"refused_announcements", core.refused_announcements},
                  {"fetched", core.fetched},
                  {"lies", core.lies},
                  {"not_given", core.not_given},
                  {"late_answers", core.late_answers},
                  {"chunks_given", core.chunks_given},
                  {"chunks_denied", core.chunks_denied},
                  {"evicted", core.evicted},
                  {"wanted", mesh_.core().wanted()},
                  {"stored_bytes", mesh_.core().stored_bytes()},
                  {"not_asked", own.not_asked},
                  {"held", own.held},
                  {"held_full", own.held_full},
                  {"bad_queries", own.bad_queries},
                  {"strangers", own.strangers}});
}

}  // namespace grapevine::services
