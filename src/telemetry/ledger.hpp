#pragma once

// The *ledger* counts a node's long-lived objects by kind, and knows the age of the oldest. leak_limits.hpp uses it to
// detect leaks.
//
//  1. An object is counted by a LedgerEntry that it holds as a member, so created minus destroyed always equals alive.
//  2. The entries of a kind form an intrusive list in the order of creation. So all operations take O(1), and allocate
//     nothing.
//  3. The ledger reads no clock. Its owner calls set_now before creating objects and before queries.
//
// There is one ledger per node. It is not thread-safe, must outlive its entries, and cannot be moved.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.hpp"

namespace grapevine::telemetry {

enum class Kind : std::uint8_t {
    connection,
    handshake,
    stream,
    dial,
    active_peer,
    passive_peer,
    directory_entry,
    remembered_peer,
    gossip_swarm,
    gossip_message,
    sync_session,
    send_queue,
    suspicion,
    timer,
    control_client,
    // Connection owners. Every connection has one, unless it is still in its handshake.
    gossip_link,
    mesh_session,
    app_connection,
    mesh_exchange,
    byte_stream,  // A stream that was opened by name.
    tombstone,
    span,               // Begun and not ended.
    export_connection,  // To a telemetry receiver.
    relay_link,         // A connection to a relay, established or not.
    watch,              // Descriptors that the loop waits for.
    app_timer,          // The application's timers.
    // The following kinds are counted for the process rather than for a node.
    node,
    data_dir,
    descriptor,
    socket,
    thread,
    count_,
};

inline constexpr std::size_t kKinds = static_cast<std::size_t>(Kind::count_);

std::string_view name(Kind kind);
// Describes the kind's limit (leak_limits.hpp) in at most 26 characters.
std::string_view invariant(Kind kind);

struct Tally {
    std::uint64_t born = 0;
    std::uint64_t ended = 0;
    std::uint64_t peak = 0;
    [[nodiscard]] std::uint64_t alive() const { return born - ended; }
    friend bool operator==(const Tally&, const Tally&) = default;
};

class Ledger;

// Counts the object of which it is a member, from construction to destruction. A moved entry keeps its age.
class LedgerEntry {
public:
    LedgerEntry() = default;
    LedgerEntry(Ledger& ledger, Kind kind);
    LedgerEntry(LedgerEntry&& other) noexcept { take(other); }
    LedgerEntry& operator=(LedgerEntry&& other) noexcept {
        if (this != &other) {
            end();
            take(other);
        }
        return *this;
    }
    LedgerEntry(const LedgerEntry&) = delete;
    LedgerEntry& operator=(const LedgerEntry&) = delete;
    ~LedgerEntry() { end(); }
    // False for an empty or moved-from entry.
    explicit operator bool() const { return ledger_ != nullptr; }

private:
    friend class Ledger;
    void take(LedgerEntry& other) noexcept;
    void end() noexcept;

    Ledger* ledger_ = nullptr;
    LedgerEntry* older_ = nullptr;
    LedgerEntry* newer_ = nullptr;
    base::TimePoint born_{};
    Kind kind_ = Kind::count_;
};

class Ledger {
public:
    Ledger() = default;
    ~Ledger();
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;

    // Time never goes back: an earlier time is ignored.
    void set_now(base::TimePoint now) {
        if (now > now_) now_ = now;
    }
    [[nodiscard]] base::TimePoint now() const { return now_; }

    [[nodiscard]] const Tally& operator[](Kind kind) const { return at(kind).tally; }
    // The creation time of the oldest live object, or nullopt if there is none.
    [[nodiscard]] std::optional<base::TimePoint> oldest(Kind kind) const {
        const LedgerEntry* oldest = at(kind).oldest;
        return oldest == nullptr ? std::nullopt : std::optional(oldest->born_);
    }

private:
    friend class LedgerEntry;
    struct Book {
        Tally tally;
        LedgerEntry* oldest = nullptr;
        LedgerEntry* newest = nullptr;
    };
    [[nodiscard]] const Book& at(Kind kind) const { return books_[static_cast<std::size_t>(kind)]; }
    [[nodiscard]] Book& at(Kind kind) { return books_[static_cast<std::size_t>(kind)]; }
    void enter(LedgerEntry& ledger_entry);
    void leave(LedgerEntry& ledger_entry) noexcept;
    // Points the adjacent list entries at the new address of `ledger_entry`.
    void relink(LedgerEntry& ledger_entry) noexcept;

    std::array<Book, kKinds> books_{};
    base::TimePoint now_{};
};

// An aggregate over several ledgers: the summed tallies and the oldest creation time.
struct Count {
    Tally tally;
    std::optional<base::TimePoint> oldest;
    friend bool operator==(const Count&, const Count&) = default;
};
using Census = std::array<Count, kKinds>;
void add(Census& census, const Ledger& ledger);

}  // namespace grapevine::telemetry
