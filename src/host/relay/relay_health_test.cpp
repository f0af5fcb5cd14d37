// The issues that relays cause, with real links on loopback.

#include "host/relay/relay_health.hpp"

#include <filesystem>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "host/http/tls_stream_testing.hpp"
#include "host/relay/relay_host.hpp"
#include "host/relay/relay_links.hpp"
#include "platform/files/file_calls.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;
using telemetry::HealthCode;

class RelayHealthTest : public ::testing::Test, public RelayListener {
protected:
    RelayHealthTest() {
        config_.health = &board_;
        config_.ca_file = authority_.file();
        served_.listen = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
    }
    void on_relayed(const RelayedBatch&) override {}
    void on_reached_at(const std::vector<wire::RelayUrl>&) override {}
    void on_peer_gone(const wire::RelayUrl&, const base::EndpointId&) override {}

    void start_relay() {
        host_ = RelayHost::start(runtime_, served_).value();
        served_.listen = host_->bound();
        const std::string scheme = served_.key_file.empty() ? "http://" : "https://";
        url_ = *wire::RelayUrl::parse(scheme + host_->bound().front().text());
    }
    void start_client() {
        links_ = std::make_unique<RelayLinks>(runtime_, key_, ledger_, config_,
                                              RelayTrust{{url_}, RelayTrust::Loopback::allowed}, *this);
        links_->set_candidates({url_});
        ASSERT_TRUE(wait([&] { return links_->home() == url_; }));
    }
    // In place of the relay's files.
    void install(const TestCertificate& issued) {
        served_.certificate_file = (folder_.path() / "served.pem").string();
        served_.key_file = (folder_.path() / "served.key").string();
        io::set_mode(issued.key_file, 0600);
        std::filesystem::rename(issued.certificate_file, served_.certificate_file);
        std::filesystem::rename(issued.key_file, served_.key_file);
    }
    [[nodiscard]] std::string issue(HealthCode code) const {
        const telemetry::HealthIssue* found = board_.find(code, url_.text);
        return found == nullptr ? "" : found->text;
    }
    bool wait(const std::function<bool()>& condition) { return io::run_until(runtime_, condition, 20s); }

    io::Runtime runtime_;
    io::TempDir folder_;
    TestAuthority authority_{folder_.path(), "ca"};
    int news_ = 0;
    telemetry::HealthBoard board_{[this] { ++news_; }};
    base::SecretKey key_ = base::SecretKey::generate();
    telemetry::Ledger ledger_;
    RelayLinksConfig config_;
    RelayHostConfig served_;
    wire::RelayUrl url_;
    std::unique_ptr<RelayHost> host_;
    std::unique_ptr<RelayLinks> links_;
};

TEST_F(RelayHealthTest, ARelayThatStaysAwayIsAnIssueUntilItIsBack) {
    config_.unreachable_after = config_.tcp_timeout = 200ms;
    start_relay();
    start_client();
    host_.reset();
    ASSERT_TRUE(wait([&] { return issue(telemetry::kRelayUnreachable).ends_with("Connection refused"); }));
    start_relay();
    EXPECT_TRUE(wait([&] { return board_.issues().empty(); }));
}

TEST_F(RelayHealthTest, AnOrderlyRestartIsNoIssue) {
    start_relay();
    start_client();
    host_->restart(5s, [] {});
    ASSERT_TRUE(wait([&] { return links_->rows().front().error == "Connection refused"; }));
    start_relay();
    ASSERT_TRUE(wait([&] { return links_->home() == url_; }));
    EXPECT_EQ(news_, 0);
}

TEST_F(RelayHealthTest, AConnectionThatOutlivesItsCertificateWarnsOnlyUntilTheRenewal) {
    config_.client.ping_interval = 100ms;
    install(authority_.issue("127.0.0.1"));
    start_relay();
    start_client();
    EXPECT_EQ(news_, 0);
    runtime_.skew_wall(20h);  // Four of its 48 hours are left.
    ASSERT_TRUE(wait([&] { return issue(telemetry::kCertificateExpiring).find("expires on") != std::string::npos; }));
    install(authority_.issue("127.0.0.1", TestAuthority::Validity::for_a_year));
    host_->refresh_certificate();
    runtime_.skew_wall(CertificateWatch::kLookAgain);
    EXPECT_TRUE(wait([&] { return board_.issues().empty(); }));
}

TEST(CertificateValidity, TheEndIsNearInTheLastTwoWeeksOrTheLastQuarter) {
    using enum io::CertificateValidity::State;
    const auto day = [](std::uint64_t number) { return base::WallTime{number * 24 * 3600 * 1000}; };
    const io::CertificateValidity usual{day(10), day(100)}, brief{day(10), day(18)};
    EXPECT_EQ(usual.state(day(9)), not_yet_valid);
    EXPECT_EQ(usual.state(day(85)), valid);
    EXPECT_EQ(usual.state(day(87)), near_end);
    EXPECT_EQ(usual.problem(day(101)), "expired on 1970-04-11 00:00 UTC");
    EXPECT_EQ(brief.state(day(15)), valid);
    EXPECT_EQ(brief.state(day(17)), near_end);
}

}  // namespace
}  // namespace grapevine::host
