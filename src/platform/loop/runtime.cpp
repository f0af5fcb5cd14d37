#include "platform/loop/runtime.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <ctime>
#include <iterator>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <boost/asio/error.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>

#include "base/units.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/clock.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/loop/loop_descriptor.hpp"
#include "platform/loop/page_memory.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/timer_table.hpp"

namespace grapevine::io {

namespace {

namespace asio = boost::asio;
using Executor = asio::io_context::executor_type;
using Descriptor = asio::posix::basic_stream_descriptor<Executor>;
using WatchId = std::uint64_t;
using SignalSet = asio::basic_signal_set<Executor>;

struct Watch {
    Watch(Descriptor&& from, telemetry::Ledger& ledger)
        : descriptor(std::move(from)),
          held(HeldFd::if_unknown(descriptor.native_handle())),
          ledger_entry(ledger, telemetry::Kind::watch) {}
    Descriptor descriptor;
    HeldFd held;  // Registers the descriptor if its owner has not.
    telemetry::LedgerEntry ledger_entry;
    Runtime::Work readable;
    Runtime::Work writable, failed;
    bool reading = true;
    bool read_armed = false;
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
    void wait_once(WatchId id, Descriptor::wait_type event, Work Watch::* slot, Work work);
    void set_reading(WatchId id, bool reading);
    void unwatch(WatchId id);
    void on_signal(std::initializer_list<Signal> signals, std::function<void(Signal)> handler);
    base::TimePoint now() const { return in_turn_ ? now_ : read_clock(); }

    LibraryFds library_fds_;  // Counts Asio's descriptors in the ledger. Destroyed after `context_` closes them.
    std::optional<LibraryFds> signal_fds_;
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
    void set_kernel_timer(std::optional<base::TimePoint> when);
    void wait_timer();
    void run_timers();
    void arm_read(WatchId id, Watch& watch);
    void on_readable(WatchId id);
    void wait_signal();
    Watch* find(WatchId id);

    asio::executor_work_guard<Executor> guard_{context_.get_executor()};
    bool in_turn_ = false;
    base::TimePoint now_{};
    std::uint64_t last_id_ = 0;
    Tasks deferred_;
    Tasks running_;  // The batch being run. Cancelled tasks stay in it as empty entries.
    Tasks quiet_;
    base::TimePoint quiet_since_{};  // When quiet_ was empty last.
    TimerTable timers_;
    std::map<WatchId, Watch> watches_;
    Fd timer_fd_;
    std::optional<Descriptor> timer_;
    std::optional<base::TimePoint> armed_;
    std::optional<SignalSet> signals_;
    std::function<void(Signal)> signal_handler_;
    SignalEcho echo_;
};

Runtime::Impl::Impl() : timer_fd_(::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)) {
    if (!timer_fd_.valid()) throw std::system_error(errno, std::generic_category(), "the timer of a loop");
    timer_.emplace(context_.get_executor(), timer_fd_.get());
    library_fds_.adopt();
    wait_timer();
}

Runtime::Impl::~Impl() {
    timer_->release();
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
    if (!armed_ || *wanted < *armed_ || *wanted > *armed_ + kRearmSlack) set_kernel_timer(wanted);
}

void Runtime::Impl::set_kernel_timer(std::optional<base::TimePoint> when) {
    armed_ = when;
    // A zero value would switch the timer off; a time in the past fires at once.
    const auto since = when ? std::max(when->time_since_epoch(), base::Duration(1)) : base::Duration(0);
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(since);
    itimerspec spec{};
    spec.it_value.tv_sec = seconds.count();
    spec.it_value.tv_nsec = (since - seconds).count();
    ::timerfd_settime(timer_fd_.get(), TFD_TIMER_ABSTIME, &spec, nullptr);
}

void Runtime::Impl::wait_timer() {
    timer_->async_wait(Descriptor::wait_read, [this](const boost::system::error_code& error) {
        if (error) return;
        std::uint64_t expirations = 0;
        static_cast<void>(::read(timer_fd_.get(), &expirations, sizeof expirations) > 0);
        turn([this] {
            armed_.reset();
            run_timers();
        });
        wait_timer();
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
    boost::system::error_code error;
    descriptor.assign(fd, error);
    if (error)
        return tl::unexpected(system_error("descriptor " + std::to_string(fd), "cannot be watched", error.value()));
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

void Runtime::Impl::wait_once(WatchId id, Descriptor::wait_type event, Work Watch::* slot, Work work) {
    Watch* watch = find(id);
    if (watch == nullptr || std::exchange(watch->*slot, std::move(work))) return;
    watch->descriptor.async_wait(event, [this, id, slot](const boost::system::error_code& error) {
        Watch* still = error == asio::error::operation_aborted ? nullptr : find(id);
        if (const Work due = still != nullptr ? std::exchange(still->*slot, nullptr) : nullptr) turn(due);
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
    signal_fds_.emplace();
    signals_.emplace(context_.get_executor());
    for (const Signal wanted : signals) {
        const int signal = number_of(wanted);
        if (!stays_ignored(signal)) {
            signals_->add(signal);
            guard_end(signal);
        }
    }
    signal_fds_->adopt();
    signal_handler_ = std::move(handler);
    wait_signal();
}

void Runtime::Impl::wait_signal() {
    signals_->async_wait([this](const boost::system::error_code& error, int signal) {
        if (error) return;
        wait_signal();
        turn([this, signal] {
            if (!echo_.is_echo(signal, now_)) signal_handler_(signal_of(signal));
        });
    });
}

namespace {

// Asio wakes only a thread inside its own loop. A thread that polls descriptor() needs this eventfd.
void wake_up(int event) {
    const std::uint64_t one = 1;
    if (event >= 0) static_cast<void>(::write(event, &one, sizeof one) > 0);
}

}  // namespace

base::Result<int> Runtime::descriptor() {
    if (!wake_.valid()) {
        Fd event(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
        if (!event.valid()) return tl::unexpected(system_error("event", "cannot be made", errno));
        const auto watched = impl_->watch(event.get(), [fd = event.get()] {
            std::uint64_t count = 0;
            static_cast<void>(::read(fd, &count, sizeof count) > 0);
        });
        if (!watched) return tl::unexpected(watched.error());
        wake_ = std::move(event);
        wake_fd_.store(wake_.get());
        wake_up(wake_.get());  // Work may have been posted already.
    }
    if (!impl_->descriptor_) impl_->descriptor_ = epoll_descriptor_of(wake_.get());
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
    if (*this) runtime_->impl_->wait_once(id_, Descriptor::wait_write, &Watch::writable, std::move(writable));
}
void FdWatch::when_failed(Runtime::Work failed) const {
    if (*this) runtime_->impl_->wait_once(id_, Descriptor::wait_error, &Watch::failed, std::move(failed));
}
void FdWatch::pause_reading() const {
    if (*this) runtime_->impl_->set_reading(id_, false);
}
void FdWatch::resume_reading() const {
    if (*this) runtime_->impl_->set_reading(id_, true);
}

base::WallTime Runtime::wall_now() const {
    timespec time{};
    ::clock_gettime(CLOCK_REALTIME, &time);
    const base::Duration since = std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
    return base::WallTime{static_cast<std::uint64_t>(base::in_ms(since + wall_skew_))};
}

std::span<std::uint8_t> Runtime::scratch(std::size_t bytes) {
    if (impl_->scratch_.size() < bytes) impl_->scratch_ = PageMemory(bytes);
    return impl_->scratch_.all();
}

}  // namespace grapevine::io
