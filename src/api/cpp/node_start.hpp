#pragma once

// The steps of starting a node, and their trace. The root span mesh.node.ready has one child per step, without gaps. It
// begins at the start time that the program gives, or else with the first step, and ends when the node has announced
// itself.

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include <grapevine/node.hpp>

#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "host/files/data_dir.hpp"
#include "host/host.hpp"
#include "host/stack/state/saved_state.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "telemetry/steps.hpp"

namespace grapevine {

// Builds the host's configuration, except for admission. Errors name the option and the rule that it breaks.
base::Result<host::HostConfig> host_config(const NodeOptions& options, std::uint64_t started_unix_ms);

class NodeStart {
public:
    using Instant = std::chrono::steady_clock::time_point;
    // Timings of the program's steps before NodeStart.
    struct Before {
        Instant began;
        Instant settings_loaded;
    };
    // Prints the ready line, while the root span is still open. Returns false on failure.
    using Announce = std::function<bool(const Node&)>;

    // `options` must outlive this object.
    NodeStart(Loop& loop, const NodeOptions& options, const std::optional<Before>& before);
    ~NodeStart();
    NodeStart(const NodeStart&) = delete;
    NodeStart& operator=(const NodeStart&) = delete;
    // Sets the key of a node without a data directory, instead of generating one.
    void set_key(const base::SecretKey& key) { key_ = key; }
    // Call once. Fails with `busy` if another process holds the data directory.
    Result<std::unique_ptr<Node>> run(const Announce& announce);
    // Returns the host of a started node.
    static host::Host& host_of(Node& node);

private:
    base::Status open_identity();
    base::Status create();
    base::Status publish();
    Result<std::unique_ptr<Node>> finish(const Announce& announce);
    [[nodiscard]] std::uint64_t unix_ns(Instant instant) const;
    base::Status fail_step(telemetry::OpenSpan step, base::Error error);
    base::Status load_state(host::HostConfig& config);
    [[nodiscard]] stack::AdmissionSettings admission_settings() const;
    [[nodiscard]] telemetry::Resource resource() const;
    void describe_root();
    void warn_if_open();

    Loop& loop_;
    const NodeOptions& options_;
    std::unique_ptr<host::NodeTelemetry> telemetry_;
    telemetry::Recorder& recorder_;
    telemetry::OpenSpan root_;
    telemetry::Steps steps_;
    std::optional<host::DataDir> data_dir_;
    std::optional<base::SecretKey> key_;
    stack::NetworkState former_;  // Saved by the previous incarnation.
    std::unique_ptr<Endpoint::Impl> impl_;
};

}  // namespace grapevine
