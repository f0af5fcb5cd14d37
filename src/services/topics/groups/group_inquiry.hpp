#pragma once

// One request of an operator to the keepers of groups, and their answers.

#include <map>
#include <optional>

#include "services/topics/groups/group_types.hpp"
#include "services/topics/links.hpp"

namespace grapevine::services::topics {

class GroupInquiry final : private LinkOwner {
public:
    // Arguments passed by reference must outlive this object.
    GroupInquiry(Port& port, Links& links, GroupQuery query);
    GroupInquiry(const GroupInquiry&) = delete;
    GroupInquiry& operator=(const GroupInquiry&) = delete;

    [[nodiscard]] const std::string& pattern() const { return query_.request.pattern; }
    void reconsider() { is_dirty_ = true; }
    [[nodiscard]] bool has_work() const { return is_dirty_; }
    // Returns true when it has called back. It begins when the search for holders has ended, or half its time is over.
    [[nodiscard]] bool run(const Holders& holders, const std::optional<base::TimePoint>& searching_since);
    [[nodiscard]] base::TimePoint deadline() const { return deadline_; }

private:
    void on_ready(LinkId /*link*/) override { is_dirty_ = true; }
    void on_closed(LinkId link, const LinkEnd& end) override;
    void ask(const base::EndpointId& keeper);
    void read(LinkId link);

    Port& port_;
    Links& links_;
    GroupQuery query_;
    GroupReport report_;
    std::map<LinkId, base::EndpointId> open_;
    base::TimePoint deadline_;
    bool is_dirty_ = true, has_begun_ = false;
};

}  // namespace grapevine::services::topics
