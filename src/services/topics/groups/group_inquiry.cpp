#include "services/topics/groups/group_inquiry.hpp"

#include <utility>

#include "services/topics/wire/group_records.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kInquiryPatience = std::chrono::seconds(5);  // For the search, and again for the answers.
constexpr std::size_t kInquiredKeepersMax = 64;

}  // namespace

GroupInquiry::GroupInquiry(Port& port, Links& links, GroupQuery query)
    : port_(port), links_(links), query_(std::move(query)), deadline_(port.now() + kInquiryPatience) {}

void GroupInquiry::ask(const base::EndpointId& keeper) {
    if (open_.size() >= kInquiredKeepersMax)
        return void(report_.answers[keeper] = {wire::GroupVerdict::failed, "there are too many keepers to ask"});
    const LinkId link = links_.dial(keeper, {}, wire::LogFrameReader::Batches::refused, *this);
    open_[link] = keeper;
    links_.send(link, query_.request);
}

void GroupInquiry::on_closed(LinkId link, const LinkEnd& end) {
    report_.answers.try_emplace(open_.extract(link).mapped(), wire::GroupAnswer{wire::GroupVerdict::failed, end.why});
    is_dirty_ = true;
}

void GroupInquiry::read(LinkId link) {
    for (;;) {
        auto frame = links_.next(link);
        if (frame && !*frame) return;
        auto* group = frame ? std::get_if<wire::GroupDescribed>(&**frame) : nullptr;
        if (group != nullptr && report_.groups.size() < kInquiredKeepersMax * wire::kGroupsMax) {
            report_.groups.emplace_back(open_.at(link), std::move(*group));
            continue;
        }
        if (const auto* answer = frame ? std::get_if<wire::GroupAnswer>(&**frame) : nullptr)
            report_.answers[open_.at(link)] = *answer;
        links_.close(link);
        return on_closed(link, {"it has broken the protocol"});
    }
}

bool GroupInquiry::run(const Holders& holders, const std::optional<base::TimePoint>& searching_since) {
    if (!has_begun_ && (!searching_since || query_.keeper || deadline_ <= port_.now())) {
        has_begun_ = true;
        deadline_ = port_.now() + kInquiryPatience;
        if (query_.keeper) ask(*query_.keeper);
        for (const auto& [id, holder] : holders)
            if (!query_.keeper && holder.holdings.keeps.may_match({&pattern(), 1})) ask(id);
    }
    for (const auto& [link, keeper] : std::map(open_)) {
        read(link);
        if (open_.contains(link) && deadline_ <= port_.now())
            links_.close(link), on_closed(link, {"it does not answer"});
    }
    is_dirty_ = false;
    if (!has_begun_ || !open_.empty()) return false;
    query_.done(report_);
    return true;
}

}  // namespace grapevine::services::topics
