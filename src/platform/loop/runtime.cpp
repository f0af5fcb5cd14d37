#include "platform/loop/runtime.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include <boost/asio/error.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "base/units.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/clock.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/loop/page_memory.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/reactor.hpp"
#include "platform/loop/timer_table.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {

namespace {

namespace asio = boost::asio;
using WatchId = std::uint64_t;

struct Watch {
    Watch(Descriptor&& from, telemetry::Ledger& ledger)
        : descriptor(std::move(from)),
          held(HeldFd::if_unknown(static_cast<int>(descriptor.native_handle()))),
          ledger_entry(ledger, telemetry::Kind::watch) {}
    Descriptor descriptor;
    HeldFd held;  // Registers the descriptor if its owner has not.
    telemetry::LedgerEntry ledger_entry;
    Runtime::Work readable;
    Runtime::Work writable, failed;
    bool reading = true;
    bool read_armed = false, error_armed = false;
};

}  // namespace

class Runtime::Impl {
public:
    Impl();
    ~Impl();

    void run();
    void stop() { context_.stop(); }
    void post(Work work);
    TaskId defer(Work work);
    TaskId when_quiet(Work work);
    TaskId at(base::TimePoint when, base::Duration slack, Work work, telemetry::Kind kind);
    void cancel(TaskId task);
    base::Result<WatchId> watch(int fd, Work readable);
    void when_writable(WatchId id, Work work);
    void when_failed(WatchId id, Work work);
    void set_reading(WatchId id, bool reading);
    void unwatch(WatchId id);
    void on_signal(std::initializer_list<Signal> signals, std::function<void(Signal)> handler);
    base::TimePoint now() const { return in_turn_ ? now_ : read_clock(); }

    LibraryFds library_fds_;  // Counts Asio's descriptors in the ledger. Destroyed after `context_` closes them.
    telemetry::Ledger ledger_;
    asio::io_context context_{1};
    Log log_ = Log::from_environment();
    LoopLag lag_{thread_processor_time};
    std::uint64_t turns_ = 0;
    PageMemory scratch_;
    base::Result<int> descriptor_ = base::fail("not looked for yet");

private:
    using Tasks = std::vector<std::pair<std::uint64_t, Work>>;

    template <typename Callback>
    void turn(Callback&& callback);
    template <typename Callback>
    void run_at_once(Callback&& callback);
    void step();
    void run_deferred();
    void arm();
    void on_timer();
    void run_timers();
    void arm_read(WatchId id, Watch& watch);
    void on_readable(WatchId id);
    void arm_error(WatchId id, Watch& watch);
    void look_for_hang_ups_later();
    void run_once(WatchId id, Work Watch::* slot);
    Watch* find(WatchId id);

    asio::executor_work_guard<Executor> guard_{context_.get_executor()};
    bool in_turn_ = false, looks_for_hang_ups_ = false;
    base::TimePoint now_{};
    std::uint64_t last_id_ = 0;
    Tasks deferred_;
    Tasks running_;  // The batch being run. Cancelled tasks stay in it as empty entries.
    Tasks quiet_;
    base::TimePoint quiet_since_{};  // When quiet_ was empty last.
    TimerTable timers_;
    std::map<WatchId, Watch> watches_;
    KernelTimer timer_{context_, [this] { on_timer(); }};
    std::optional<base::TimePoint> armed_;
    std::optional<SignalSource> signals_;
    SignalEcho echo_;
};

Runtime::Impl::Impl() {
    library_fds_.adopt();
}

Runtime::Impl::~Impl() {
    for (auto& [id, watch] : watches_)
        watch.descriptor.release();
}

void Runtime::Impl::run() {
    lag_.start(read_clock());
    arm();
    while (!context_.stopped())
        step();
    context_.restart();
}

void Runtime::Impl::step() {
    if (!deferred_.empty()) turn([] {});
    if (quiet_.empty()) {
        context_.run_one();
    } else if (now_ - quiet_since_ >= kQuietMax || context_.poll_one() == 0) {
        deferred_.insert(deferred_.end(), std::make_move_iterator(quiet_.begin()),
                         std::make_move_iterator(quiet_.end()));
        quiet_.clear();
        run_at_once([] {});
    }
}

