#include "tools/sim/forwarded_programs.hpp"

#include <algorithm>
#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

constexpr std::size_t kSocketBuffer = 16U << 10U;
constexpr base::Duration kProgramDelay = std::chrono::microseconds(200);

struct IdleListener final : forward::Listener {
    void pause() override {}
    void resume() override {}
};

services::management::Policy even_nodes_observe(Workload& workload) {
    services::management::Policy policy;
    for (std::size_t node = 0; node < workload.size(); node += 2)
        policy.observers.insert(workload.world().id(node));
    return policy;
}

}  // namespace

class ForwardedPrograms::Task final : public forward::Pending {
public:
    explicit Task(ForwardedPrograms& owner) : number(++owner.last_task_), owner_(owner) { owner.tasks_.insert(number); }
    ~Task() override { owner_.tasks_.erase(number); }
    const std::uint64_t number;

private:
    ForwardedPrograms& owner_;
};

// A client sends `request`, whose first byte is the number of its node. The backend has no request.
class ForwardedPrograms::Program : public forward::Socket {
public:
    Program(ForwardedPrograms& owner, const base::Bytes& request)
        : owner_(owner), request_(request), output_(request), has_finished_(!request.empty()) {}

    base::Status watch(std::function<void()> readable) override {
        readable_ = std::move(readable);
        resume_reading();
        return {};
    }
    void unwatch() override {
        is_paused_ = true;
        writable_ = nullptr;
    }
    void pause_reading(std::function<void(const std::string&)> /*failed*/) override { is_paused_ = true; }
    void resume_reading() override {
        is_paused_ = false;
        wake();
    }
    void when_writable(std::function<void()> writable) override { writable_ = std::move(writable); }

    base::Result<std::optional<base::ByteView>> read(std::size_t bytes_max) override {
        const auto end =
            output_.begin() + static_cast<std::ptrdiff_t>(std::min({bytes_max, kSocketBuffer, output_.size()}));
        last_read_.assign(output_.begin(), end);
        output_.erase(output_.begin(), end);
        wake();
        return std::optional<base::ByteView>(last_read_);
    }
    base::Result<std::size_t> write(base::ByteView data) override {
        if (request_.empty()) {
            if (received_ == 0) check_caller(data.front());
            data = data.first(std::min(data.size(), kSocketBuffer - output_.size()));
            output_.insert(output_.end(), data.begin(), data.end());
            wake();
        } else if (!base::as_text(request_)
                        .substr(std::min(received_, request_.size()))
                        .starts_with(base::as_text(data))) {
            owner_.find("a forwarded connection carries bytes that nobody has sent");
        }
        received_ += data.size();
        return data.size();
    }
    void finish_writing() override {
        if (received_ < request_.size()) owner_.find("a forwarded connection closed cleanly before all bytes arrived");
        has_finished_ = true;
        wake();
    }
    void close_in_order() override { owner_.completed_ += request_.empty() ? 0U : 1U; }

private:
    void check_caller(std::size_t node) {
        Workload& w = owner_.workload_;
        if (node >= w.size() ||
            !services::Caller{w.world().id(node), w.member(node).mesh, w.member(node).type}.is_among(owner_.allowed_))
            owner_.find("a caller that no rule allows reached its backend");
    }
    void wake() {
        if (task_) return;
        task_ = owner_.after(kProgramDelay, [this] {
            task_.reset();
            if (writable_ && output_.size() < kSocketBuffer) std::exchange(writable_, nullptr)();
            if (!is_paused_ && (has_finished_ || !output_.empty())) readable_();
        });
    }

    ForwardedPrograms& owner_;
    base::Bytes request_, output_, last_read_;
    std::size_t received_ = 0;
    bool has_finished_, is_paused_ = true;
    std::function<void()> readable_, writable_;
    std::unique_ptr<forward::Pending> task_;
};

// Takes the first line of a stream for operations, and then disconnects.
class ForwardedPrograms::Observer final : public Program {
public:
    Observer(ForwardedPrograms& owner, const base::EndpointId& target)
        : Program(owner, {}), programs_(owner), target_(target) {}

    base::Result<std::size_t> write(base::ByteView data) override {
        const std::string_view line = base::as_text(data);
        if (line.starts_with(R"({"ok":true)")) {
            if (line.find(target_.hex()) == line.npos) programs_.find("a stream for operations reached another node");
            ++programs_.observed_;
            finish_writing();
        }
        return data.size();
    }

private:
    ForwardedPrograms& programs_;
    base::EndpointId target_;
};

