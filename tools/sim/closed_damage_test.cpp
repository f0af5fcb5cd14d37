// Files of admission that are damaged or lost, on whole nodes.

#include "services/admission/health_codes.hpp"
#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

// The hub is the only node that knows of the laptop's removal.
class DamagedFiles : public ClosedMeshTest {
protected:
    DamagedFiles() {
        w.crash(laptop);
        EXPECT_TRUE(remove(hub, laptop));
    }
    void restart_with_flipped_bits(const std::vector<std::string>& names) {
        w.crash(hub);
        for (const std::string& name : names)
            w.disk(hub).contents.at(name).end()[-3] ^= 1;
        world.start(hub);
    }
    bool knows_removal() { return !records(hub).removals_of(id(laptop)).empty(); }
    bool is_catching_up() { return w.services(hub).admission.is_catching_up(); }
    bool reports(const std::string& name) {
        return world.process(hub).health.find(services::kAdmissionFile, name) != nullptr;
    }

    const std::size_t laptop = member(hub);
};

TEST_F(DamagedFiles, AFileAndItsCopyRepairEachOther) {
    const base::EndpointId second = w.authority_of(w.init("office", "gateway", w.usual_limits())).id();
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.admission.trust(second, now); }));
    w.run_for(2min);
    const auto check = [&](const std::string& name) {
        EXPECT_TRUE(knows_removal() && !is_catching_up()) << name;
        EXPECT_NE(w.services(hub).issuing.roster().find(id(laptop)), nullptr) << name;
        EXPECT_EQ(w.services(hub).issuing.invitations().size(), 1U) << name;
        EXPECT_TRUE(w.services(hub).admission.state().gatekeeper().trusts(second)) << name;
    };
    for (const std::string file : {"records", "members", "invitations", "trust", "ticket"})
        for (const std::string& name : {file, file + ".copy", file}) {
            restart_with_flipped_bits({name});
            check(name);
            w.crash(hub);
            ASSERT_EQ(w.disk(hub).contents.erase(name), 1U);
            world.start(hub);
            check(name);
        }
}

TEST_F(DamagedFiles, ALeafThatLosesItsTicketStaysALeaf) {
    const std::size_t sensor = leaf(hub);
    world.installed(sensor).application.clear();  // It is started without its token.
    for (const std::string lost : {"ticket", "ticket.copy"}) {
        w.crash(sensor);
        w.disk(sensor).contents.erase("ticket");
        w.disk(sensor).contents.erase(lost);
        world.start(sensor);
        EXPECT_TRUE(w.run_until([&] { return world.stack(sensor).has_neighbor(); }, 1min)) << lost;
    }
}

TEST_F(DamagedFiles, ALeafThatForgetsThatItIsOneAsksForARestart) {
    const std::size_t sensor = leaf(hub);
    world.installed(sensor).application.clear();
    w.crash(sensor);
    for (const std::string lost : {"ticket", "ticket.copy", "members", "members.copy"})
        w.disk(sensor).contents[lost] = "damaged";
    world.start(sensor);
    const auto asks = [&] {
        const telemetry::HealthIssue* issue = world.process(sensor).health.find(services::kNotAdmitted);
        return issue != nullptr && issue->text.find("Restart it") != std::string::npos;
    };
    EXPECT_TRUE(w.run_until(asks, 1min));
    restart(sensor);
    EXPECT_TRUE(w.run_until([&] { return world.stack(sensor).has_neighbor(); }, 1min));
}

TEST_F(DamagedFiles, WithoutItsTrustTheNodeWaitsForItsOperator) {
    const base::EndpointId second = w.authority_of(w.init("office", "gateway", w.usual_limits())).id();
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.admission.trust(second, now); }));
    restart_with_flipped_bits({"trust", "trust.copy"});
    EXPECT_TRUE(is_catching_up());
    restart(hub);
    EXPECT_TRUE(is_catching_up());
    w.services(hub).records.finish_restore(world.now());
    restart(hub);
    EXPECT_FALSE(is_catching_up());
}

TEST_F(DamagedFiles, RemovalsOutlastATimeInWhichTheirAuthorityIsNotTrusted) {
    const base::EndpointId former = *w.services(hub).admission.authority();
    const base::SecretKey next = base::SecretKey::generate();
    const auto on_hub = [&](auto change) {
        return w.on(hub, [&](auto& all, auto now) { return change(all.admission, now); });
    };
    wire::AdmissionTicket fields = ticket(hub);
    fields.issuance.reset();
    ASSERT_TRUE(on_hub([&](auto& admission, auto now) { return admission.trust(next.id(), now); }));
    ASSERT_TRUE(
        on_hub([&](auto& admission, auto now) { return admission.take_ticket(wire::sign_ticket(next, fields), now); }));
    ASSERT_TRUE(on_hub([&](auto& admission, auto now) { return admission.distrust(former, now); }));
    for (int start = 0; start < 2; ++start) {  // Each new record saves the file.
        const wire::Removal removal{base::SecretKey::generate().id(), fields.signed_unix_ms};
        const auto record = wire::sign_record(next, {"home", fields.expires_unix_s, {}, removal});
        ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.records.publish(record->envelope, now); }));
        restart(hub);
    }
    EXPECT_FALSE(knows_removal());
    ASSERT_TRUE(on_hub([&](auto& admission, auto now) { return admission.trust(former, now); }));
    EXPECT_TRUE(knows_removal());
    world.start(laptop);
    EXPECT_FALSE(meet(laptop, hub, 1min));
}

TEST_F(DamagedFiles, ALossIsReportedForTenMinutesAlsoIfTheFileIsWrittenAgain) {
    w.run_for(2min);
    restart_with_flipped_bits({"members", "members.copy", "invitations", "invitations.copy"});
    member(hub);
    w.run_for(9min);
    EXPECT_TRUE(reports("members") && reports("invitations"));
    EXPECT_TRUE(w.run_until([&] { return !reports("members") && !reports("invitations"); }, 5min));
}

TEST_F(DamagedFiles, WithoutItsRecordsTheNodeWaitsForItsOperator) {
    restart_with_flipped_bits({"records", "records.copy"});
    EXPECT_TRUE(is_catching_up());
    w.run_for(1s);
    w.disk(hub).contents.at("restored").clear();
    restart(hub);
    EXPECT_TRUE(is_catching_up());
    w.disk(hub).contents.erase("restored");
    restart(hub);
    EXPECT_TRUE(is_catching_up());
    w.services(hub).records.finish_restore(world.now());
    restart_with_flipped_bits({"restored"});
    EXPECT_FALSE(is_catching_up());
}

TEST_F(DamagedFiles, NoFlippedBitIsTakenForAnotherValue) {
    w.run_for(services::Timekeeping::kSaveEvery + 1min);
    const auto check = [&](const std::string& name, auto decode) {
        base::Bytes file = base::to_bytes(w.disk(hub).contents.at(name));
        ASSERT_TRUE(decode(file)) << name;
        for (std::uint8_t& byte : file) {
            byte ^= 1;
            ASSERT_FALSE(decode(file)) << name;
            byte ^= 1;
        }
    };
    check("invitations", admission::decode_invitations);
    check("members", admission::Roster::decode);
    check("records", services::decode_stored_records);
    check("clock", services::decode_stored_time);
}

}  // namespace
}  // namespace grapevine::sim
