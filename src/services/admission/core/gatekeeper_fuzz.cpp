// Random questions, removals, policies and clocks against a reference model, which knows tickets as they were
// before they were signed and judges by the rules written out one after the other. Compared after each step: the
// verdict with its cause, the effects, who holds a grant, the counters, and that deadlines lie ahead.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/assert.hpp"
#include "services/admission/core/admission_testing.hpp"
#include "services/admission/core/gatekeeper.hpp"

namespace {

using namespace grapevine;
using namespace grapevine::admission;
using namespace grapevine::admission::testing;

constexpr std::uint8_t kNodes = 4;  // Beside the node itself, which is number 1.
constexpr std::size_t kStepsMax = 200;
constexpr std::size_t kMembersMax = 3;
constexpr std::size_t kVisitorsMax = 2;

const base::EndpointId& node_id(std::uint8_t n) {
    static const std::vector<base::EndpointId> all = [] {
        std::vector<base::EndpointId> made;
        made.reserve(kNodes + 2);
        for (std::uint8_t i = 0; i < kNodes + 2; ++i)
            made.push_back(id(i));
        return made;
    }();
    return all[n];
}
const base::SecretKey& authority_of(std::uint8_t n) {
    return n == 0 ? authority() : other_authority();
}

// A ticket as it was meant, with what was done to it on its way.
struct Shown {
    bool there = false;
    bool damaged = false;  // Its signature.
    std::uint8_t authority = 0;
    wire::AdmissionTicket fields;
    base::Bytes bytes;
};

struct Removed {
    std::uint8_t authority = 0;
    base::EndpointId node;
    std::uint64_t until_ms = 0;
    friend auto operator<=>(const Removed&, const Removed&) = default;
};

struct ReferenceModel {
    struct Held {
        Shown shown;
        std::string type;
        std::optional<std::uint64_t> expires;
    };
    std::optional<std::uint8_t> authority;
    bool both = false;  // The other authority counts as well.
    Shown own;
    std::uint64_t own_ends = 0;
    bool ends_told = false;
    bool own_lost = false, own_void = false;
    std::set<Removed> removals;
    std::map<Holder, Held> held;

    [[nodiscard]] bool trusts(std::uint8_t other) const { return authority && (both || *authority == other); }
    [[nodiscard]] bool is_void(const Shown& shown) const {
        return std::ranges::any_of(removals, [&](const Removed& one) {
            return one.authority == shown.authority && one.node == shown.fields.node &&
                   shown.fields.signed_unix_ms <= one.until_ms;
        });
    }

    [[nodiscard]] std::optional<Cause> objection(const base::EndpointId& who, Use wanted, const std::string& type,
                                                 const Shown& shown, std::uint64_t wall_s) const {
        if (!authority) return std::nullopt;
        if (!shown.there) return Cause::no_ticket;
        const wire::AdmissionTicket& t = shown.fields;
        if (t.mesh != "mesh1") return Cause::other_mesh;
        if (t.node != who) return Cause::other_node;
        if (wanted == Use::member && t.use == Use::visitor) return Cause::wrong_use;
        if (wanted == Use::member && !t.types.empty() && std::count(t.types.begin(), t.types.end(), type) == 0)
            return Cause::wrong_type;
        if (t.expires_unix_s <= wall_s) return Cause::expired;
        if (!trusts(shown.authority)) return Cause::foreign_authority;
        if (is_void(shown)) return Cause::revoked;
        if (shown.damaged) return Cause::bad_signature;
        return std::nullopt;
    }

    [[nodiscard]] std::size_t count(Use use) const {
        return static_cast<std::size_t>(
            std::count_if(held.begin(), held.end(), [&](const auto& one) { return one.first.use == use; }));
    }

    // The cause of a denial.
    std::optional<Cause> judge(const Holder& holder, const std::string& type, const Shown& shown,
                               std::uint64_t wall_s) {
        if (const auto cause = objection(holder.id, holder.use, type, shown, wall_s)) return cause;
        const std::size_t limit = holder.use == Use::member ? kMembersMax : kVisitorsMax;
        if (!held.contains(holder) && count(holder.use) >= limit)
            return authority ? std::optional(Cause::holders_full) : std::nullopt;
        held[holder] = {shown, type, {}};
        bind(held[holder]);
        return std::nullopt;
    }

    void bind(Held& one) const {
        one.expires = authority ? std::optional(one.shown.fields.expires_unix_s) : std::nullopt;
    }
};

class Session {
public:
    Session(const std::uint8_t* data, std::size_t size) : data_(data), size_(size) {
        Config config;
        config.members_max = kMembersMax;
        config.visitors_max = kVisitorsMax;
        config.verified_max = 4;
        auto made = Gatekeeper::make(node_id(1), open_policy(), config, now_, wall());
        GRAPEVINE_ASSERT(made.has_value(), "an open mesh is good");
        gate_.emplace(*std::move(made));
    }

