#pragma once

// A FIFO queue of effects of several kinds, which turns chains of effects into a loop instead of nested calls.
//
// A protocol core appends its effects to the vector wanted<Kind>(). post() moves them to the end of the queue as one
// step, and run_first() carries out the oldest step. Effects that arise meanwhile become later steps. Each step carries
// a note that the owner defines.
//
// Small vectors are reused, so a step costs no allocation. A kind that is not a vector is queued with push().

#include <cstddef>
#include <deque>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace grapevine::base {

template <typename Note, typename... Kinds>
class EffectQueue {
public:
    static constexpr std::size_t kKeptMax = 8;  // The largest capacity of a vector that is reused.

    template <typename Kind>
    [[nodiscard]] Kind& wanted() {
        return std::get<Room<Kind>>(rooms_).wanted;
    }

    template <typename Kind>
    void post(const Note& note) {
        Room<Kind>& room = std::get<Room<Kind>>(rooms_);
        if (room.wanted.empty()) return;
        push(std::move(room.wanted), note);
        room.wanted = std::exchange(room.spare, {});
    }
    template <typename Kind>
    void push(Kind&& step, const Note& note) {
        steps_.emplace_back(std::forward<Kind>(step), note);
    }

    [[nodiscard]] bool empty() const { return steps_.empty(); }

    // Dequeues the first step and calls `carry_out(step, note)`. The queue must not be empty.
    template <typename CarryOut>
    void run_first(CarryOut carry_out) {
        std::visit(
            [&](auto& first) {
                auto step = std::move(first);
                const Note note = std::move(steps_.front().note);
                steps_.pop_front();
                carry_out(step, note);
                keep(step);
            },
            steps_.front().step);
    }

private:
    template <typename Kind>
    struct Room {
        Kind wanted;
        Kind spare;
    };
    struct Step {
        template <typename Kind>
        Step(Kind&& what, const Note& of)
            : step(std::in_place_type<std::remove_cvref_t<Kind>>, std::forward<Kind>(what)), note(of) {}
        std::variant<Kinds...> step;
        Note note;
    };

    template <typename Kind>
    void keep(Kind& done) {
        if constexpr (requires { done.capacity(); }) {
            if (done.capacity() > kKeptMax) return;
            Room<Kind>& room = std::get<Room<Kind>>(rooms_);
            done.clear();
            (room.wanted.capacity() == 0 ? room.wanted : room.spare) = std::move(done);
        }
    }

    std::deque<Step> steps_;
    std::tuple<Room<Kinds>...> rooms_;
};

}  // namespace grapevine::base
