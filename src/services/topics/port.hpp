#pragma once

// What the engine of event streams (engine.hpp) needs from the node around it. The service implements it with QUIC
// streams, and the tests with a network of their own. No function calls back into the engine.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/topics/topic_types.hpp"
#include "services/topics/wire/event_batch.hpp"

namespace grapevine::services::topics {

// Identifies one stream to a peer. Ids are never reused.
struct LinkId {
    std::uint64_t value = 0;
    friend auto operator<=>(const LinkId&, const LinkId&) = default;
};

struct LinkEnd {
    std::string why;
    // The peer was not dialled, because it may serve none of the topics. `why` is set if this node lacks the grant.
    bool is_irrelevant = false;
};

// A node whose digest says that it has logs.
struct HolderInfo {
    base::EndpointId id;
    wire::Holdings holdings;
    std::uint64_t version = 0;  // Changes when it restarts, or shows another admission ticket.
    bool is_remote = false;     // In another mesh.
    bool is_seed = false;       // Queried even if it has no logs, since it may know of absent keepers.
    wire::Patterns shared{};    // If its mesh is peered: the topics that it may publish or keep. Empty: all.
    bool only_keeps = false;    // Its mesh may publish nothing here, so it need not let our mesh read.
    bool is_attached = false;   // This node's leaf or its parent, so a link to it needs no connection.
    std::string type{};         // Set for a leaf.
    std::optional<base::EndpointId> remote_parent{};  // For a leaf in another mesh: the holder that refers to it.
    bool has_leaves = false;  // It may refer to them without a grant of its own, so a reader must look at it again.
    friend bool operator==(const HolderInfo&, const HolderInfo&) = default;
};

enum class Cover : std::uint8_t { none, part, all };

class Port {
public:
    [[nodiscard]] virtual base::TimePoint now() const = 0;
    [[nodiscard]] virtual std::uint64_t unix_ms() const = 0;

    // Engine::on_opened() or on_closed() follows. The peer needs a grant for a pattern in `wanted`, unless that is
    // empty.
    virtual void dial(LinkId link, const base::EndpointId& peer, const wire::Patterns& wanted) = 0;
    // Returns the number of bytes accepted. After a short write, Engine::on_writable() follows.
    virtual std::size_t write(LinkId link, base::ByteView data) = 0;
    // Gives the peer `bytes` more flow-control credit.
    virtual void consume(LinkId link, std::size_t bytes) = 0;
    // Aborts both directions. The link produces no further events.
    virtual void close(LinkId link) = 0;

    virtual void report(Report report) = 0;

    [[nodiscard]] virtual bool is_member(const base::EndpointId& peer) const = 0;
    // The next five differ from their defaults only where leaves are involved.
    // Whether a connected peer is of this mesh, and whether a dial might find it.
    [[nodiscard]] virtual bool is_of_mesh(const base::EndpointId& peer) const { return is_member(peer); }
    [[nodiscard]] virtual bool may_find(const base::EndpointId& peer) const { return is_member(peer); }
    [[nodiscard]] virtual bool is_own_leaf(const base::EndpointId& /*peer*/) const { return false; }
    [[nodiscard]] virtual bool is_leaf() const { return false; }
    // Called before a holder that the directory lacks is dialled, with what is needed to look it up.
    virtual void introduce(const HolderInfo& /*holder*/) {}
    [[nodiscard]] virtual bool is_alone() const = 0;
    // Describes each mesh that may have holders of these topics but has not listed them yet.
    [[nodiscard]] virtual std::vector<std::string> unreached(const wire::Patterns& patterns) const = 0;
    // Checks that a connected peer, or this node, has `right` to all topics of the pattern. The error is meant for that
    // peer.
    [[nodiscard]] virtual base::Status may(const base::EndpointId& peer, wire::TopicRight right,
                                           std::string_view pattern) = 0;
    // Returns the current admission ticket of this node, a member or a holder. Empty if none is known.
    [[nodiscard]] virtual base::ByteView ticket_of(const base::EndpointId& node) const = 0;
    // Whether the ticket that a holder shows has later grants than ticket_of(). If so, the next dial looks it up again.
    [[nodiscard]] virtual bool drop_if_outdated(const base::EndpointId& /*holder*/, base::ByteView /*shown*/) {
        return false;
    }
    // How much of the pattern the holder may publish or keep. `holder` is this node or one that it has dialled. This
    // method and proves() apply the rules of the holder's mesh.
    [[nodiscard]] virtual Cover cover(const base::EndpointId& holder, wire::TopicRight right,
                                      std::string_view pattern) = 0;
    // Whether the ticket lets the publisher publish `topic`, ignoring its validity period. If `topic` is empty, checks
    // only that a known authority issued the ticket to the publisher.
    [[nodiscard]] virtual bool proves(const base::EndpointId& holder, base::ByteView ticket,
                                      const base::EndpointId& publisher, std::string_view topic) = 0;
    // The mesh of a connected peer, if a peering has admitted it. Otherwise empty.
    [[nodiscard]] virtual std::string peered_mesh_of(const base::EndpointId& /*peer*/) { return {}; }
    // Fails if the holder is of a peered mesh that may not publish all topics of the pattern here.
    [[nodiscard]] virtual base::Status check_peering(const base::EndpointId& /*holder*/, std::string_view /*pattern*/) {
        return {};
    }

protected:
    ~Port() = default;
};

}  // namespace grapevine::services::topics
