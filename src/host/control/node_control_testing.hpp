#pragma once

// A node with its control socket, and a client that asks it.

#include <memory>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "host/control/control.hpp"
#include "host/control/node_control.hpp"
#include "host/telemetry/load_runner_testing.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"

namespace grapevine::host {

class ControlledNode : public testing::Test, public HostListener {
protected:
    ControlledNode() {
        HostConfig config;
        config.stack.mesh.emplace();
        config.stack.mesh->mesh = "m";
        config.stack.mesh->type = "t";
        config.bind = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
        config.telemetry = &telemetry_;
        host_ = *Host::start(runtime_, config, base::SecretKey::generate(), *this);
        telemetry_.start_export({}, [] { return std::vector<telemetry::Metric>(); });
        NodeRecord record;
        record.data_dir = temp_.path().string();
        control_ = std::make_unique<NodeControl>(*host_, record, loads_, [] {});
        EXPECT_TRUE(control_->listen());
    }

    void on_event(stack::Event& event) override {
        if (control_) control_->on_event(event);
    }

    ControlClient client() { return *ControlClient::connect(temp_.path(), std::chrono::seconds(1)); }
    // Empty if none comes within the time.
    std::string next_line(ControlClient& client, base::Duration limit = std::chrono::seconds(20)) {
        base::Result<std::optional<std::string>> line = std::optional<std::string>();
        EXPECT_TRUE(io::run_until(
            runtime_,
            [&] {
                line = client.try_line();
                return !line || line->has_value();
            },
            limit));
        return line && *line ? **line : std::string();
    }
    boost::json::object next(ControlClient& client) {
        return base::parse_json_object("answer", next_line(client)).value_or(boost::json::object());
    }
    boost::json::object ask(ControlClient& client, std::string_view request) {
        EXPECT_TRUE(client.send(request, std::chrono::seconds(1)));
        return next(client);
    }

    io::TempDir temp_;
    io::Runtime runtime_;
    NodeTelemetry telemetry_{runtime_, {}, {}};
    std::unique_ptr<Host> host_;
    IdleLoadRunner loads_;
    std::unique_ptr<NodeControl> control_;
};

}  // namespace grapevine::host
