// What is wrong with a node, as its listener, a client of the control socket, a watcher and its log see it.

#include "host/control/health_view.hpp"

#include <vector>

#include <gtest/gtest.h>

#include "host/control/node_control_testing.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;
using boost::json::object;
using telemetry::HealthNews;

class HealthViewTest : public ControlledNode {
protected:
    void on_health(const HealthNews& news) override {
        heard_.push_back(news.kind);
        if (control_) control_->on_health(news);
    }

    std::vector<HealthNews::Kind> heard_;
};

TEST_F(HealthViewTest, AFirstNodeThatIsAloneIsHealthy) {
    ControlClient asker = client();
    const object answer = ask(asker, R"({"op":"health"})");
    EXPECT_EQ(base::string_member(answer, "state"), "healthy");
    EXPECT_EQ(base::string_member(answer, "text"), "alone, waits for others");
    EXPECT_EQ(base::string_member(answer, "name"), host_->stack().node().own_name());
    EXPECT_TRUE(answer.at("issues").as_array().empty());
}

TEST_F(HealthViewTest, AnIssueIsToldWhenItBeginsAndWhenItEnds) {
    ControlClient watcher = client();
    ask(watcher, R"({"op":"watch"})");
    host_->health().raise(telemetry::kDuplicateKey, "there", "two nodes have one key", host_->now());
    const object began = next(watcher);
    EXPECT_EQ(base::string_member(began, "event"), "issue_began");
    EXPECT_EQ(base::string_member(began, "code"), "duplicate_key");
    EXPECT_EQ(base::string_member(began, "severity"), "critical");

    ControlClient asker = client();
    for (const object& answer :
         {ask(asker, R"({"op":"health"})"), object(ask(asker, R"({"op":"status"})").at("health").as_object())}) {
        EXPECT_EQ(base::string_member(answer, "state"), "critical");
        const auto& issues = answer.at("issues").as_array();
        ASSERT_EQ(issues.size(), 1U);
        EXPECT_EQ(base::string_member(issues[0].as_object(), "text"), "two nodes have one key");
        EXPECT_EQ(base::string_member(issues[0].as_object(), "subject"), "there");
    }

    host_->health().clear(telemetry::kDuplicateKey, "there");
    EXPECT_EQ(base::string_member(next(watcher), "event"), "issue_ended");
    EXPECT_EQ(heard_, (std::vector<HealthNews::Kind>{HealthNews::Kind::began, HealthNews::Kind::ended}));
}

}  // namespace
}  // namespace grapevine::host
