#include "telemetry/ledger.hpp"

#include <iterator>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::telemetry {

namespace {

struct KindText {
    std::string_view name;
    std::string_view invariant;
};

// In the order of Kind.
constexpr KindText kKindTexts[] = {
    {"connection", "each has an owner"},
    {"handshake", "over in seconds"},
    {"stream", "each has an owner"},
    {"dial", "each has an owner"},
    {"active_peer", "one view per swarm"},
    {"passive_peer", "one view per swarm"},
    {"directory_entry", "one a member"},
    {"remembered_peer", "few"},
    {"gossip_swarm", "few"},
    {"gossip_message", "forgotten in seconds"},
    {"sync_session", "over in a minute"},
    {"send_queue", "one per gossip peer"},
    {"suspicion", "settled in seconds"},
    {"timer", "few per node, 1 per client"},
    {"control_client", "few"},
    {"gossip_link", "only those a swarm needs"},
    {"mesh_session", "two per peer, few others"},
    {"app_connection", "few"},
    {"mesh_exchange", "over in a minute"},
    {"byte_stream", "the application's own"},
    {"tombstone", "few"},
    {"span", "few"},
    {"export_connection", "few a node"},
    {"relay_link", "few a node"},
    {"watch", "few per node, 1 per client"},
    {"app_timer", "the application's own"},
    {"node", "the application's own"},
    {"data_dir", "one a node"},
    {"descriptor", "few per node, 1 per client"},
    {"socket", "few per node, 1 per client"},
    {"thread", "one for each node at most"},
};
static_assert(std::size(kKindTexts) == kKinds);

}  // namespace

std::string_view name(Kind kind) {
    return kKindTexts[static_cast<std::size_t>(kind)].name;
}
std::string_view invariant(Kind kind) {
    return kKindTexts[static_cast<std::size_t>(kind)].invariant;
}

LedgerEntry::LedgerEntry(Ledger& ledger, Kind kind) : ledger_(&ledger), born_(ledger.now()), kind_(kind) {
    ledger.enter(*this);
}

void LedgerEntry::take(LedgerEntry& other) noexcept {
    ledger_ = std::exchange(other.ledger_, nullptr);
    kind_ = other.kind_;
    born_ = other.born_;
    older_ = std::exchange(other.older_, nullptr);
    newer_ = std::exchange(other.newer_, nullptr);
    if (ledger_ != nullptr) ledger_->relink(*this);
}

void LedgerEntry::end() noexcept {
    if (ledger_ != nullptr) std::exchange(ledger_, nullptr)->leave(*this);
}

Ledger::~Ledger() {
    for (const Book& book : books_)
        GRAPEVINE_ASSERT(book.oldest == nullptr, "a ledger outlives what it counts");
}

void Ledger::enter(LedgerEntry& ledger_entry) {
    Book& book = at(ledger_entry.kind_);
    ledger_entry.older_ = book.newest;
    (book.newest == nullptr ? book.oldest : book.newest->newer_) = &ledger_entry;
    book.newest = &ledger_entry;
    ++book.tally.born;
    if (book.tally.alive() > book.tally.peak) book.tally.peak = book.tally.alive();
}

void Ledger::leave(LedgerEntry& ledger_entry) noexcept {
    Book& book = at(ledger_entry.kind_);
    (ledger_entry.older_ == nullptr ? book.oldest : ledger_entry.older_->newer_) = ledger_entry.newer_;
    (ledger_entry.newer_ == nullptr ? book.newest : ledger_entry.newer_->older_) = ledger_entry.older_;
    ledger_entry.older_ = ledger_entry.newer_ = nullptr;
    ++book.tally.ended;
}

void Ledger::relink(LedgerEntry& ledger_entry) noexcept {
    Book& book = at(ledger_entry.kind_);
    (ledger_entry.older_ == nullptr ? book.oldest : ledger_entry.older_->newer_) = &ledger_entry;
    (ledger_entry.newer_ == nullptr ? book.newest : ledger_entry.newer_->older_) = &ledger_entry;
}

void add(Census& census, const Ledger& ledger) {
    for (std::size_t i = 0; i < kKinds; ++i) {
        const auto kind = static_cast<Kind>(i);
        Tally& tally = census[i].tally;
        tally.born += ledger[kind].born;
        tally.ended += ledger[kind].ended;
        tally.peak += ledger[kind].peak;
        census[i].oldest = base::earliest(census[i].oldest, ledger.oldest(kind));
    }
}

}  // namespace grapevine::telemetry