ForwardedPrograms::ForwardedPrograms(Workload& workload, std::size_t node)
    : workload_(workload),
      node_(node),
      parts_{*this,
             workload.stack(node).id(),
             workload.world().process(node).view,
             workload.owner().services(node).delivery,
             workload.owner().services(node).streams,
             workload.owner().services(node).admission,
             workload.stack(node),
             workload.world().health(node)},
      forwarder_(parts_, {quic::Limits().stream_memory_bytes}),
      control_(parts_, even_nodes_observe(workload)) {
    control_.serve([this](const base::EndpointId& caller) -> base::Result<forward::SocketPtr> {
        if (!even_nodes_observe(workload_).observers.contains(caller) &&
            parts_.credentials.control_of(caller) == wire::Control::none)
            find("a node without a grant observes it");
        return std::make_unique<Program>(*this, base::Bytes());
    });
}

void ForwardedPrograms::observe(std::size_t target) {
    const base::EndpointId id = workload_.world().id(target);
    control_.open(workload_.member(target).mesh + '.' + workload_.member(target).type + '.' + id.hex(),
                  std::chrono::seconds(30), std::make_unique<Observer>(*this, id), {});
}

void ForwardedPrograms::expose(const std::vector<std::string>& allowed) {
    allowed_ = allowed;
    forward::ForwardRules rules;
    if (!allowed.empty()) rules.exposed["tcp"] = {{"127.0.0.1", 7}, allowed};
    if (const auto set = forwarder_.configure(std::move(rules)); !set) find(set.error().message);
}

void ForwardedPrograms::connect_client(const std::string& target, std::size_t bytes) {
    const auto rules = forward::parse_forward_rules({.forward = {"1007=" + target + "/tcp"}});
    if (!rules || !forwarder_.add(*rules, forward::Forwarder::Lasts::until_stopped))
        return find("it cannot forward to " + target);
    base::Rng rng(workload_.new_content());
    base::Bytes request{static_cast<std::uint8_t>(node_)};
    std::generate_n(std::back_inserter(request), bytes, [&] { return static_cast<std::uint8_t>(rng.next()); });
    accepted_(std::make_unique<Program>(*this, request), "client");
}

base::Result<std::unique_ptr<forward::Listener>> ForwardedPrograms::listen(const wire::StreamAddr& /*addr*/,
                                                                           Accepted accepted) {
    accepted_ = std::move(accepted);
    return std::make_unique<IdleListener>();
}

std::unique_ptr<forward::Pending> ForwardedPrograms::connect(const wire::StreamAddr& /*backend*/, Connected connected) {
    return after(kProgramDelay, [this, connected = std::move(connected)] {
        connected(std::make_unique<Program>(*this, base::Bytes()));
    });
}

// Capturing `this` is safe, because the workload drops the tasks of a process that has ended.
std::unique_ptr<forward::Pending> ForwardedPrograms::after(base::Duration delay, std::function<void()> work) {
    auto task = std::make_unique<Task>(*this);
    workload_.later(delay, node_, [this, number = task->number, work = std::move(work)] {
        if (tasks_.contains(number)) work();
    });
    return task;
}

// Schedules an empty task, because the node gets a turn after each task.
void ForwardedPrograms::touch() {
    if (!std::exchange(is_touched_, true)) workload_.later({}, node_, [this] { is_touched_ = false; });
}

void ForwardedPrograms::log(telemetry::Level /*level*/, const char* /*site*/, const std::string& text) {
    workload_.world().note("node " + std::to_string(node_) + ": " + text);
}

void ForwardedPrograms::find(const std::string& fault) {
    workload_.judge().find(to_text(workload_.life(node_)) + ": " + fault);
}

ForwardedPrograms& Workload::programs(std::size_t node) {
    auto& own = app(node).programs;
    if (!own) own = std::make_unique<ForwardedPrograms>(*this, node);
    return *own;
}

// Checks that one allowed caller of each backend gets its echo, and may observe that node if it is named there.
void Workload::check_forwarding() {
    for (std::size_t server = 0; server < size(); ++server)
        for (std::size_t node = 0; node < size() && members_[server].allowed; ++node) {
            const services::Caller caller{world_.id(node), members_[node].mesh, members_[node].type};
            if (!must_reach(node, server) || !caller.is_among(*members_[server].allowed)) continue;
            const std::size_t before = programs(node).completed();
            programs(node).connect_client(stack(server).node().own_name(), 2 * kSocketBuffer);
            if (!run_until([&] { return programs(node).completed() > before; }, std::chrono::minutes(1)))
                judge_.find("after the faults, " + to_text(life(node)) + " gets no echo from the backend of " +
                            to_text(life(server)));
            if (node % 2 != 0 || node == server || members_[node].mesh != members_[server].mesh) break;
            const std::size_t observed = programs(node).observed();
            programs(node).observe(server);
            if (!run_until([&] { return programs(node).observed() > observed; }, std::chrono::minutes(1)))
                judge_.find("after the faults, " + to_text(life(node)) + " cannot observe " + to_text(life(server)));
            break;
        }
}

}  // namespace grapevine::sim
