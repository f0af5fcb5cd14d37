#include "api/cpp/node_gate.hpp"

#include <utility>

#include "api/cpp/user_code.hpp"

namespace grapevine {

void NodeGate::close() {
    const std::lock_guard lock(mutex_);
    runtime_ = nullptr;
    node_ = nullptr;
}

Status NodeGate::post(std::function<void(Node&)> work) {
    const std::lock_guard lock(mutex_);
    if (runtime_ == nullptr) return tl::unexpected(Error{Error::Code::not_found, "node: it has gone"});
    if (waiting_ >= kWaitingMax) {
        return tl::unexpected(Error{Error::Code::exhausted, "node: " + std::to_string(kWaitingMax) +
                                                                " calls from other threads are waiting for its loop"});
    }
    ++waiting_;
    runtime_->post([self = shared_from_this(), work = std::move(work)] { self->take(work); });
    return {};
}

void NodeGate::take(const std::function<void(Node&)>& work) {
    io::Runtime* runtime = nullptr;
    {
        const std::lock_guard lock(mutex_);
        --waiting_;
        runtime = runtime_;
    }
    if (runtime != nullptr && node_ != nullptr)
        run_user_code(*runtime, "the callback of NodeHandle", [&] { work(*node_); });
}

void NodeGate::run(std::function<void()> work) {
    {
        const std::lock_guard lock(mutex_);
        if (runtime_ == nullptr) return;
        if (!runtime_->allows_this_thread()) return runtime_->post(std::move(work));
    }
    work();
}

Status NodeHandle::post(std::function<void(Node&)> work) const {
    return gate_->post(std::move(work));
}

namespace {

using Done = std::function<void(Result<Delivery>)>;

// `submit` is Node::send or Node::request.
std::function<void(Node&)> submission(decltype(&Node::send) submit, std::string_view name, base::ByteView payload,
                                      const DeliveryOptions& options, Done done) {
    return [=, name = std::string(name), payload = base::Bytes(payload.begin(), payload.end()),
            done = std::move(done)](Node& node) {
        const auto ended = [done](const Delivery& delivery) {
            if (done) done(delivery);
        };
        const auto submitted = (node.*submit)(name, payload, options, ended);
        if (!submitted && done) done(tl::unexpected(submitted.error()));
    };
}

}  // namespace

Status NodeHandle::send(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                        std::function<void(Result<Delivery>)> done) const {
    return post(submission(&Node::send, name, payload, options, std::move(done)));
}

Status NodeHandle::request(std::string_view name, std::span<const std::uint8_t> payload, const DeliveryOptions& options,
                           std::function<void(Result<Delivery>)> done) const {
    return post(submission(&Node::request, name, payload, options, std::move(done)));
}

// Node::publish() takes the callback before it returns the position, so the callback reads it from a shared variable.
Status NodeHandle::publish(std::string_view topic, std::span<const std::uint8_t> payload, const PublishOptions& options,
                           std::function<void(Result<Position>)> done) const {
    return post([topic = std::string(topic), payload = base::Bytes(payload.begin(), payload.end()), options,
                 done = std::move(done)](Node& node) {
        const auto position = std::make_shared<Position>();  // Owned by this call and by the callback.
        const auto accepted = node.publish(topic, payload, options, [position, done](const Status& stored) {
            if (done) done(stored ? Result<Position>(*position) : tl::unexpected(stored.error()));
        });
        if (accepted) *position = *accepted;
        if (!accepted && done) done(accepted);
    });
}

}  // namespace grapevine