// Every callback passes through here.
template <typename Callback>
void Runtime::Impl::turn(Callback&& callback) {
    ++turns_;
    run_at_once(std::forward<Callback>(callback));
}

// Runs the callback and its deferred work with one value of now().
template <typename Callback>
void Runtime::Impl::run_at_once(Callback&& callback) {
    now_ = read_clock();
    if (signals_) end_guard_turn_begins();  // Only the loop that handles signals feeds the watchdog.
    if (lag_.begin_turn(now_, armed_)) log_.write(LogLevel::warn, "io.loop", "%s", lag_.describe_pause().c_str());
    in_turn_ = true;
    callback();
    run_deferred();
    in_turn_ = false;
    arm();
    lag_.end_turn(read_clock());
    if (signals_) end_guard_turn_ends();
}

// Work deferred by deferred work runs in the same turn, for up to kRounds rounds.
void Runtime::Impl::run_deferred() {
    constexpr int kRounds = 4;
    for (int round = 0; round < kRounds && !deferred_.empty(); ++round) {
        running_.swap(deferred_);
        for (std::size_t i = 0; i < running_.size(); ++i) {
            const Work work = std::exchange(running_[i].second, nullptr);
            if (work) work();
        }
        running_.clear();
    }
    if (!deferred_.empty()) asio::post(context_, [this] { turn([] {}); });
}

void Runtime::Impl::post(Work work) {
    asio::post(context_, [this, work = std::move(work)] { turn(work); });
}

TaskId Runtime::Impl::defer(Work work) {
    deferred_.emplace_back(++last_id_, std::move(work));
    return TaskId{last_id_};
}

TaskId Runtime::Impl::when_quiet(Work work) {
    if (quiet_.empty()) quiet_since_ = now();
    quiet_.emplace_back(++last_id_, std::move(work));
    return TaskId{last_id_};
}

TaskId Runtime::Impl::at(base::TimePoint when, base::Duration slack, Work work, telemetry::Kind kind) {
    ledger_.set_now(now());
    timers_.add(++last_id_, when, slack, std::move(work), {ledger_, kind});
    if (!in_turn_) arm();
    return TaskId{last_id_};
}

void Runtime::Impl::cancel(TaskId task) {
    if (timers_.cancel(task.value)) return;
    for (Tasks* tasks : {&deferred_, &running_, &quiet_}) {
        for (auto& [id, work] : *tasks)
            if (id == task.value) work = nullptr;
    }
}

void Runtime::Impl::arm() {
    const auto wanted = timers_.next();
    if (!wanted) return;  // Leave the kernel timer armed: one idle wake-up is cheaper than disarming it each time.
    if (armed_ && *wanted >= *armed_ && *wanted <= *armed_ + kRearmSlack) return;
    armed_ = wanted;
    timer_.set(*wanted);
}

void Runtime::Impl::on_timer() {
    turn([this] {
        armed_.reset();
        run_timers();
    });
}

// Runs what was due when the turn began.
void Runtime::Impl::run_timers() {
    const std::uint64_t newest = last_id_;
    while (const auto work = timers_.take_due(now_, newest))
        (*work)();
}

Watch* Runtime::Impl::find(WatchId id) {
    const auto it = watches_.find(id);
    return it == watches_.end() ? nullptr : &it->second;
}

base::Result<WatchId> Runtime::Impl::watch(int fd, Work readable) {
    Descriptor descriptor(context_.get_executor());
    if (const int error = attach(descriptor, fd); error != 0)
        return tl::unexpected(system_error("descriptor " + std::to_string(fd), "cannot be watched", error));
    const WatchId id{++last_id_};
    ledger_.set_now(now());
    Watch& watch = watches_.try_emplace(id, std::move(descriptor), ledger_).first->second;
    watch.readable = std::move(readable);
    arm_read(id, watch);
    return id;
}

void Runtime::Impl::arm_read(WatchId id, Watch& watch) {
    watch.read_armed = true;
    watch.descriptor.async_wait(Descriptor::wait_read, [this, id](const boost::system::error_code& error) {
        if (error != asio::error::operation_aborted) on_readable(id);
    });
}

