#include "net/wire/dht.hpp"

#include <algorithm>
#include <utility>

#include "net/wire/bencode.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kCompactNodeBytes = 26;  // Id, IPv4 address, port.

std::string id_text(const DhtId& id) {
    return {id.begin(), id.end()};
}

std::string transaction_text(std::uint16_t transaction) {
    return {static_cast<char>(transaction >> 8U), static_cast<char>(transaction & 0xffU)};
}

base::Bytes dht_query(std::uint16_t transaction, std::string_view name, Bencode::Dictionary arguments) {
    const Bencode query{Bencode::Dictionary{{"a", {std::move(arguments)}},
                                            {"q", {std::string(name)}},
                                            {"ro", {std::int64_t{1}}},
                                            {"t", {transaction_text(transaction)}},
                                            {"y", {std::string("q")}}}};
    return base::to_bytes(encode(query));
}

std::vector<DhtNode> read_nodes(std::string_view text) {
    std::vector<DhtNode> nodes;
    for (; text.size() >= kCompactNodeBytes && nodes.size() < kDhtNodesMax; text.remove_prefix(kCompactNodeBytes)) {
        const base::ByteView bytes = base::as_bytes(text);
        DhtNode node;
        std::copy_n(bytes.begin(), node.id.size(), node.id.begin());
        const auto port = static_cast<std::uint16_t>(bytes[24] << 8U | bytes[25]);
        node.addr = base::SocketAddr::v4(bytes[20], bytes[21], bytes[22], bytes[23], port);
        nodes.push_back(node);
    }
    return nodes;
}

// Returns nullopt unless the reply contains a complete item.
std::optional<PkarrPacket> read_item(const Bencode& reply) {
    const auto* signature = reply.get<std::string>("sig");
    const auto* sequence = reply.get<std::int64_t>("seq");
    const auto* value = reply.get<std::string>("v");
    PkarrPacket packet;
    if (signature == nullptr || sequence == nullptr || value == nullptr || *sequence < 0 ||
        signature->size() != packet.signature.size() || value->size() > kPkarrDnsMax)
        return std::nullopt;
    const base::ByteView bytes = base::as_bytes(*signature);
    std::copy(bytes.begin(), bytes.end(), packet.signature.begin());
    packet.timestamp_us = static_cast<std::uint64_t>(*sequence);
    packet.dns = base::to_bytes(*value);
    return packet;
}

}  // namespace

base::Bytes encode_dht_get(std::uint16_t transaction, const DhtId& self, const DhtId& target) {
    return dht_query(transaction, "get", {{"id", {id_text(self)}}, {"target", {id_text(target)}}});
}

base::Bytes encode_dht_put(std::uint16_t transaction, const DhtId& self, const base::EndpointId& key,
                           const PkarrPacket& item, const std::string& token) {
    return dht_query(transaction, "put",
                     {{"id", {id_text(self)}},
                      {"k", {base::to_text(key.view())}},
                      {"seq", {static_cast<std::int64_t>(item.timestamp_us)}},
                      {"sig", {base::to_text(item.signature)}},
                      {"token", {token}},
                      {"v", {base::to_text(item.dns)}}});
}

base::Result<DhtAnswer> decode_dht_answer(base::ByteView bytes) {
    if (bytes.size() > kDhtMessageMax) return base::invalid("DHT message: more than 1500 bytes");
    const auto message = decode_bencode(bytes);
    if (!message) return tl::unexpected(message.error());
    const auto* transaction = message->get<std::string>("t");
    const auto* kind = message->get<std::string>("y");
    const Bencode* reply = message->at("r");
    const auto* id = reply == nullptr ? nullptr : reply->get<std::string>("id");
    DhtAnswer answer;
    if (kind == nullptr || *kind != "r" || transaction == nullptr || transaction->size() != 2 || id == nullptr ||
        id->size() != answer.id.size())
        return base::invalid("DHT message: is no answer");
    const base::ByteView number = base::as_bytes(*transaction);
    answer.transaction = static_cast<std::uint16_t>(number[0] << 8U | number[1]);
    std::copy(id->begin(), id->end(), answer.id.begin());
    if (const auto* nodes = reply->get<std::string>("nodes")) answer.nodes = read_nodes(*nodes);
    const auto* token = reply->get<std::string>("token");
    if (token != nullptr && token->size() <= kDhtTokenBytesMax) answer.token = *token;
    answer.item = read_item(*reply);
    return answer;
}

}  // namespace grapevine::wire
