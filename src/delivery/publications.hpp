#pragma once

// Distributes content that is too large for a gossip message to all nodes of a mesh.
//
// Gossip carries a small announcement (author, number, hash, size). Each receiver fetches the content in chunks from an
// announcer or the author, and then serves it to others. Chunks are not gossiped, because they would arrive more than
// once and displace other messages from the store that repairs losses.
//
// Rules
//  1. Each new announcement ends exactly once, as Published or as Missed with a cause. Duplicates are ignored for
//     `memory`, which is longer than gossip repeats a message.
//  2. Content must match its hash. A provider that sends a chunk of the wrong length, or all of a content with the
//     wrong hash, is not asked for it again. If several providers contributed to a wrong hash, the content is fetched
//     again from one provider at a time, with kStrictTries attempts each.
//  3. Providers are asked in the order of their announcements, and the author last, so the author usually serves only
//     its neighbours. If a provider fails, the next continues at the same offset. After all have failed, the fetch
//     pauses with jittered backoff. It frees its slot, and keeps its data while paused_bytes_max allows.
//  4. Content is served to others for `kept`: own content always, and fetched content while there is room.
//  5. At most fetches_at_once fetches run, and wanted_max wait, author_max of them per author. Further ones are Missed.
//     False announcements cost an attacker nothing, so an author is *proven* only while its last fetch succeeded.
//     Proven authors go first, then those with the fewest waiting; the last in this order is evicted. A proven author
//     without a running fetch may start one, up to twice fetches_at_once. The caller checks the signatures of
//     announcements.
//  6. An author sees only the fetches from itself, and is paced by them (publication_pacing.hpp) if there is anybody to
//     fetch. After a refusal it is told when there is room.
//
// The caller sends the requests for chunks (`ask`) as ordinary messages; late answers are dropped. Gossip is faster
// than a fetch, so the caller should hold a peer's request while is_fetching() its content. Otherwise most nodes turn
// to the author.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <tl/expected.hpp>

#include "base/blake3.hpp"
#include "base/bounded.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "delivery/publication_pacing.hpp"
#include "delivery/publication_types.hpp"

namespace grapevine::delivery {

class Publications {
public:
    // The Rng outlives this.
    Publications(const PublicationsConfig& config, const base::EndpointId& self, base::Rng& rng);
    Publications(const Publications&) = delete;
    Publications& operator=(const Publications&) = delete;

    enum class Audience : std::uint8_t { others, nobody };
    tl::expected<Announcement, PublishRefusal> publish(base::Bytes content, base::TimePoint now,
                                                       PublicationEffects& out, Audience audience = Audience::others);
    // It decoded, and its author has signed it.
    void on_announcement(const base::EndpointId& sender, const Announcement& what, base::TimePoint now,
                         PublicationEffects& out);
    void on_chunk(FetchId fetch, base::ByteView chunk, base::TimePoint now, PublicationEffects& out);
    // The peer does not have it, or could not be reached.
    void on_no_chunk(FetchId fetch, base::TimePoint now, PublicationEffects& out);
    // What a peer asks for; nothing if it is not here. Valid until the next input.
    [[nodiscard]] std::optional<base::ByteView> ask(const base::EndpointId& peer, const base::Blake3Hash& hash,
                                                    std::uint32_t offset, std::uint32_t size);

