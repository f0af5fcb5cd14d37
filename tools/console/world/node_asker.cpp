#include "tools/console/world/node_asker.hpp"

#include <utility>

#include "base/utf8.hpp"
#include "host/control/control.hpp"
#include "services/common/operation.hpp"

namespace grapevine::console {

base::Status NodeAsker::ask(const std::vector<Query>& questions, Done done) {
    if (jobs_.size() >= kAsksMax || questions.size() > kQueriesMax)
        return base::fail(base::ErrorCode::busy, "too many requests to nodes are in flight");
    const std::uint64_t id = next_++;
    Job& job = jobs_[id];
    job.done = std::move(done);
    job.open = questions.size();
    for (const Query& question : questions) {
        const auto finish = [this, id, member = question.member](const base::Result<std::string>& line) {
            finish_one(id, member, line);
        };
        auto client = io::ControlClient::connect(question.data_dir, io::ControlAsk::kSendDeadline);
        auto ask =
            client ? io::ControlAsk::start(runtime_, std::move(*client), question.request, question.deadline, finish)
                   : base::Result<std::unique_ptr<io::ControlAsk>>(tl::unexpected(client.error()));
        if (ask)
            job.asks.push_back(std::move(*ask));
        else
            runtime_.post([finish, error = ask.error()] { finish(tl::unexpected(error)); });
    }
    return {};
}

// A request may be destroyed inside its own reply handler.
void NodeAsker::finish_one(std::uint64_t id, const std::string& member, const base::Result<std::string>& line) {
    Job& job = jobs_.at(id);
    auto answer = line ? services::decode_control_answer("node", *line) : tl::unexpected(line.error());
    job.answers[member] = answer ? boost::json::value(std::move(*answer)) : nullptr;
    if (!answer) job.errors[member] = base::repaired_utf8(answer.error().message);
    if (--job.open > 0) return;
    const Job finished = std::move(jobs_.extract(id).mapped());
    finished.done(finished.answers, finished.errors);
}

}  // namespace grapevine::console