    void run() {
        for (std::size_t step = 0; step < kStepsMax && at_ < size_; ++step) {
            out_.clear();
            expected_.clear();
            switch (byte() % 8) {
                case 0: wait(); break;
                case 1: set_policy(); break;
                case 2: hear_removal(); break;
                case 3: hear_garbage(); break;
                case 4: release(); break;
                default: ask(); break;
            }
            check();
        }
    }

private:
    std::uint8_t byte() { return at_ < size_ ? data_[at_++] : 0; }
    [[nodiscard]] std::uint64_t wall_s() const { return wall_ms_ / 1000; }
    [[nodiscard]] base::WallTime wall() const { return {wall_ms_}; }
    base::EndpointId somebody() { return node_id(static_cast<std::uint8_t>(2 + byte() % kNodes)); }

    Shown show(const base::EndpointId& who) {
        Shown shown;
        const std::uint8_t how = byte();
        if (how % 16 == 0) return shown;
        shown.there = true;
        shown.authority = how / 16 % 8 == 0 ? 1 : 0;
        wire::AdmissionTicket& fields = shown.fields;
        const std::uint8_t what = byte();
        fields.mesh = what % 16 == 0 ? "mesh2" : "mesh1";
        fields.node = what % 16 == 1 ? somebody() : who;
        fields.use = what / 16 % 2 == 0 ? Use::member : Use::visitor;
        if (fields.use == Use::member && what / 32 % 2 == 1) fields.types = {what / 64 % 2 == 0 ? "broker" : "gateway"};
        fields.expires_unix_s = kStartS + byte();
        fields.signed_unix_ms = kStartS * 1000 + byte() % 16;
        shown.bytes = bytes_of(fields, authority_of(shown.authority));
        shown.damaged = how % 16 == 1;
        if (shown.damaged) shown.bytes.back() ^= 1U;
        return shown;
    }

    void ask() {
        const Holder holder{somebody(), byte() % 3 == 0 ? Use::visitor : Use::member};
        const std::string type = byte() % 2 == 0 ? "broker" : "gateway";
        const Shown shown = show(holder.id);
        const Counters before = gate_->counters();
        const Decision verdict = gate_->judge({holder.id, holder.use, type, shown.bytes}, now_, wall());
        const auto cause = model_.judge(holder, type, shown, wall_s());
        const auto* denial = std::get_if<Denial>(&verdict);
        GRAPEVINE_ASSERT((denial != nullptr) == cause.has_value(), "both say yes or no");
        if (denial != nullptr) {
            GRAPEVINE_ASSERT(denial->cause == *cause && !denial->message.empty(), "for one reason");
            GRAPEVINE_ASSERT(gate_->counters()[*cause] == before[*cause] + 1, "which is counted");
        } else {
            GRAPEVINE_ASSERT(gate_->counters().granted == before.granted + 1, "so is a grant");
        }
    }

    void release() {
        const Holder holder{somebody(), byte() % 2 == 0 ? Use::visitor : Use::member};
        gate_->release(holder);
        model_.held.erase(holder);
    }

    void hear_removal() {
        const std::uint8_t how = byte(), by = how % 8 == 0 ? 1 : 0, until = byte() % 16;
        const auto node = static_cast<std::uint8_t>(1 + byte() % kNodes);
        const bool other_mesh = how / 32 == 1, damaged = how / 32 == 2;
        base::Bytes bytes = removal_of(node, authority_of(by), other_mesh ? "mesh2" : "mesh1", until * 1ms);
        if (damaged) bytes.back() ^= 1U;
        (void)gate_->take_record(bytes, wall(), wall(), out_);
        if (other_mesh || damaged || !model_.trusts(by)) return;
        if (!model_.removals.insert({by, node_id(node), kStartS * 1000 + until}).second) return;
        expected_.emplace_back(RecordTaken{bytes});
        std::vector<Holder> gone;
        for (const auto& [holder, held] : model_.held)
            if (model_.is_void(held.shown)) gone.push_back(holder);
        for (const Holder& holder : gone)
            model_.held.erase(holder);
        if (!gone.empty()) expected_.emplace_back(Revoked{gone});
        if (!model_.is_void(model_.own) || std::exchange(model_.own_void, true)) return;
        model_.own_lost = false;
        lose_own(Cause::revoked);
    }

    void lose_own(Cause cause) {
        if (model_.own_lost) return;
        model_.own_lost = true;
        expected_.emplace_back(OwnTicketLost{cause});
    }

    void hear_garbage() {
        base::Bytes bytes = removal_of(1);
        const std::uint8_t cut = byte();
        bytes.resize(std::min<std::size_t>(cut, bytes.size() - 1));
        GRAPEVINE_ASSERT(!gate_->take_record(bytes, wall(), wall(), out_), "a cut record is refused");
    }

