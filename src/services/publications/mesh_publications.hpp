#pragma once

// Publications in a mesh: what others announce is judged, what is published here is signed, and pieces of content are
// asked for and given by requests between nodes.
//
// Rules
//  1. An announcement counts if it is of this mesh, well formed, signed, and of somebody who is a member: who holds a
//     member's grant, or shows a ticket that would give one, since its digest may not have come yet. In an open mesh
//     everybody is. What is refused is counted by cause. Gossip does not pass on one with a wrong signature, and only
//     few of those that it does not understand.
//  2. A piece is asked for by an idempotent request to the peer's id, for kChunkDeadlineMax. Every end but a reply with
//     bytes in it is none.
//  3. Queries of peers are answered at once, and not by way of the inbox: each copy is answered anew, so that nothing
//     needs to be remembered, and services have their queues, and the room for replies, to themselves. In a closed mesh
//     only members are answered, also if they are visitors besides. What a peer asks for and does not read is bounded
//     where it is written.
//  4. Who asks for what is being fetched here is answered when it is here, or missed: gossip spans a mesh in less time
//     than one fetch takes, and otherwise all nodes but a few would turn to the author. Nobody waits for a fetch that
//     itself waits for its turn, and each has heard of the content before those who wait for it, so that none wait for
//     each other. At most kHeldMax queries wait, kHeldOfPeerMax of one peer; what is more is answered at once. They
//     are forgotten with the session, on which the peer asks again. Each is answered by its own deadline, since it
//     takes a place in the window of its sender until then; without a piece if the content is not here by then.
//  5. The own numbers begin at the node's start in milliseconds, so that no life uses those of an earlier one, as long
//     as it publishes less than a thousand times a second and its clock does not go back.
//  6. A node that leaves asks for nothing more, and tells nothing more of what it had not fetched. It still gives.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "delivery/delivery_types.hpp"
#include "delivery/publications.hpp"
#include "directory/directory.hpp"
#include "node/node_types.hpp"
#include "services/common/credentials.hpp"
#include "wire/publication.hpp"

namespace grapevine::services {

// Longer than a dead peer takes to be noticed, and for 60 KiB a slow path of 12 KiB/s.
inline constexpr base::Duration kChunkDeadlineMax = std::chrono::seconds(5);

inline constexpr std::size_t kHeldMax = 1024;
inline constexpr std::size_t kHeldOfPeerMax = 8;  // A peer has at most so many fetches under way.

// Why an announcement does not count, besides the faults of any signed message.
enum class AnnouncementRefusal : std::uint8_t { wrong_mesh, not_admitted, count_ };
inline constexpr std::size_t kAnnouncementRefusals = static_cast<std::size_t>(AnnouncementRefusal::count_);
std::string_view name(AnnouncementRefusal refusal);

struct MeshPublicationCounters {
    std::array<std::uint64_t, wire::kSignedMessageFaults> faults{};
    std::array<std::uint64_t, kAnnouncementRefusals> refused{};
    std::uint64_t bad_queries = 0;  // Of no form.
    std::uint64_t strangers = 0;    // Queries of peers that are no members.
    std::uint64_t not_asked = 0;    // The outbox was full.
    std::uint64_t held = 0;         // Queries that waited.
    std::uint64_t held_full = 0;    // Answered at once instead.
};

class MeshPublications {
public:
    // What became of a query; no bytes: the peer has none, or did not answer.
    struct Chunk {
        delivery::FetchId fetch;
        std::optional<base::Bytes> bytes;
    };

    // All outlive this.
    MeshPublications(const node::MeshConfig& config, const base::SecretKey& key, const directory::Directory& directory,
                     Credentials& admission, base::Rng& rng);

    // What the envelope says, or nothing.
    std::optional<wire::SignedNotice> judge(base::ByteView envelope);
    // To be asked before gossip passes it on. Junk is counted as refused.
    [[nodiscard]] directory::ValidationResult validate(base::ByteView envelope);
    // The envelope of an own one.
    [[nodiscard]] base::Bytes sign(const delivery::Announcement& what, const base::TraceContext& context) const;

    // query() is what to submit; then comes asked() or count_not_asked(), and ended() when it has its end:
    // nothing for messages that are none of these.
    [[nodiscard]] static delivery::Submission query(const delivery::AskChunk& ask);
    void asked(delivery::MessageSequence message, delivery::FetchId fetch) { asked_[message] = fetch; }
    void count_not_asked() { ++counters_.not_asked; }
    std::optional<Chunk> ended(delivery::Finished& finished);

    // The frame is addressed by a reserved name. Nothing: the answer comes by release().
    std::optional<wire::Outcome> answer(const base::EndpointId& peer, const wire::Deliver& frame, base::TimePoint now);
    // The content is here, or will not come: the answers to those who wait for it.
    std::vector<delivery::SendOutcome> release(const base::Blake3Hash& hash, base::TimePoint now);
    // The answers to those whose time is over: without one, they would take up the window of who asked.
    std::vector<delivery::SendOutcome> expire(base::TimePoint now);
    // The peer's session is gone, or another one.
    void forget(const base::EndpointId& peer);

    // The messages that need not be waited for.
    std::vector<delivery::MessageSequence> leave();
    // Those who wait for anything are told that it is not here.
    std::vector<delivery::SendOutcome> release_all();
    [[nodiscard]] bool leaving() const { return leaving_; }

    [[nodiscard]] delivery::Publications& core() { return core_; }
    [[nodiscard]] const delivery::Publications& core() const { return core_; }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    [[nodiscard]] const MeshPublicationCounters& counters() const { return counters_; }

private:
    struct Held {
        wire::MessageSequence message;
        wire::ChunkQuery query;
        base::TimePoint until;
    };

    // What was asked, if it may be answered.
    [[nodiscard]] std::optional<wire::ChunkQuery> read(const base::EndpointId& peer, const wire::Deliver& frame);
    [[nodiscard]] bool hold(const base::EndpointId& peer, const Held& held);
    [[nodiscard]] wire::Outcome outcome(const base::EndpointId& peer, wire::MessageSequence message,
                                        const wire::ChunkQuery& query);

    [[nodiscard]] bool is_signed(const wire::SignedNotice& notice);

    const node::MeshConfig& config_;
    base::VerificationMemo verified_{1};  // What validate() has verified is not verified again.
    const base::SecretKey& key_;
    const directory::Directory& directory_;
    Credentials& admission_;
    delivery::Publications core_;
    std::map<delivery::MessageSequence, delivery::FetchId> asked_;  // As many as the core has under way.
    std::map<base::EndpointId, std::vector<Held>> held_;
    std::size_t held_count_ = 0;
    std::optional<base::TimePoint> held_until_;  // Not later than the first of them.
    bool leaving_ = false;
    MeshPublicationCounters counters_;
};

}  // namespace grapevine::services
