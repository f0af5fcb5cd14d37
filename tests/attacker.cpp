// Attacks real nodes on this machine, over real sockets, under many keys. tests/attacks.py runs it.
//   tests_attacker ATTACK MESH KEYS ACTS_PER_SECOND NETWORKS SECONDS THIRD_PARTY TICKET...
//
// kAttacks lists the attacks. Each key has a socket of its own, at 127.1.N.1 with N below NETWORKS. An act dials a node
// if the key has no connection with it, and otherwise does what the attack is about. At the end, or after SIGTERM, the
// program prints {"acts":..,"bytes_sent":..}. It sends to loopback addresses only.

#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/assert.hpp"
#include "base/blake3.hpp"
#include "quic/endpoint.hpp"
#include "wire/addr.hpp"
#include "wire/digest.hpp"
#include "wire/gossip.hpp"
#include "wire/mesh.hpp"

namespace {

using namespace grapevine;  // NOLINT(google-build-using-namespace): the program is about nothing else.
using namespace std::chrono_literals;

base::TimePoint now() {
    return base::TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

std::uint64_t unix_ms() {
    return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / 1ms);
}

sockaddr_in native(const base::SocketAddr& address) {
    sockaddr_in out{};
    out.sin_family = AF_INET;
    out.sin_port = htons(address.port);
    std::memcpy(&out.sin_addr, address.ip.data(), sizeof out.sin_addr);
    return out;
}

base::SocketAddr from_native(const sockaddr_in& address) {
    base::SocketAddr out;
    std::memcpy(out.ip.data(), &address.sin_addr, sizeof address.sin_addr);
    out.port = ntohs(address.sin_port);
    return out;
}

// What all keys share.
struct Campaign {
    std::string mesh;
    base::SocketAddr third_party;
    std::vector<wire::EndpointAddr> nodes;
    base::Rng rng{unix_ms()};
    telemetry::Ledger ledger;
    std::uint64_t bytes_sent = 0;

    base::Bytes random_bytes(std::size_t count) {
        base::Bytes bytes(count);
        std::ranges::generate(bytes, [this] { return static_cast<std::uint8_t>(rng.next()); });
        return bytes;
    }
};

class Stranger;
struct Link {
    quic::ConnectionRef connection;
    bool is_connected = false;
    std::optional<quic::StreamRef> topic{};
};

enum class Reads : std::uint8_t { all, retries_only, no_streams };
enum class Aims : std::uint8_t { first_node, any_node };
struct Attack {
    std::string_view name;
    std::string_view alpn;
    Aims aims;
    Reads reads;
    void (*begin)(Stranger&, Link&);  // When a dial has succeeded.
    void (*act)(Stranger&, Link&);
};

class Stranger {
public:
    Stranger(Campaign& all, const Attack& attack, const base::SocketAddr& host)
        : campaign(all),
          key(*base::SecretKey::from_seed(all.random_bytes(32))),
          endpoint(config_for(attack), key, all.rng, all.ledger),
          attack_(attack),
          socket_(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0)) {
        sockaddr_in local = native(host);
        socklen_t length = sizeof local;
        GRAPEVINE_ASSERT(bind(socket_, reinterpret_cast<sockaddr*>(&local), length) == 0, "a socket for each key");
        getsockname(socket_, reinterpret_cast<sockaddr*>(&local), &length);
        address = from_native(local);
    }
    Stranger(const Stranger&) = delete;
    Stranger& operator=(const Stranger&) = delete;
    ~Stranger() { close(socket_); }
    [[nodiscard]] int descriptor() const { return socket_; }

    void act() {
        const auto& node =
            campaign.nodes[attack_.aims == Aims::any_node ? campaign.rng.index(campaign.nodes.size()) : 0];
        if (const auto link = links_.find(node.id); link == links_.end()) {
            const auto made =
                endpoint.connect(node.id, {std::get<base::SocketAddr>(node.addrs[0])}, attack_.alpn, now());
            if (made) links_[node.id] = {*made};
        } else if (link->second.is_connected) {
            attack_.act(*this, link->second);
        }
        turn();
    }

    void receive() {
        std::array<std::uint8_t, 2048> buffer;
        sockaddr_in from{};
        socklen_t length = sizeof from;
        ssize_t bytes = 0;
        while ((bytes = recvfrom(socket_, buffer.data(), buffer.size(), 0, reinterpret_cast<sockaddr*>(&from),
                                 &length)) > 0) {
            const bool is_retry = (buffer[0] & 0xF0U) == 0xF0U;
            if (attack_.reads == Reads::retries_only && !is_retry) continue;
            const base::ByteView payload(buffer.data(), static_cast<std::size_t>(bytes));
            endpoint.on_datagram({address, from_native(from), quic::Ecn::not_ect, payload, 0}, now());
        }
        turn();
    }

    void expire(base::TimePoint time) {
        if (endpoint.next_deadline().value_or(base::TimePoint::max()) > time) return;
        endpoint.on_deadline(time);
        turn();
    }

