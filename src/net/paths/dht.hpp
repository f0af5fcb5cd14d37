#pragma once

// A sans-IO client of the BitTorrent DHT that gets one signed item, and can put a newer one (BEP 5, BEP 44). It answers
// no queries and keeps no routing table, so others cannot fill its memory.
//
// The search is Kademlia's: it asks `parallel` nodes at a time, ever closer to the target, until the `closest` live
// ones have answered. Addresses in answers are unverified. Each gets one query, and one put if it returned a token. A
// search asks at most queries_max nodes.

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/wire/dht.hpp"

namespace grapevine::paths {

struct DhtConfig {
    std::size_t parallel = 3;
    std::size_t closest = 8;
    std::size_t queries_max = 64;
    std::size_t nodes_max = 128;  // Nodes tracked at a time; the farthest are dropped.
    base::Duration answer_in = std::chrono::seconds(2);
};

struct SendDht {
    base::SocketAddr to;
    base::Bytes message;
};
// An item that is signed by the key and newer than any found before.
struct DhtItem {
    wire::PkarrPacket packet;
};
// The search has ended. `stored` is the number of nodes to which the item was sent.
struct DhtDone {
    std::size_t stored = 0;
};
using DhtEffect = std::variant<SendDht, DhtItem, DhtDone>;
using DhtEffects = std::vector<DhtEffect>;

class DhtSearch {
public:
    // `target` is SHA-1(key). `item`: to be stored at the end.
    DhtSearch(const base::EndpointId& key, const wire::DhtId& target, std::optional<wire::PkarrPacket> item,
              const DhtConfig& config, base::Rng& rng);

    void start(const std::vector<base::SocketAddr>& bootstrap, base::TimePoint now, DhtEffects& out);
    void on_message(base::ByteView bytes, const base::SocketAddr& from, base::TimePoint now, DhtEffects& out);
    void on_deadline(base::TimePoint now, DhtEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    [[nodiscard]] const base::EndpointId& key() const { return key_; }
    [[nodiscard]] bool is_done() const { return is_done_; }

private:
    enum class State : std::uint8_t { fresh, asked, answered, silent };
    struct Node {
        wire::DhtId distance{};
        base::SocketAddr addr;
        State state = State::fresh;
        std::uint16_t transaction = 0;
        base::TimePoint until{};
        std::string token{};
    };

    void add(const wire::DhtId& distance, const base::SocketAddr& addr);
    void take_item(const wire::DhtAnswer& answer, DhtEffects& out);
    void go_on(base::TimePoint now, DhtEffects& out);
    void finish(DhtEffects& out);
    [[nodiscard]] wire::DhtId distance_of(const wire::DhtId& id) const;
    // Returns the first unqueried node among the `closest` live ones, or null if the search is finished or waiting.
    [[nodiscard]] Node* next_to_ask();

    base::EndpointId key_;
    wire::DhtId target_;
    std::optional<wire::PkarrPacket> item_;
    DhtConfig config_;
    base::Rng& rng_;
    wire::DhtId self_{};
    std::vector<Node> nodes_;  // The closest first.
    std::size_t queries_ = 0;
    std::uint64_t newest_us_ = 0;
    bool is_done_ = false;
};

}  // namespace grapevine::paths