    void on_deadline(base::TimePoint now, PublicationEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Whether this content is not here, and somebody was asked for a piece of it who has not answered yet.
    [[nodiscard]] bool is_fetching(const base::Blake3Hash& hash) const;
    // How many peers took the end of this content from here.
    [[nodiscard]] std::size_t fetched_by(const base::Blake3Hash& hash) const;
    [[nodiscard]] std::size_t wanted() const { return wanted_.size(); }
    [[nodiscard]] std::size_t under_way() const { return under_way_; }
    [[nodiscard]] std::size_t idle_bytes() const { return idle_bytes_; }
    [[nodiscard]] std::size_t stored_bytes() const { return stored_bytes_; }
    [[nodiscard]] std::size_t remembered() const { return seen_.size(); }
    [[nodiscard]] const PublicationCounters& counters() const { return counters_; }

private:
    struct Provider {
        base::EndpointId id;
        bool lied = false;
    };
    struct Wanted {
        std::vector<Provider> providers;  // The author last.
        std::size_t next = 0;             // Who is asked, or was last.
        std::size_t round = 0;            // How many were asked since the last pause.
        base::Bytes content;
        std::set<base::EndpointId> givers;        // Of the content so far.
        bool strict = false;                      // One giver at a time.
        std::uint32_t failures = 0;               // Of this giver, while strict.
        std::optional<FetchId> fetch;             // Under way.
        std::optional<base::TimePoint> retry_at;  // In its pause.
        std::uint32_t pauses = 0;
        base::TimePoint deadline;
    };
    struct Author {  // Of something that is wanted.
        bool is_proven = false;
        std::size_t wanted = 0, under_way = 0;
        std::deque<Announcement> waiting;  // Not under way and in no pause.
        // The smaller one goes first.
        [[nodiscard]] std::pair<bool, std::size_t> rank() const { return {!is_proven, wanted}; }
    };
    struct Stored {
        base::Bytes content;
        base::TimePoint until;
        bool own = false;
        std::set<base::EndpointId> taken_by;
    };

    void expire(base::TimePoint now, PublicationEffects& out);
    [[nodiscard]] std::optional<PublishRefusal> refusal_of(base::ByteView content, const base::Blake3Hash& hash,
                                                           Audience audience);
    [[nodiscard]] bool has_room_again() const;
    [[nodiscard]] bool make_room_for(const base::EndpointId& author, PublicationEffects& out);
    [[nodiscard]] Author* next_author();
    void start_waiting(PublicationEffects& out);
    void set_proven(const base::EndpointId& author, bool is_proven);
    void add_provider(Wanted& wanted, const base::EndpointId& sender);
    void ask_next(const Announcement& what, Wanted& wanted, PublicationEffects& out);
    // Goes on with the next provider, with or without what has come so far.
    void next_provider(const Announcement& what, Wanted& wanted, base::TimePoint now, PublicationEffects& out);
    static void discard(Wanted& wanted);
    void pause(const Announcement& what, Wanted& wanted, base::TimePoint now);
    [[nodiscard]] static std::optional<std::size_t> choose(const Wanted& wanted, std::size_t from);
    void end_pause(const Announcement& what, Wanted& wanted);
    void stop_fetch(const Announcement& what, Wanted& wanted);
    void miss(const Announcement& what, MissCause cause, PublicationEffects& out);
    void finish(const Announcement& what, Wanted& wanted, base::TimePoint now, PublicationEffects& out);
    void forget(const Announcement& what);
    // False if it was seen before.
    bool remember(const Announcement& what, base::TimePoint now);
    [[nodiscard]] bool make_room(std::size_t bytes);
    enum class Owner : std::uint8_t { self, others };
    void store(const base::Blake3Hash& hash, base::Bytes content, Owner owner, base::TimePoint now);
    void drop(std::map<base::Blake3Hash, Stored>::iterator stored);

    PublicationsConfig config_;
    base::EndpointId self_;
    base::Rng& rng_;
    std::uint64_t numbers_ = 0;
    std::uint64_t fetches_ = 0;
    std::map<Announcement, Wanted> wanted_;
    std::map<base::EndpointId, Author> authors_;
    base::IndexedSet<base::EndpointId> proven_;  // At most wanted_max; a random one makes room.
    std::map<FetchId, Announcement> asked_;
    std::size_t under_way_ = 0;
    std::size_t idle_bytes_ = 0;  // Of fetches that are not under way.
    std::set<std::pair<base::TimePoint, Announcement>> deadlines_;
    std::set<std::pair<base::TimePoint, Announcement>> retries_;
    std::map<base::Blake3Hash, Stored> stored_;
    std::set<std::pair<base::TimePoint, base::Blake3Hash>> stored_until_;
    std::size_t stored_bytes_ = 0;
    std::size_t own_bytes_ = 0;
    PublicationPacing pacing_;
    bool room_wanted_ = false;
    base::TimePoint now_{};  // Of the last input that had a time.
    std::map<Announcement, base::TimePoint> seen_;
    std::set<std::pair<base::TimePoint, Announcement>> seen_until_;
    PublicationCounters counters_;
};

}  // namespace grapevine::delivery