    void say(Link& link, const wire::TopicMessage& message) {
        if (!link.topic) {
            const auto stream = endpoint.open_stream(link.connection, quic::Direction::unidirectional);
            if (!stream) return;
            link.topic = *stream;
            const base::TopicId topic{base::blake3(base::as_bytes(campaign.mesh))};
            (void)endpoint.write(link.connection, *stream, wire::encode_stream_header(topic), false);
        }
        (void)endpoint.write(link.connection, *link.topic, wire::encode_frame(wire::encode(message)), false);
    }
    void broadcast(Link& link, const base::Bytes& content) {
        say(link, wire::BroadcastMessage{wire::Gossip{base::MessageId{base::blake3(content)}, content, {}}});
    }
    void ask(const Link& link, const wire::MeshFrame& frame) {
        if (const auto stream = endpoint.open_stream(link.connection, quic::Direction::bidirectional))
            (void)endpoint.write(link.connection, *stream, wire::encode(frame), true);
    }
    [[nodiscard]] wire::PeerData peer_data() const { return wire::encode(wire::AddrInfo{{}, {address}}); }

    Campaign& campaign;
    base::SecretKey key;
    quic::Endpoint endpoint;
    base::SocketAddr address;

private:
    static quic::Config config_for(const Attack& attack) {
        quic::Config config;
        config.alpns = {std::string(attack.alpn)};
        if (attack.reads == Reads::retries_only) config.handshake_timeout = 250ms;
        if (attack.reads == Reads::no_streams) config.limits.stream_window_bytes = 1;
        return config;
    }

    void turn() {
        while (auto event = endpoint.poll_event())
            on_event(*event);
        endpoint.flush(now(), [this](const quic::Transmit& batch) { send(batch); });
    }

    // A node that dials wants a neighbour, and gets one that passes nothing on.
    void on_event(const quic::Event& event) {
        if (const auto* made = std::get_if<quic::Connected>(&event)) {
            Link& link = links_[made->peer] = {made->connection, true};
            if (made->origin == quic::Origin::outgoing)
                attack_.begin(*this, link);
            else if (made->alpn == wire::kGossipAlpn)
                say(link, wire::MembershipMessage{wire::Neighbor{wire::Priority::high, peer_data()}});
        } else if (const auto* data = std::get_if<quic::StreamData>(&event); data && attack_.reads == Reads::all) {
            endpoint.consume(data->connection, data->stream, data->data.size());
        } else if (const auto* closed = std::get_if<quic::Closed>(&event)) {
            std::erase_if(links_, [&](const auto& link) { return link.second.connection == closed->connection; });
        }
    }

    void send(const quic::Transmit& batch) {
        if (!batch.remote.is_loopback()) return;
        const sockaddr_in to = native(batch.remote);
        const std::size_t step = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
        for (std::size_t at = 0; at < batch.payload.size(); at += step) {
            const std::size_t bytes = std::min(step, batch.payload.size() - at);
            if (sendto(socket_, &batch.payload[at], bytes, 0, reinterpret_cast<const sockaddr*>(&to), sizeof to) > 0)
                campaign.bytes_sent += bytes;
        }
    }

    const Attack& attack_;
    int socket_;
    std::map<base::EndpointId, Link> links_;
};

void stay_silent(Stranger&, Link&) {}

void join(Stranger& stranger, Link& link) {
    stranger.say(link, wire::MembershipMessage{wire::Join{stranger.peer_data()}});
}

// Names a newcomer that does not exist, at eight ports of a third party.
void name_third_party(Stranger& stranger, Link& link) {
    wire::AddrInfo info{{}, std::vector(8, stranger.campaign.third_party)};
    for (std::size_t n = 0; n < info.direct.size(); ++n)
        info.direct[n].port = static_cast<std::uint16_t>(info.direct[n].port + n);
    const base::EndpointId nobody = base::SecretKey::from_seed(stranger.campaign.random_bytes(32))->id();
    stranger.say(link, wire::MembershipMessage{wire::ForwardJoin{{nobody, wire::encode(info)}, wire::Ttl{0}}});
}

base::Bytes digest_of(const Stranger& stranger) {
    wire::Digest digest;
    digest.mesh = stranger.campaign.mesh;
    digest.type = "stranger";
    digest.sequence = wire::Sequence{unix_ms()};
    digest.addrs = {stranger.address};
    return wire::sign(stranger.key, digest).envelope;
}

void become_member(Stranger& stranger, Link& link) {
    join(stranger, link);
    stranger.broadcast(link, digest_of(stranger));
}

// A node's sequence begins as the time of its start, so the time is always ahead of it.
void accuse(Stranger& stranger, Link& link) {
    Campaign& campaign = stranger.campaign;
    if (campaign.rng.chance(0.01)) return become_member(stranger, link);
    wire::Accusation lie;
    lie.mesh = campaign.mesh;
    lie.accused = campaign.nodes[campaign.rng.index(campaign.nodes.size())].id;
    lie.sequence = wire::Sequence{unix_ms()};
    lie.phase = wire::AccusationPhase::confirmed;
    stranger.broadcast(link, wire::sign(stranger.key, lie).envelope);
}

