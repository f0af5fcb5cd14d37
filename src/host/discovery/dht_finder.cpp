#include "host/discovery/dht_finder.hpp"

#include <algorithm>
#include <utility>

#include <gnutls/crypto.h>

#include "net/wire/pkarr.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::host {

namespace {

constexpr base::Duration kResolveTimeout = std::chrono::seconds(10);
constexpr base::Duration kStoreDelay = std::chrono::milliseconds(200);  // Same as in PkarrFinder.

// BEP 44: the SHA-1 of the public key, without a salt.
wire::DhtId target_of(const base::EndpointId& key) {
    wire::DhtId target{};
    (void)gnutls_hash_fast(GNUTLS_DIG_SHA1, key.bytes.data(), key.bytes.size(), target.data());
    return target;
}

}  // namespace

base::Result<std::unique_ptr<DhtFinder>> DhtFinder::open(io::Runtime& runtime, std::vector<io::HostPort> bootstrap,
                                                         const base::SecretKey& key,
                                                         std::function<wire::EndpointAddr()> own, Found found) {
    std::unique_ptr<DhtFinder> finder(
        new DhtFinder(runtime, std::move(bootstrap), key, std::move(own), std::move(found)));
    auto socket = io::UdpSocket::bind(base::SocketAddr::v4(0, 0, 0, 0, 0));
    if (!socket) return tl::unexpected(socket.error());
    finder->socket_ = std::move(*socket);
    auto watch = runtime.watch(finder->socket_->fd(), [raw = finder.get()] { raw->on_readable(); });
    if (!watch) return tl::unexpected(watch.error());
    finder->watch_ = std::move(*watch);
    return finder;
}

DhtFinder::DhtFinder(io::Runtime& runtime, std::vector<io::HostPort> bootstrap, const base::SecretKey& key,
                     std::function<wire::EndpointAddr()> own, Found found)
    : runtime_(runtime),
      bootstrap_(std::move(bootstrap)),
      key_(key),
      own_(std::move(own)),
      found_(std::move(found)),
      rng_(io::seeded_rng()),
      searches_(kSearchesMax) {
    for (Search& search : searches_)
        search.resolver = std::make_unique<io::Resolver>(runtime);
}

void DhtFinder::look_up(const base::EndpointId& id) {
    begin(id, std::nullopt);
}

void DhtFinder::publish(const std::vector<base::SocketAddr>& /*addrs*/) {
    put_after(kStoreDelay);
}

void DhtFinder::put_after(base::Duration delay) {
    timer_.after(runtime_, delay, delay / 8, [this] {
        put_after(kRetry);  // A successful put postpones this retry.
        put();
    });
}

void DhtFinder::put() {
    begin(key_.id(), wire::make_pkarr(key_, {own_().addrs, {}}, runtime_.wall_now().unix_ms * 1000));
}

// Rotates through the bootstrap nodes, so that a dead one does not matter for long.
void DhtFinder::begin(const base::EndpointId& id, std::optional<wire::PkarrPacket> item) {
    const auto same = [&](const Search& search) { return search.core && search.core->key() == id; };
    const auto free = std::find_if(searches_.begin(), searches_.end(), [](const Search& one) { return !one.core; });
    if (free == searches_.end() || std::any_of(searches_.begin(), searches_.end(), same)) return;
    Search& search = *free;
    search.is_own = item.has_value();
    search.core = std::make_unique<paths::DhtSearch>(id, target_of(id), std::move(item), paths::DhtConfig{}, rng_);
    const io::HostPort& first = bootstrap_[next_bootstrap_++ % bootstrap_.size()];
    search.resolver->lookup(first.host, first.port, runtime_.now() + kResolveTimeout, [this, &search](auto addrs) {
        paths::DhtEffects effects;
        search.core->start(addrs ? *addrs : std::vector<base::SocketAddr>{}, runtime_.now(), effects);
        carry_out(search, effects);
    });
}

// The kernel may hand over several datagrams at once.
void DhtFinder::on_readable() {
    const auto take = [this](const quic::ReceivedDatagram& datagram) {
        const std::size_t each = datagram.segment_bytes == 0 ? datagram.payload.size() : datagram.segment_bytes;
        for (base::ByteView rest = datagram.payload; !rest.empty(); rest = rest.subspan(std::min(each, rest.size()))) {
            for (Search& search : searches_) {
                paths::DhtEffects effects;
                if (search.core)
                    search.core->on_message(rest.first(std::min(each, rest.size())), datagram.remote, runtime_.now(),
                                            effects);
                carry_out(search, effects);
            }
        }
    };
    socket_->receive(runtime_.scratch(io::UdpSocket::kScratchBytes), take,
                     [](const base::SocketAddr&, quic::Unreachable) {});
}

void DhtFinder::carry_out(Search& search, const paths::DhtEffects& effects) {
    if (!search.core) return;
    for (const paths::DhtEffect& effect : effects) {
        if (const auto* message = std::get_if<paths::SendDht>(&effect)) {
            quic::Transmit datagram;
            datagram.remote = message->to;
            datagram.payload = message->message;
            if (message->to.family == base::IpFamily::v4) socket_->send(datagram);
        } else if (const auto* item = std::get_if<paths::DhtItem>(&effect)) {
            const base::EndpointId id = search.core->key();
            auto txt = wire::endpoint_txt_in(item->packet, id);
            if (txt && id != key_.id()) found_({{id, std::move(txt->addrs)}});
        } else if (search.is_own && std::get<paths::DhtDone>(effect).stored > 0) {
            put_after(kRepublish);
        }
    }
    arm(search);
}

void DhtFinder::arm(Search& search) {
    search.timer.cancel();
    if (search.core->is_done()) search.core.reset();
    const auto due = search.core ? search.core->next_deadline() : std::nullopt;
    if (!due) return;
    search.timer.at(runtime_, *due, std::chrono::milliseconds(50), [this, &search] {
        paths::DhtEffects effects;
        search.core->on_deadline(runtime_.now(), effects);
        carry_out(search, effects);
    });
}

}  // namespace grapevine::host