// The callback is moved out of the table while it runs, because it may unwatch itself.
void Runtime::Impl::on_readable(WatchId id) {
    Watch* watch = find(id);
    if (watch == nullptr) return;
    watch->read_armed = false;
    if (!watch->reading) return;
    Work work = std::exchange(watch->readable, nullptr);
    turn(work);
    watch = find(id);
    if (watch == nullptr) return;
    watch->readable = std::move(work);
    if (watch->reading && !watch->read_armed) arm_read(id, *watch);
}

void Runtime::Impl::run_once(WatchId id, Work Watch::* slot) {
    Watch* watch = find(id);
    if (const Work due = watch != nullptr ? std::exchange(watch->*slot, nullptr) : nullptr) turn(due);
}

void Runtime::Impl::when_writable(WatchId id, Work work) {
    Watch* watch = find(id);
    if (watch == nullptr || std::exchange(watch->writable, std::move(work))) return;
    watch->descriptor.async_wait(Descriptor::wait_write, [this, id](const boost::system::error_code& error) {
        if (error != asio::error::operation_aborted) run_once(id, &Watch::writable);
    });
    if (!kFailedConnectIsWritable) arm_error(id, *watch);
}

void Runtime::Impl::when_failed(WatchId id, Work work) {
    Watch* watch = find(id);
    if (watch == nullptr) return;
    watch->failed = std::move(work);
    kReportsHangUps ? arm_error(id, *watch) : look_for_hang_ups_later();
}

void Runtime::Impl::look_for_hang_ups_later() {
    constexpr base::Duration kEvery = std::chrono::milliseconds(500);
    if (std::exchange(looks_for_hang_ups_, true)) return;
    const auto look = [this] {
        looks_for_hang_ups_ = false;
        for (auto& [id, watch] : watches_)
            if (watch.failed && has_hung_up(watch.descriptor))
                asio::post(context_, [this, of = id] { run_once(of, &Watch::failed); });
            else if (watch.failed)
                look_for_hang_ups_later();
    };
    at(now() + kEvery, kEvery, look, telemetry::Kind::timer);
}

void Runtime::Impl::arm_error(WatchId id, Watch& watch) {
    if (std::exchange(watch.error_armed, true)) return;
    watch.descriptor.async_wait(Descriptor::wait_error, [this, id](const boost::system::error_code& error) {
        Watch* still = error == asio::error::operation_aborted ? nullptr : find(id);
        if (still == nullptr) return;
        still->error_armed = false;
        run_once(id, &Watch::failed);
        if (!kFailedConnectIsWritable) run_once(id, &Watch::writable);
    });
}

void Runtime::Impl::set_reading(WatchId id, bool reading) {
    Watch* watch = find(id);
    if (watch == nullptr) return;
    watch->reading = reading;
    // If the watch's callback is running, `readable` is empty, and on_readable() re-arms the watch afterwards.
    if (reading && !watch->read_armed && watch->readable) arm_read(id, *watch);
}

void Runtime::Impl::unwatch(WatchId id) {
    const auto it = watches_.find(id);
    if (it == watches_.end()) return;
    it->second.descriptor.release();  // Cancels what waits; the descriptor stays open.
    watches_.erase(it);
}

void Runtime::Impl::on_signal(std::initializer_list<Signal> signals, std::function<void(Signal)> handler) {
    signals_.emplace(context_, signals, [this, handler = std::move(handler)](Signal signal) {
        turn([&] {
            if (!echo_.is_echo(signal, now_)) handler(signal);
        });
    });
}

namespace {

// Asio wakes only a thread inside its own loop. A thread that polls descriptor() needs this socket.
void wake_up(int socket) {
    if (socket >= 0) send_some(socket, base::as_bytes("!"));
}

}  // namespace

base::Result<int> Runtime::descriptor() {
    if (!wake_.first.valid()) {
        auto ends = socket_pair();
        if (!ends) return tl::unexpected(ends.error());
        const auto watched = impl_->watch(ends->first.get(), [fd = ends->first.get()] {
            std::array<std::uint8_t, 4096> bytes;
            receive_some(fd, bytes);
        });
        if (!watched) return tl::unexpected(watched.error());
        wake_ = std::move(*ends);
        wake_fd_.store(wake_.second.get());
        wake_up(wake_.second.get());  // Work may have been posted already.
    }
    if (!impl_->descriptor_) impl_->descriptor_ = reactor_descriptor(wake_.first.get());
    return impl_->descriptor_;
}

