#include "tools/console/world/node_asker.hpp"

#include <utility>

#include "base/utf8.hpp"
#include "services/common/operation.hpp"

namespace grapevine::console {

base::Status NodeAsker::ask(const std::vector<Query>& questions, Done done) {
    if (jobs_.size() >= kAsksMax || questions.size() > kQueriesMax)
        return base::fail(base::ErrorCode::busy, "too many requests to nodes are in flight");
    const std::uint64_t id = next_++;
    Job& job = jobs_[id];
    job.done = std::move(done);
    job.open = questions.size();
    for (Query question : questions) {
        question.route.patience = question.deadline * 4 / 5;
        job.asks.emplace_back(runtime_).ask(
            question.route, question.request, question.deadline,
            [this, id, member = question.member](const auto& line) { finish_one(id, member, line); });
    }
    return {};
}

void NodeAsker::finish_one(std::uint64_t id, const std::string& member, const base::Result<std::string>& line) {
    Job& job = jobs_.at(id);
    auto answer = line ? services::decode_control_answer("node", *line) : tl::unexpected(line.error());
    job.answers[member] = answer ? boost::json::value(std::move(*answer)) : nullptr;
    if (!answer) job.errors[member] = base::repaired_utf8(answer.error().message);
    if (--job.open > 0) return;
    const auto finished = jobs_.extract(id);
    job.done(job.answers, job.errors);
}

}  // namespace grapevine::console
