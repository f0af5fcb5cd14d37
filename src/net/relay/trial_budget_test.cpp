#include "net/relay/trial_budget.hpp"

#include <string>

#include <gtest/gtest.h>

namespace grapevine::relay {
namespace {

using namespace std::chrono_literals;

class TrialBudgetTest : public ::testing::Test {
protected:
    static wire::RelayUrl url(const std::string& host, int port = 1) {
        return *wire::RelayUrl::parse("http://" + host + ':' + std::to_string(port) + '/');
    }
    // How many of the host's first `count` ports may be tried.
    std::size_t tried(const std::string& host, int count = 1) {
        std::size_t allowed = 0;
        for (int port = 1; port <= count; ++port)
            allowed += budget_.may_try(url(host, port), now_) ? 1U : 0U;
        return allowed;
    }
    TrialBudget budget_;
    base::TimePoint now_ = base::TimePoint{} + 100s;
};

TEST_F(TrialBudgetTest, OfOneHostAFewUrlsAreTriedAtATime) {
    EXPECT_EQ(tried("victim.example", 100), 8U);
    EXPECT_EQ(tried("victim.example", 100), 8U) << "the same ones";
    EXPECT_FALSE(budget_.may_try(url("victim.example.", 200), now_)) << "the same name";
    EXPECT_EQ(tried("other.example"), 1U);
    now_ += 9min;
    EXPECT_FALSE(budget_.may_try(url("victim.example", 200), now_));
    now_ += 1min;
    EXPECT_TRUE(budget_.may_try(url("victim.example", 200), now_));
    EXPECT_EQ(tried("[2001:db8:1:2::1]", 5) + tried("[2001:db8:1:2::2]", 5), 8U) << "one network";
    EXPECT_EQ(tried("[2001:db8:1:3::1]", 5), 5U);
}

TEST_F(TrialBudgetTest, ManyNamesForOneHostShareABudget) {
    const auto tried_of = [&](const std::string& prefix) {
        std::size_t allowed = 0;
        for (int n = 0; n < 1000; ++n)
            allowed += tried(prefix + std::to_string(n) + ".example");
        return allowed;
    };
    EXPECT_EQ(tried_of("a"), 64U);
    now_ += 10s;
    EXPECT_EQ(tried_of("b"), 10U);
}

TEST_F(TrialBudgetTest, ARelayThatWorksKeepsItsPlace) {
    EXPECT_EQ(tried("relay.example"), 1U);
    budget_.worked(url("relay.example"), now_);
    now_ += 23h;
    EXPECT_EQ(tried("relay.example", 100), 8U);
    EXPECT_EQ(tried("relay.example"), 1U);
    now_ += 5min;
    EXPECT_TRUE(budget_.may_try(url("relay.example"), now_));
}

TEST_F(TrialBudgetTest, WhatIsKnownIsLimited) {
    TrialBudgetConfig config;
    config.urls_max = 3;
    budget_ = TrialBudget(config);
    EXPECT_EQ(tried("a.example", 5), 3U);
    EXPECT_EQ(tried("b.example"), 0U);
}

}  // namespace
}  // namespace grapevine::relay
