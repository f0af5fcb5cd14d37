#include "services/publications/mesh_publications.hpp"

#include <utility>

namespace grapevine::services {

namespace {

delivery::PublicationsConfig core_config(const node::MeshConfig& config) {
    delivery::PublicationsConfig core;
    core.numbers_after = config.started_unix_ms;
    return core;
}

}  // namespace

std::string_view name(AnnouncementRefusal refusal) {
    switch (refusal) {
        case AnnouncementRefusal::wrong_mesh: return "wrong_mesh";
        case AnnouncementRefusal::not_admitted: return "not_admitted";
        case AnnouncementRefusal::count_: break;
    }
    return "unknown";
}

MeshPublications::MeshPublications(const node::MeshConfig& config, const base::SecretKey& key,
                                   const directory::Directory& directory, Credentials& admission, base::Rng& rng)
    : config_(config),
      key_(key),
      directory_(directory),
      admission_(admission),
      core_(core_config(config), key.id(), rng) {}

// The ticket comes after the signature: it proves something of its holder only.
std::optional<wire::SignedNotice> MeshPublications::judge(base::ByteView envelope) {
    const auto fault = [&](wire::SignedMessageFault cause) { ++counters_.faults[static_cast<std::size_t>(cause)]; };
    const auto refuse = [&](AnnouncementRefusal cause) { ++counters_.refused[static_cast<std::size_t>(cause)]; };
    auto read = wire::read_notice(envelope);
    if (!read) {
        fault(read.error().fault);
        return std::nullopt;
    }
    const wire::Notice& said = read->notice;
    if (said.mesh != config_.mesh) {
        refuse(AnnouncementRefusal::wrong_mesh);
        return std::nullopt;
    }
    if (!is_signed(*read)) return std::nullopt;
    if (!admission_.admits_author(read->author, said.type, said.ticket)) {
        refuse(AnnouncementRefusal::not_admitted);
        return std::nullopt;
    }
    return *std::move(read);
}

directory::ValidationResult MeshPublications::validate(base::ByteView envelope) {
    const auto read = wire::read_notice(envelope);
    if (!read || read->notice.mesh != config_.mesh) return directory::ValidationResult::doubtful;
    return is_signed(*read) ? directory::ValidationResult::good : directory::ValidationResult::junk;
}

bool MeshPublications::is_signed(const wire::SignedNotice& notice) {
    if (wire::signature_holds(notice, config_.verified != nullptr ? config_.verified : &verified_)) return true;
    ++counters_.faults[static_cast<std::size_t>(wire::SignedMessageFault::bad_signature)];
    return false;
}

base::Bytes MeshPublications::sign(const delivery::Announcement& what, const base::TraceContext& context) const {
    wire::Notice said;
    said.mesh = config_.mesh;
    said.type = config_.type;
    said.number = what.number;
    said.hash = what.hash;
    said.size = what.size;
    said.ticket = admission_.own_ticket();
    said.context = context;
    return wire::sign(key_, std::move(said)).envelope;
}

delivery::Submission MeshPublications::query(const delivery::AskChunk& ask) {
    delivery::Submission submission;
    submission.target.name = wire::chunk_target(ask.peer);
    submission.kind = delivery::MessageKind::request;
    submission.payload = wire::encode(wire::ChunkQuery{ask.hash, ask.offset, ask.size});
    submission.options.deadline = kChunkDeadlineMax;
    submission.options.repetition = delivery::Repetition::idempotent;
    return submission;
}

std::optional<MeshPublications::Chunk> MeshPublications::ended(delivery::Finished& finished) {
    const auto asked = asked_.extract(finished.message);
    if (asked.empty()) return std::nullopt;
    Chunk chunk{asked.mapped(), std::nullopt};
    const bool given = finished.ending == delivery::Ending::acknowledged && !finished.payload.empty();
    if (given) chunk.bytes = std::move(finished.payload);
    return chunk;
}

std::optional<wire::ChunkQuery> MeshPublications::read(const base::EndpointId& peer, const wire::Deliver& frame) {
    const auto query = wire::decode_chunk_query(frame.payload);
    const bool ours = wire::parse_chunk_target(frame.name) == key_.id();
    if (!query || !ours || frame.kind != wire::MessageKind::request) {
        ++counters_.bad_queries;
        return std::nullopt;
    }
    if (!admission_.is_member(peer)) {
        ++counters_.strangers;
        return std::nullopt;
    }
    return *query;
}

wire::Outcome MeshPublications::outcome(const base::EndpointId& peer, wire::MessageSequence message,
                                        const wire::ChunkQuery& query) {
    wire::Outcome outcome;
    outcome.sequence = message;
    const auto chunk = core_.ask(peer, query.hash, query.offset, query.size);
    if (chunk) outcome.payload.assign(chunk->begin(), chunk->end());
    return outcome;
}

std::optional<wire::Outcome> MeshPublications::answer(const base::EndpointId& peer, const wire::Deliver& frame,
                                                      base::TimePoint now) {
    wire::Outcome none;
    none.sequence = frame.sequence;
    const auto query = read(peer, frame);
    if (!query) return none;
    const base::TimePoint until = now + std::chrono::milliseconds(frame.time_left_ms);
    if (core_.is_fetching(query->hash) && hold(peer, {frame.sequence, *query, until})) return std::nullopt;
    return outcome(peer, frame.sequence, *query);
}

bool MeshPublications::hold(const base::EndpointId& peer, const Held& held) {
    const auto known = held_.find(peer);
    const bool peer_full = known != held_.end() && known->second.size() >= kHeldOfPeerMax;
    if (leaving_ || peer_full || held_count_ >= kHeldMax) {
        ++counters_.held_full;
        return false;
    }
    held_[peer].push_back(held);
    held_until_ = base::earliest(held_until_, std::optional(held.until));
    ++held_count_;
    ++counters_.held;
    return true;
}

std::vector<delivery::SendOutcome> MeshPublications::release(const base::Blake3Hash& hash, base::TimePoint now) {
    std::vector<delivery::SendOutcome> answers;
    for (auto it = held_.begin(); it != held_.end();) {
        auto& [peer, waiting] = *it;
        for (const Held& held : waiting) {
            if (held.query.hash != hash) continue;
            wire::Outcome none;
            none.sequence = held.message;
            answers.push_back({peer, held.until > now ? outcome(peer, held.message, held.query) : std::move(none)});
        }
        held_count_ -= std::erase_if(waiting, [&](const Held& held) { return held.query.hash == hash; });
        it = waiting.empty() ? held_.erase(it) : std::next(it);
    }
    return answers;
}

std::vector<delivery::SendOutcome> MeshPublications::expire(base::TimePoint now) {
    std::vector<delivery::SendOutcome> answers;
    if (!held_until_ || *held_until_ > now) return answers;
    held_until_.reset();
    for (auto it = held_.begin(); it != held_.end();) {
        auto& [peer, waiting] = *it;
        for (const Held& held : waiting) {
            if (held.until > now) {
                held_until_ = base::earliest(held_until_, std::optional(held.until));
                continue;
            }
            answers.push_back({peer, {}});
            answers.back().frame.sequence = held.message;
        }
        held_count_ -= std::erase_if(waiting, [&](const Held& held) { return held.until <= now; });
        it = waiting.empty() ? held_.erase(it) : std::next(it);
    }
    return answers;
}

std::vector<delivery::SendOutcome> MeshPublications::release_all() {
    std::vector<delivery::SendOutcome> answers;
    for (const auto& [peer, waiting] : held_)
        for (const Held& held : waiting) {
            answers.push_back({peer, {}});
            answers.back().frame.sequence = held.message;
        }
    held_.clear();
    held_count_ = 0;
    return answers;
}

void MeshPublications::forget(const base::EndpointId& peer) {
    const auto known = held_.find(peer);
    if (known == held_.end()) return;
    held_count_ -= known->second.size();
    held_.erase(known);
}

std::vector<delivery::MessageSequence> MeshPublications::leave() {
    leaving_ = true;
    std::vector<delivery::MessageSequence> messages;
    for (const auto& [message, fetch] : asked_)
        messages.push_back(message);
    return messages;
}

std::optional<base::TimePoint> MeshPublications::next_deadline() const {
    return leaving_ ? std::nullopt : base::earliest(core_.next_deadline(), held_until_);
}

}  // namespace grapevine::services