    void set_policy() {
        const std::uint8_t how = byte();
        Policy policy = open_policy();
        ReferenceModel next = model_;
        next.authority.reset();
        next.own_lost = next.own_void = next.ends_told = next.both = false;
        if (how % 4 != 0) {
            const auto first = static_cast<std::uint8_t>(how % 4 == 1 ? 1 : 0);
            next.authority = first;
            next.both = how / 64 % 2 == 1;
            next.own.authority = next.both && how / 128 == 1 ? 1 - first : first;
            next.own.there = true;
            next.own.fields = ticket(1);
            next.own.fields.signed_unix_ms += how / 4U % 16;
            next.own.fields.expires_unix_s = kStartS + 4U * byte();
            policy.authority = authority_of(first).id();
            if (next.both) policy.second_authority = authority_of(1 - first).id();
            policy.own_ticket = bytes_of(next.own.fields, authority_of(next.own.authority));
        }
        const bool keeps = model_.authority && next.authority && model_.own.bytes == policy.own_ticket &&
                           model_.trusts(next.own.authority) && next.trusts(next.own.authority);
        next.own.bytes = policy.own_ticket;
        if (keeps) {
            next.own_lost = model_.own_lost;
            next.own_void = model_.own_void;
            next.ends_told = model_.ends_told;
        }
        const bool usable = keeps || !next.authority ||
                            !next.objection(node_id(1), Use::member, "broker", next.own, wall_s()).has_value();
        const bool taken = gate_->set_policy(policy, now_, wall(), out_).has_value();
        GRAPEVINE_ASSERT(taken == usable, "a policy is as good as the own ticket");
        if (taken) follow_policy(std::move(next), keeps);
    }

    void follow_policy(ReferenceModel next, bool keeps) {
        const bool both_open = !model_.authority && !next.authority;
        const bool still_count =
            model_.authority && next.trusts(*model_.authority) && (!model_.both || next.trusts(1 - *model_.authority));
        const bool other = !both_open && !still_count;
        model_ = std::move(next);
        if (model_.authority) {
            const std::uint64_t expires = model_.own.fields.expires_unix_s;
            if (!keeps) model_.own_ends = expires - (expires - kStartS) / 3;
        }
        if (!other) return;
        for (auto it = model_.held.begin(); it != model_.held.end();) {
            const auto cause =
                model_.objection(it->first.id, it->first.use, it->second.type, it->second.shown, wall_s());
            if (cause) expected_.emplace_back(GrantWithdrawn{it->first, *cause});
            if (!cause) model_.bind(it->second);
            it = cause ? model_.held.erase(it) : std::next(it);
        }
    }

    // The wall clock goes with the other one, jumps, or stands still; deadlines are kept, as a driver would.
    void wait() {
        const std::uint8_t how = byte();
        const base::Duration step = 137ms * (1 + byte());
        const auto step_ms = static_cast<std::uint64_t>(step / 1ms);
        now_ += step;
        if (how % 4 != 0) wall_ms_ += step_ms;
        if (how % 16 == 1) wall_ms_ += 100'000;
        if (how % 16 == 2) wall_ms_ -= std::min<std::uint64_t>(wall_ms_ - (kStartS - 500) * 1000, 100'000);
        const auto due = gate_->next_deadline();
        gate_->on_deadline(now_, wall(), out_);
        const auto next = gate_->next_deadline();
        GRAPEVINE_ASSERT(!next || *next > now_, "the next deadline lies ahead");
        GRAPEVINE_ASSERT(!next || *next <= now_ + 60s || (due && *due > now_), "and at most a minute");
        if (!due || *due > now_) return;
        for (auto it = model_.held.begin(); it != model_.held.end();) {
            const bool over = it->second.expires && *it->second.expires <= wall_s();
            if (over) expected_.emplace_back(GrantExpired{it->first});
            it = over ? model_.held.erase(it) : std::next(it);
        }
        if (!model_.authority || model_.own_void) return;
        if (model_.own.fields.expires_unix_s <= wall_s()) return lose_own(Cause::expired);
        if (model_.own_lost || (model_.ends_told && model_.own_ends > wall_s())) {
            model_.own_lost = model_.ends_told = false;
            expected_.emplace_back(OwnTicketRestored{});
        }
        if (model_.ends_told || model_.own_ends > wall_s()) return;
        model_.ends_told = true;
        expected_.emplace_back(OwnTicketEnds{model_.own.fields.expires_unix_s});
    }

    void check() {
        GRAPEVINE_ASSERT(out_ == expected_, "both have the same to say");
        GRAPEVINE_ASSERT(gate_->holders().size() == model_.held.size(), "both know as many holders");
        bool expires = model_.authority && !model_.own_lost;
        for (const auto& [holder, held] : model_.held) {
            const Grant* grant = gate_->find(holder);
            GRAPEVINE_ASSERT(grant != nullptr && grant->use == holder.use, "the same");
            GRAPEVINE_ASSERT(grant->expires_unix_s == held.expires, "by one ticket");
            expires = expires || held.expires;
        }
        GRAPEVINE_ASSERT(!expires || gate_->next_deadline(), "whatever expires has a deadline");
        GRAPEVINE_ASSERT(gate_->records().size() + gate_->former_records().size() == model_.removals.size(),
                         "both keep as many records");
    }

    const std::uint8_t* data_;
    std::size_t size_;
    std::size_t at_ = 0;
    base::TimePoint now_{1h};
    std::uint64_t wall_ms_ = kStartS * 1000;
    std::optional<Gatekeeper> gate_;
    ReferenceModel model_;
    Effects out_;
    Effects expected_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Session(data, size).run();
    return 0;
}
