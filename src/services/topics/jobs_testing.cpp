#include "services/topics/jobs_testing.hpp"

namespace grapevine::services::topics {

using namespace std::chrono_literals;

Jobs::Jobs(base::Duration retention)
    : keeper_(world_.add({.has_disk = true, .keep = {"**"}, .retention_age = retention})),
      subscriber_(world_.add({})),
      job_(world_.add({})) {
    world_.start(keeper_);
    world_.start(subscriber_);
    subscription_ = *subscriber_.engine->subscribe({"jobs/**", {}, {}}, wire::ReaderRole::subscriber);
    world_.settle(subscriber_);
}

void Jobs::run(std::size_t jobs) {
    for (; jobs > 0; --jobs)
        run_job();
}

void Jobs::run_job() {
    const base::TimePoint end = world_.now() + 1min;
    world_.renew(job_);
    world_.start(job_);
    (void)job_.engine->publish("jobs/result", {}, base::as_bytes("nineteen bytes here"), {});
    failures_ += world_.leave(job_) ? 0U : 1U;
    world_.run_for(end - world_.now());
    std::size_t events = 0;
    while (const auto item = subscriber_.engine->next(subscription_))
        events += std::holds_alternative<Event>(*item) ? 1U : 0U;
    world_.settle(subscriber_);
    failures_ += events == 1 ? 0U : 1U;
}

void Jobs::restart_keeper() {
    world_.crash(keeper_);
    world_.start(keeper_);
    world_.run_until([&] { return keeper_.engine->store().loaded().has_value(); }, 1h);
}

void Jobs::restart_subscriber() {
    const std::string text = wire::cursor_text(subscriber_.engine->cursor(subscription_));
    world_.crash(subscriber_);
    world_.start(subscriber_);
    subscription_ = *subscriber_.engine->subscribe(*wire::parse_cursor(text, "jobs/**"), wire::ReaderRole::subscriber);
    world_.settle(subscriber_);
}

Jobs::Costs Jobs::costs() const {
    Costs costs{keeper_.disk.files.size(), 0, keeper_.engine->store().logs().size(),
                wire::cursor_text(subscriber_.engine->cursor(subscription_)).size()};
    for (const auto& [path, content] : keeper_.disk.files)
        costs.disk_bytes += content.size();
    return costs;
}

}  // namespace grapevine::services::topics