void forge(Stranger& stranger, Link& link) {
    base::Bytes envelope = digest_of(stranger);
    envelope[envelope.size() - 40] ^= 1U;
    stranger.broadcast(link, envelope);
}

void greet(Stranger& stranger, Link& link) {
    stranger.ask(link, wire::Hello{1, stranger.campaign.mesh, "stranger"});
}

void ask_for_echoes(Stranger& stranger, Link& link) {
    for (int echo = 0; echo < 8; ++echo)
        stranger.ask(link, wire::Echo{base::Bytes(wire::kEchoMax, 'x')});
}

const Attack kAttacks[] = {
    {"silent-gossip", wire::kGossipAlpn, Aims::first_node, Reads::all, stay_silent, stay_silent},
    {"silent-mesh", wire::kMeshAlpn, Aims::first_node, Reads::all, stay_silent, stay_silent},
    {"half-open", wire::kGossipAlpn, Aims::first_node, Reads::retries_only, stay_silent, stay_silent},
    {"reflect", wire::kGossipAlpn, Aims::first_node, Reads::all, join, name_third_party},
    {"eclipse", wire::kGossipAlpn, Aims::any_node, Reads::all, join, join},
    {"accuse", wire::kGossipAlpn, Aims::any_node, Reads::all, become_member, accuse},
    {"forge", wire::kGossipAlpn, Aims::any_node, Reads::all, join, forge},
    {"unread", wire::kMeshAlpn, Aims::first_node, Reads::no_streams, greet, ask_for_echoes},
};

volatile std::sig_atomic_t is_told_to_end = 0;

// Returns the number of acts. Those for which the machine has no time are left out.
std::uint64_t run(const std::vector<std::unique_ptr<Stranger>>& strangers, std::int64_t rate, base::Duration length) {
    const int poller = epoll_create1(0);
    for (const auto& stranger : strangers) {
        epoll_event readable{EPOLLIN, {stranger.get()}};
        epoll_ctl(poller, EPOLL_CTL_ADD, stranger->descriptor(), &readable);
    }
    std::uint64_t acts = 0;
    const base::TimePoint end = now() + length;
    base::TimePoint act_at = now(), expire_at = now();
    for (base::TimePoint time = now(); time < end && is_told_to_end == 0; time = now()) {
        for (act_at = std::max(act_at, time - 100ms); act_at <= time; act_at += base::Duration(1s) / rate)
            strangers[acts++ % strangers.size()]->act();
        if (time >= expire_at) {
            expire_at = time + 20ms;
            for (const auto& stranger : strangers)
                stranger->expire(time);
        }
        std::array<epoll_event, 512> ready;
        const int count = epoll_wait(poller, ready.data(), static_cast<int>(ready.size()), 5);
        for (const epoll_event& event : std::span(ready).first(static_cast<std::size_t>(std::max(count, 0))))
            static_cast<Stranger*>(event.data.ptr)->receive();
    }
    close(poller);
    return acts;
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    const Attack* attack = words.size() < 8 ? std::end(kAttacks) : std::ranges::find(kAttacks, words[0], &Attack::name);
    if (attack == std::end(kAttacks)) {
        std::fputs("usage: tests_attacker ATTACK MESH KEYS RATE NETWORKS SECONDS THIRD_PARTY TICKET...\n", stderr);
        return 2;
    }
    Campaign campaign;
    campaign.mesh = words[1];
    campaign.third_party = base::SocketAddr::parse(words[6]).value();
    GRAPEVINE_ASSERT(campaign.third_party.is_loopback(), "the third party is on this machine");
    for (const std::string& ticket : std::span(words).subspan(7))
        campaign.nodes.push_back(wire::parse_ticket(ticket).value());
    rlimit descriptors{};
    getrlimit(RLIMIT_NOFILE, &descriptors);
    descriptors.rlim_cur = descriptors.rlim_max;
    setrlimit(RLIMIT_NOFILE, &descriptors);
    std::signal(SIGTERM, [](int) { is_told_to_end = 1; });
    std::vector<std::unique_ptr<Stranger>> strangers;
    for (int n = 0; n < std::stoi(words[2]); ++n) {
        const auto host = base::SocketAddr::v4(127, 1, static_cast<std::uint8_t>(n % std::stoi(words[4])), 1, 0);
        strangers.push_back(std::make_unique<Stranger>(campaign, *attack, host));
    }
    std::puts(R"({"event":"ready"})");
    std::fflush(stdout);
    const std::uint64_t acts = run(strangers, std::stoi(words[3]), std::chrono::seconds(std::stoi(words[5])));
    const std::string last = R"({"event":"ended","acts":)" + std::to_string(acts) + R"(,"bytes_sent":)" +
                             std::to_string(campaign.bytes_sent) + "}";
    std::puts(last.c_str());
}
