#pragma once

// Connects delivery::Publications to a mesh. It signs own announcements, validates those of others, and fetches and
// serves chunks with requests.
//
// Rules
//  1. An announcement must be for this mesh, well formed and signed. In a closed mesh its author needs a member's grant
//     or admission ticket; its digest may not have arrived yet. Refusals are counted by cause. Gossip forwards none
//     with a bad signature, and only a few that it cannot decode.
//  2. A chunk is fetched with an idempotent request to the peer's id, with a deadline of kChunkDeadlineMax. Any outcome
//     but a non-empty reply is a failure.
//  3. Requests for chunks bypass the inbox. Each copy is answered afresh, so they need no state and take no room from
//     the application's handlers. A closed mesh answers only members. The transport bounds unread replies.
//  4. A request for content that this node is still fetching is held until the fetch ends. Gossip is faster than a
//     fetch, so otherwise most nodes would turn to the author. Requests are not held for a fetch that is only queued,
//     and each provider heard of the content before its clients, so there is no deadlock. At most kHeldMax are held,
//     kHeldOfPeerMax per peer; others are answered at once. A held request is dropped with its session. If the content
//     is still missing at its deadline, it gets an empty reply.
//  5. Own publications are numbered from the node's start time in milliseconds. So incarnations do not reuse numbers,
//     provided that the node publishes fewer than a thousand a second and its clock does not go back.
//  6. A leaving node stops fetching and reporting, but still serves.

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