bool Runtime::run_ready() {
    constexpr int kRounds = 16;
    owner_.begin_run();
    bool quiet = true;
    bool more = true;
    for (int round = 0; round < kRounds && quiet && more; ++round) {
        const std::uint64_t before = turns();
        quiet = false;
        const TaskId end = when_quiet([this, &quiet] {
            quiet = true;
            stop();
        });
        impl_->run();
        cancel(end);
        more = turns() != before;
    }
    if (more) wake_up(wake_fd_.load());
    owner_.end_run(LoopOwner::After::kept);
    return quiet;
}

void Runtime::note_exception(std::string_view callback, std::string_view what) {
    constexpr std::uint64_t kToldAll = 10;  // Exceptions that are all logged; later only the 16th, 32nd, 64th, ...
    ++exceptions_;
    if (exceptions_ <= kToldAll || std::has_single_bit(exceptions_)) {
        log().write(LogLevel::error, "app.exception", "%.*s let an exception escape: %.*s (%llu so far)",
                    static_cast<int>(callback.size()), callback.data(), static_cast<int>(what.size()), what.data(),
                    static_cast<unsigned long long>(exceptions_));
    }
}

Runtime::Runtime() : impl_(std::make_unique<Impl>()) {}
Runtime::~Runtime() = default;

void Runtime::run() {
    owner_.begin_run();
    impl_->run();
    end_guard_loop_ends();
    owner_.end_run(LoopOwner::After::free);
}
void Runtime::stop() {
    impl_->stop();
}
void Runtime::post(Work work) {
    impl_->post(std::move(work));
    wake_up(wake_fd_.load());
}
TaskId Runtime::defer(Work work) {
    return impl_->defer(std::move(work));
}
TaskId Runtime::when_quiet(Work work) {
    return impl_->when_quiet(std::move(work));
}
TaskId Runtime::at(base::TimePoint when, base::Duration slack, Work work, telemetry::Kind kind) {
    return impl_->at(when, slack, std::move(work), kind);
}
void Runtime::cancel(TaskId task) {
    impl_->cancel(task);
}
base::Result<FdWatch> Runtime::watch(int fd, Work readable) {
    const auto id = impl_->watch(fd, std::move(readable));
    if (!id) return tl::unexpected(id.error());
    return FdWatch(*this, *id);
}
void Runtime::on_signal(std::initializer_list<Signal> signals, std::function<void(Signal)> handler) {
    impl_->on_signal(signals, std::move(handler));
}
base::TimePoint Runtime::now() const {
    return impl_->now();
}
std::uint64_t Runtime::turns() const {
    return impl_->turns_;
}
const LoopLag& Runtime::lag() const {
    return impl_->lag_;
}
Log& Runtime::log() {
    return impl_->log_;
}
const telemetry::Ledger& Runtime::ledger() const {
    return impl_->ledger_;
}
boost::asio::io_context& Runtime::context() {
    return impl_->context_;
}

FdWatch& FdWatch::operator=(FdWatch&& other) noexcept {
    reset();
    runtime_ = std::exchange(other.runtime_, nullptr);
    id_ = other.id_;
    return *this;
}
void FdWatch::reset() {
    if (*this) std::exchange(runtime_, nullptr)->impl_->unwatch(id_);
}
void FdWatch::when_writable(Runtime::Work writable) const {
    if (*this) runtime_->impl_->when_writable(id_, std::move(writable));
}
void FdWatch::when_failed(Runtime::Work failed) const {
    if (*this) runtime_->impl_->when_failed(id_, std::move(failed));
}
void FdWatch::pause_reading() const {
    if (*this) runtime_->impl_->set_reading(id_, false);
}
void FdWatch::resume_reading() const {
    if (*this) runtime_->impl_->set_reading(id_, true);
}

base::WallTime Runtime::wall_now() const {
    return base::WallTime{static_cast<std::uint64_t>(base::in_ms(read_wall_clock() + wall_skew_))};
}

std::span<std::uint8_t> Runtime::scratch(std::size_t bytes) {
    if (impl_->scratch_.size() < bytes) impl_->scratch_ = PageMemory(bytes);
    return impl_->scratch_.all();
}

}  // namespace grapevine::io
