#include "tools/commands/chaos/process_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "base/units.hpp"
#include "cli/shared/json_rows.hpp"
#include "host/control/registry.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/kernel_tables.hpp"
#include "platform/process/process_stat.hpp"
#include "tools/chaos/evidence.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {

namespace {

using boost::json::object;

constexpr base::Duration kSupervisorMax = std::chrono::seconds(35);  // The supervisor times out after 30 s.

}  // namespace

base::Result<std::unique_ptr<ProcessCluster>> ProcessCluster::open(const cli::Parsed& parsed) {
    std::unique_ptr<ProcessCluster> cluster(new ProcessCluster(parsed));
    const auto supervisor = connect_supervisor(parsed);
    cluster->is_supervised_ = supervisor.has_value();
    if (!supervisor && (parsed.has("--up") || supervisor.error().code != base::ErrorCode::not_found))
        return tl::unexpected(supervisor.error());
    cluster->look();
    if (cluster->processes_.empty())
        return base::fail(base::ErrorCode::not_found, "no node runs here; start some with grapevine up --allow-faults");
    if (parsed.has("--kernel")) {
        auto kernel = KernelFaults::open();
        if (!kernel) return tl::unexpected(kernel.error());
        cluster->kernel_ = std::move(*kernel);
    }
    return cluster;
}

