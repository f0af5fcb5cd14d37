#pragma once

// What the leaves service offers to other services: the nodes of the own mesh that are not in the directory. A full
// member lacks the leaves of other parents, and a leaf lacks nearly all members.

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::services {

class Locator {
public:
    enum class Completeness : std::uint8_t { all_answered, some_missing };
    using OnDone = std::function<void(Completeness)>;

    // Whether an earlier search that has found some nodes stands for long, or only for a moment.
    enum class Reuse : std::uint8_t { usual, briefly };
    // `name` is an id in hex, or a name as Kernel::full_name() returns it, and may end with "/service". False for the
    // names of other meshes.
    [[nodiscard]] virtual bool needs_search(std::string_view name, Reuse reuse = Reuse::usual) const = 0;
    // Updates the contacts (kernel/node/contacts.hpp) that have this name. `done` is called once, in a later step,
    // within kLookupMax and by the deadline.
    virtual void search(std::string_view name, std::optional<base::TimePoint> deadline, OnDone done) = 0;
    // Drops a contact that a search has found, because it may have moved.
    virtual void forget(const base::EndpointId& peer) = 0;
    // Whether nodes of this type may be present although this node does not know them. Empty means any type.
    [[nodiscard]] virtual bool may_miss(std::string_view type) const = 0;

protected:
    ~Locator() = default;
};

}  // namespace grapevine::services
