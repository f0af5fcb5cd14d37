#pragma once

// The types of event streams: settings, disk operations, and reports to the application.

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "services/topics/health_codes.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services::topics {

struct Config {
    bool has_disk = false;            // If false, the logs are in memory and no DiskOp is emitted.
    std::vector<std::string> keep{};  // Patterns; at most wire::kPatternsMax.
    // Limits on all logs of one tenant on this node. Above either, the oldest segment expires. Kafka also keeps a week.
    std::uint64_t retention_bytes = 64U << 20U;
    base::Duration retention_age = std::chrono::days(7);
    // Byte quota per tenant. Above it, new events are refused instead of expiring old ones.
    std::map<std::string, std::uint64_t, std::less<>> quotas{};
    // Patterns of the topics whose last events are retained after they expire; at most wire::kPatternsMax.
    std::vector<std::string> keep_last{};
};

// Operations are carried out in the order of their numbers. Paths are relative to the folder of the logs. A name
// without a '/' means a file next to that folder, which survives if the folder is lost.
struct DiskOp {
    enum class Kind : std::uint8_t {
        list,    // Lists all files. An unreadable folder is one entry with a trailing '/'.
        read,    // `size` bytes from `at`, or fewer at the end of the file.
        write,   // `data` at `at`. At 0 it makes the file anew, and its folders. Errors: not_found, also if
                 // the file is shorter than `at`.
        rename,  // Syncs the file if it can, and renames it to `to`; makes the folders.
        remove,  // The file, and folders that are empty then.
    };
    Kind kind = Kind::list;
    std::string path{}, to{};
    std::uint64_t at = 0, size = 0;
    base::Bytes data{};
    bool is_synced = true;  // Whether a write is synced to disk.
    std::uint64_t number = 0;
};
struct DiskResult {
    std::uint64_t number = 0;
    std::optional<base::Error> error{};  // `exhausted` means that a retry may succeed.
    base::Bytes data{};
    std::map<std::string, std::uint64_t> files{};  // With their sizes.
};

// Submits an operation, and returns its number.
using SubmitOp = std::function<std::uint64_t(DiskOp)>;

struct SubscriptionId {
    std::uint64_t value = 0;
    friend auto operator<=>(const SubscriptionId&, const SubscriptionId&) = default;
};

// The subscription was empty and now has items.
struct Readable {
    SubscriptionId subscription;
};
// These events are as durable as their publisher requested, or failed with the given error.
struct Acknowledged {
    std::vector<std::uint64_t> tokens;
    std::optional<base::Error> error{};
};
// Publishing was refused as `busy`, and may be tried again.
struct PublishRoom {};
// For the node's log.
struct Warning {
    std::string text;
};
// A health issue. An empty text clears it.
struct LogTrouble {
    std::string subject, text;
    telemetry::HealthCode code = kEventLog;
};
// Events were lost on this node. The engine reports a Warning, and a LogTrouble that lasts a few minutes.
struct Incident {
    std::string subject, text;
};
using Report = std::variant<DiskOp, Readable, Acknowledged, PublishRoom, Warning, LogTrouble>;

struct Counters {
    GRAPEVINE_COUNTERS(published, refused, received, kept, gaps,              // All but `gaps` count events.
                       duplicates, dropped_uncopied,                          // Events.
                       bytes_sent, bytes_received,                            // Of batches.
                       forged, stalls, readers_refused, wakes,                // Of other nodes.
                       group_acknowledged, group_failed, group_dead_letters,  // Events of the groups served here.
                       syncs, disk_errors, damaged, segments_expired);        // Of the logs here.
};

}  // namespace grapevine::services::topics