base::TimePoint ProcessCluster::now() const {
    return base::TimePoint(
        std::chrono::duration_cast<base::Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// Returns early when a signal comes.
void ProcessCluster::wait(base::Duration duration) {
    if (duration > base::Duration::zero())
        io::wait_for(io::Awaited{}, std::chrono::milliseconds(base::in_ms(duration)));
}

std::vector<ProcessCluster::Process> ProcessCluster::supervised() {
    std::vector<Process> out;
    const auto reply = apps::ask(connect_supervisor(parsed_), R"({"op":"list"})");
    if (!reply) {  // The supervisor is busy or gone. Use the last known state of the processes that still exist.
        const auto is_there = [](const Process& one) { return host::is_held_by(one.data_dir, one.pid); };
        std::ranges::copy_if(processes_, std::back_inserter(out), is_there);
        return out;
    }
    for_each_row(reply->value, "nodes", [&](const object& row) {
        const std::string state = text_in(row, "state");
        out.push_back({{text_in(row, "name"), text_in(row, "mesh"), text_in(row, "type"), state == "ready", true},
                       text_in(row, "id"),
                       text_in(row, "data_dir"),
                       static_cast<int>(number_in(row, "pid"))});
    });
    // The console is also a member, but the supervisor neither lists nor manages it.
    const auto inside = std::filesystem::path(text_in(reply->value, "run_dir")) / "";
    for (Process& process : registered()) {
        const auto is_it = [&](const Process& one) { return one.id == process.id; };
        if (!process.data_dir.starts_with(inside.string())) continue;
        if (std::none_of(out.begin(), out.end(), is_it)) out.push_back(std::move(process));
    }
    return out;
}

std::vector<ProcessCluster::Process> ProcessCluster::registered() {
    std::vector<Process> out;
    const auto registry = host::Registry<host::NodeRecord>::open();
    if (!registry) return out;
    for (const host::NodeRecord& record : registry->list())
        out.push_back({{record.name, record.mesh, record.type, true, true},
                       record.id,
                       record.data_dir,
                       static_cast<int>(record.pid)});
    return out;
}

// Refreshes the list of processes, skipping those without an id or a type.
void ProcessCluster::look() {
    processes_ = is_supervised_ ? supervised() : registered();
    std::erase_if(processes_, [](const Process& process) { return process.id.empty() || process.node.type.empty(); });
    for (Process& process : processes_) {
        process.node.process = static_cast<std::uint64_t>(process.pid);
        if (process.node.is_running) process.node.accepts_faults = allows_faults(process);
    }
}

bool ProcessCluster::allows_faults(const Process& process) {
    const std::string life = process.node.name + ' ' + std::to_string(process.pid);
    if (const auto known = allows_.find(life); known != allows_.end()) return known->second;
    const auto status = apps::ask(connect_to(process.data_dir, kNodeAnswerMax), R"({"op":"status"})");
    return status ? allows_.emplace(life, flag_in(status->value, "allows_faults")).first->second : true;
}

std::vector<chaos::Node> ProcessCluster::nodes() {
    look();
    std::vector<chaos::Node> out;
    for (const Process& process : processes_)
        out.push_back(process.node);
    return out;
}

const ProcessCluster::Process* ProcessCluster::find(const std::string& node) const {
    const auto it =
        std::find_if(processes_.begin(), processes_.end(), [&](const Process& one) { return one.node.name == node; });
    return it == processes_.end() ? nullptr : &*it;
}

std::string ProcessCluster::data_dir(const std::string& node) {
    const Process* process = find(node);
    return process == nullptr || !process->node.is_running ? std::string() : process->data_dir;
}

NodeLine* ProcessCluster::line_to(const std::string& node) {
    const Process* process = find(node);
    if (process == nullptr) return nullptr;
    Line& line = lines_[node];
    if (line.line == nullptr || line.pid != process->pid)
        line = {process->pid, std::make_unique<NodeLine>(process->data_dir)};
    return line.line.get();
}

std::optional<chaos::View> ProcessCluster::ask(const std::string& node) {
    NodeLine* line = line_to(node);
    return line == nullptr ? std::nullopt : line->view(now());
}

std::vector<std::string> ProcessCluster::relays() {
    std::vector<std::string> out;
    for (const Process& process : processes_) {
        const auto view = process.node.is_running ? ask(process.node.name) : std::nullopt;
        if (!view) continue;
        for (const chaos::Member& member : view->members)
            if (std::string url = member.name == process.node.name ? chaos::served_relay(member) : std::string();
                !url.empty())
                out.push_back(std::move(url));
    }
    std::sort(out.begin(), out.end());
    return out;
}

// Within a mesh, probes with a ping, which also reports the clock offset. Across meshes, sends a message.
std::vector<chaos::Contact> ProcessCluster::contact(std::span<const chaos::Pair> pairs) {
    std::vector<std::optional<host::ControlClient>> open;  // One per pair; open until its answer arrives.
    for (const auto& [from, to] : pairs) {
        const Process *one = find(from), *other = find(to);
        NodeLine* line = one == nullptr || other == nullptr ? nullptr : line_to(from);
        if (line == nullptr) {
            open.emplace_back();
            continue;
        }
        const bool is_near = one->node.mesh == other->node.mesh;
        const object request =
            is_near ? object{{"op", "ping"}, {"name", other->id}}
                    : object{{"op", "send"}, {"name", to}, {"deadline_ms", base::in_ms(chaos::kContactMax)}};
        open.push_back(line->begin(boost::json::serialize(request)));
    }
    std::vector<chaos::Contact> out(pairs.size());
    for (auto& contact : out)
        contact.took = chaos::kContactMax;
    const base::TimePoint end = now() + chaos::kContactMax;
    while (true) {
        std::vector<io::Awaited> waiting;
        for (const auto& socket : open)
            if (socket) waiting.push_back({socket->fd()});
        const auto left = base::in_ms(end - now());
        if (waiting.empty() || left <= 0 || !io::wait_for(waiting, std::chrono::milliseconds(left))) break;
        for (std::size_t i = 0; i < open.size(); ++i) {
            if (!open[i]) continue;
            auto line = open[i]->try_line();
            if (line && !*line) continue;
            const auto reply = line ? read_reply(**line) : tl::unexpected(line.error());
            const bool is_sent = reply && reply->value.contains("ending");
            const std::string ending = is_sent ? text_in(reply->value, "ending") : "";
            // A refusal by a closed mesh also counts as an answer.
            out[i].is_answered = reply && (!is_sent || ending == "acknowledged" || ending == "refused");
            if (out[i].is_answered) {
                out[i].took = std::chrono::microseconds(number_in(reply->value, is_sent ? "elapsed_us" : "rtt_us"));
                if (has_number(reply->value, "clock_ahead_ms"))
                    out[i].clock_ahead = std::chrono::milliseconds(integer_in(reply->value, "clock_ahead_ms"));
            }
            if (line) line_to(pairs[i].first)->give_back(std::move(*open[i]));
            open[i].reset();
        }
    }
    return out;
}

base::Status ProcessCluster::supervise(const std::vector<std::string>& requests) {
    if (requests.empty()) return {};
    if (!is_supervised_)
        return base::invalid("these nodes were not started by grapevine up, so nobody would start them again");
    if (!holding_) {
        auto supervisor = connect_supervisor(parsed_);
        if (!supervisor) return tl::unexpected(supervisor.error());
        supervisor->timeout = kSupervisorMax;
        holding_ = std::move(*supervisor);
    }
    for (const std::string& request : requests)
        if (const auto reply = holding_->ask(request); !reply) return tl::unexpected(reply.error());
    return {};
}

// Applies the requests and undoes them immediately, leaving other faults in place.
base::Status ProcessCluster::supervise_for_now(const std::vector<std::string>& requests) {
    std::optional<Respondent> others = std::exchange(holding_, std::nullopt);
    const base::Status done = supervise(requests);
    const base::Status released = release();
    holding_ = std::move(others);
    return done ? released : done;
}

base::Status ProcessCluster::release() {
    if (!holding_) return {};
    const auto reply = holding_->ask(R"({"op":"release"})");
    holding_.reset();
    return reply ? base::Status{} : base::fail(reply.error().code, "grapevine up: " + reply.error().message);
}

// An idle node would not notice a full disk. Backdating its registry entry makes it rewrite the entry soon.
void ProcessCluster::age_entries(const std::vector<std::string>& nodes) const {
    const auto dir = host::registry_dir();
    const auto long_ago = std::filesystem::file_time_type::clock::now() - 2 * host::kRecordAgeMax;
    std::error_code ignored;
    for (const std::string& node : nodes)
        if (const Process* process = find(node); dir && process != nullptr)
            std::filesystem::last_write_time(*dir / (process->id + ".json"), long_ago, ignored);
}

NodePorts ProcessCluster::ports() {
    NodePorts out;
    for (const Process& process : processes_)
        if (const auto port = process.node.is_running ? line_to(process.node.name)->port() : std::nullopt)
            out.emplace(process.node.name, *port);
    return out;
}

base::Status ProcessCluster::apply(const chaos::Fault& fault) {
    if (kernel_ && KernelFaults::covers(fault.primitive)) {
        if (!relays().empty()) return base::invalid("--kernel: these nodes would go around the fault, through a relay");
        return kernel_->apply(fault, ports());
    }
    std::vector<Known> everybody;
    for (const Process& process : processes_)
        if (process.node.is_running) everybody.push_back({process.node.name, process.id});
    const auto server_of = [&](const std::string& relay) {
        for (const Known& node : everybody)
            if (const auto view = ask(node.name))
                for (const chaos::Member& member : view->members)
                    if (member.name == node.name && chaos::served_relay(member) == relay) return node.name;
        return std::string();
    };
    const FaultRequests requests = requests_for(fault, everybody, server_of);
    for (const NodeRequest& one : requests.nodes) {
        const Process* process = find(one.node);
        if (process == nullptr || !process->node.is_running)
            return base::fail(base::ErrorCode::not_found,
                              (one.node.empty() ? "the relay" : one.node) + ": does not run");
    }
    base::Status done = requests.ends_at_once ? supervise_for_now(requests.supervisor) : supervise(requests.supervisor);
    for (const NodeRequest& one : requests.nodes) {
        if (!done) break;
        hurt_.push_back(one.node);
        done = line_to(one.node)->begin_fault(one.request);
    }
    if (done && fault.primitive == chaos::Primitive::disk_full) age_entries(fault.targets);
    if (!done) (void)revert();
    return done;
}

base::Status ProcessCluster::revert() {
    base::Status done = kernel_ ? kernel_->revert() : base::Status{};
    if (const auto released = release(); !released) done = released;
    for (const std::string& node : hurt_) {
        const auto line = lines_.find(node);
        if (line == lines_.end()) continue;
        if (const auto ended = line->second.line->end_faults(); !ended && done) done = ended;
    }
    hurt_.clear();
    return done;
}

std::optional<chaos::Usage> ProcessCluster::usage(const std::string& node) {
    const Process* process = find(node);
    if (process == nullptr || process->pid == 0) return std::nullopt;
    const auto sample = io::sample_process(process->pid, now(), io::Detail::cheap);
    if (!sample) return std::nullopt;
    return chaos::Usage{sample->rss_kib * 1024, std::chrono::nanoseconds(sample->cpu_ns),
                        io::count_descriptors_of(process->pid).value_or(0)};
}

}  // namespace grapevine::apps
