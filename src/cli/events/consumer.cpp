#include "cli/events/consumer.hpp"

#include <atomic>
#include <utility>

#include <boost/json.hpp>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "cli/events/event_lines.hpp"
#include "cli/events/frames.hpp"
#include "cli/node/exec_jobs.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "kernel/wire/digest.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/process.hpp"
#include "services/topics/groups/group_types.hpp"

namespace grapevine::apps {
namespace {

constexpr std::uint64_t kPrintedAtOnce = 64;
std::atomic<int> interrupt_socket{-1};

base::Result<base::Duration> ack_wait_of(const cli::Parsed& parsed) {
    return base::parse_duration("--ack-wait", parsed.text("--ack-wait", "30s"),
                                {services::topics::kAckWaitMin, services::topics::kAckWaitMax});
}

std::vector<std::string> environment_of(const boost::json::object& event) {
    const std::string topic = text_in(event, "topic");
    const std::string epoch = std::to_string(std::strtoull(text_in(event, "epoch").c_str(), nullptr, 16));
    const boost::json::object* headers = object_in(event, "headers");
    return {"GRAPEVINE_TOPIC=" + topic,
            "GRAPEVINE_KEY=" + text_in(event, "publisher") + '/' + std::string(wire::tenant_of(topic)) + '/' + epoch +
                '/' + std::to_string(number_in(event, "offset")),
            "GRAPEVINE_ATTEMPT=" + std::to_string(number_in(event, "attempt")),
            "GRAPEVINE_HEADERS=" + (headers != nullptr ? boost::json::serialize(*headers) : "{}")};
}

class Consuming final : private EventLines {
public:
    Consuming(const cli::Parsed& parsed, int socket, std::string received)
        : EventLines(parsed, std::move(received)),
          socket_(socket),
          jobs_(runtime_, {parsed.text("--exec"), *ack_wait_of(parsed), wire::kEventPayloadMax,
                           services::topics::kConcurrencyMax, true}) {}

    int run() {
        auto signals = io::socket_pair();
        if (!signals) return cli::fail_with(signals.error());
        interrupt_socket = signals->first.get();
        io::on_first_interrupt([](int) { io::finish_sending(interrupt_socket.load()); });
        io::FdWatch interrupts;
        interrupts = runtime_
                         .watch(signals->second.get(),
                                [&] {
                                    interrupts.pause_reading();
                                    is_interrupted_ = true;
                                    finish();
                                    answer();
                                })
                         .value_or(io::FdWatch());
        const auto lines = runtime_.watch(socket_, [this] { receive(socket_), work(); });
        if (!lines) return cli::fail_with(lines.error());
        work();
        if (!code()) runtime_.run();
        return code().value_or(cli::exit_code(cli::Exit::failed));
    }

private:
    // Events count as done only once they are printed.
    void work() {
        if (!code()) take_all();
        code() ? runtime_.stop() : answer();
    }

    // If it fails, so does the next read.
    void answer() { (void)io::write_fully(socket_, std::exchange(frames_, {})); }
    void finish() override { append_client_frame(frames_, ""); }
    [[nodiscard]] bool is_interrupted() const override { return is_interrupted_; }

    void on_event(boost::json::object& event, std::string_view payload) override {
        const std::string receipt = std::to_string(number_in(event, "receipt"));
        if (!parsed().has("--exec")) {
            event.erase("receipt");
            show(event, payload);
            return append_client_frame(frames_, receipt);
        }
        const std::string subject =
            text_in(event, "topic") + ": attempt " + std::to_string(number_in(event, "attempt"));
        jobs_.run({payload.begin(), payload.end()}, environment_of(event), base::Duration::max(),
                  [this, receipt, subject](const Answer& given) {
                      const std::string output(base::as_text(given.payload));
                      const bool is_done = given.verdict == Answer::Disposition::done;
                      is_done ? write(output)
                              : cli::complain(subject + " has failed: " + base::printable(output, wire::kGroupTextMax));
                      if (code()) return runtime_.stop();
                      append_client_frame(frames_, is_done ? receipt : receipt + ' ' + output);
                      answer();
                  });
    }

    int socket_;
    io::Runtime runtime_;
    ExecJobs jobs_;
    std::string frames_;
    bool is_interrupted_ = false;
};

}  // namespace

base::Status add_group(boost::json::object& request, const cli::Parsed& parsed) {
    for (const std::string flag : {"--exec", "--ack-wait", "--attempts"})
        if (parsed.has(flag) && !parsed.has("--group")) return base::invalid(flag + ": needs --group");
    if (parsed.has("--jobs") && !parsed.has("--exec")) return base::invalid("--jobs: needs --exec");
    if (!parsed.has("--group")) return {};
    if (parsed.has("--cursor")) return base::invalid("--cursor: a group needs none, because its keeper remembers");
    const auto name = wire::parse_name("--group", parsed.text("--group"));
    const auto jobs = base::parse_number("--jobs", parsed.text("--jobs", "1"), 1, 256);
    const auto attempts =
        base::parse_number("--attempts", parsed.text("--attempts", "5"), 1, services::topics::kAttemptsMax);
    const auto ack_wait = ack_wait_of(parsed);
    if (!name || !jobs) return tl::unexpected(name ? jobs.error() : name.error());
    if (!attempts || !ack_wait) return tl::unexpected(attempts ? ack_wait.error() : attempts.error());
    request["group"] = parsed.text("--group");
    request["concurrency"] = parsed.has("--exec") ? *jobs : kPrintedAtOnce;
    request["attempts"] = *attempts;
    request["ack_wait_ms"] = base::in_ms(*ack_wait);
    return {};
}

int run_consumer(const cli::Parsed& parsed, int socket, std::string received) {
    io::ignore_write_signals();
    return Consuming(parsed, socket, std::move(received)).run();
}

}  // namespace grapevine::apps
