#pragma once

// A value that the admission services persist across restarts (node::AdmissionConfig::kept). It is stored in the data
// directory, in a file of the same name. A failed write is reported, and retried a minute later.

#include <array>
#include <functional>
#include <optional>
#include <string_view>

#include "kernel/node/node_types.hpp"
#include "services/admission/admission_events.hpp"

namespace grapevine::services {

inline constexpr std::string_view kCertificateStore = "issuer";
inline constexpr std::string_view kInvitationsStore = "invitations";
inline constexpr std::string_view kRosterStore = "members";
inline constexpr std::string_view kRecordsStore = "records";
inline constexpr std::string_view kClockStore = "clock";
inline constexpr std::string_view kRestoredStore = "restored";  // The node catches up, unless it holds kCaughtUpMark.
inline constexpr std::array kStores{kCertificateStore, kInvitationsStore, kRosterStore,
                                    kRecordsStore,     kClockStore,       kRestoredStore};
inline constexpr std::string_view kCatchingUpMark = "catching up\n", kCaughtUpMark = "caught up\n";

using ReportAdmission = std::function<void(AdmissionReport)>;

class StoredValue {
public:
    static constexpr base::Duration kDamageShown = std::chrono::minutes(10);  // Time for somebody to see the report.

    // `config` and `report` must outlive this object.
    StoredValue(std::string_view name, const node::AdmissionConfig& config, const ReportAdmission& report)
        : name_(name), config_(config), report_(report) {}

    // Loads the value saved by the previous run. Returns nothing if it is missing or corrupt, and reports corruption.
    // The report lasts for kDamageShown, and then a save is due.
    template <typename T>
    std::optional<T> load(base::Result<T> (*decode)(base::ByteView), base::TimePoint now) {
        const auto found = config_.kept.find(name_);
        if (found == config_.kept.end()) return std::nullopt;
        auto value = decode(found->second);
        if (value) return std::move(*value);
        tell("file '" + std::string(name_) + "' is damaged, and ignored: " + value.error().message);
        shown_until_ = now + kDamageShown;
        save_by(*shown_until_);
        return std::nullopt;
    }

    base::Status save(base::ByteView value, base::TimePoint now) {
        if (shown_until_ && *shown_until_ <= now) shown_until_.reset();
        const base::Status saved = try_save(value);
        if (!saved) due_ = now + std::chrono::minutes(1);
        if (!saved) tell(saved.error().message);
        return saved;
    }
    // Like save(), but does not report or retry a failure. For changes that the caller abandons if saving fails.
    base::Status try_save(base::ByteView value) {
        const base::Status saved = config_.keep ? config_.keep(name_, value) : base::Status{};
        if (saved) due_ = shown_until_;
        if (saved && has_failed_ && !shown_until_) tell("");
        return saved;
    }
    // Schedules a save for `time` at the latest. The owner must call save() once is_due() is true.
    void save_by(base::TimePoint time) { due_ = base::earliest(due_, time); }
    [[nodiscard]] bool is_due(base::TimePoint now) const { return due_ && *due_ <= now; }
    [[nodiscard]] std::optional<base::TimePoint> due() const { return due_; }

private:
    void tell(std::string problem) {
        has_failed_ = !problem.empty();
        report_(AdmissionNews{AdmissionEvent::not_kept, {}, std::move(problem), std::string(name_)});
    }

    std::string_view name_;
    const node::AdmissionConfig& config_;
    const ReportAdmission& report_;
    std::optional<base::TimePoint> due_, shown_until_;
    bool has_failed_ = false;
};

}  // namespace grapevine::services
