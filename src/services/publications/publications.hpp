#pragma once

// The publications service: content of up to 1 MiB for every node of the mesh. An announcement travels by gossip, and
// each node fetches the pieces from a neighbour by requests. mesh_publications.hpp has the rules.

#include <functional>
#include <variant>
#include <vector>

#include "node/kernel.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/common/messenger.hpp"
#include "services/publications/mesh_publications.hpp"
#include "services/publications/publications_events.hpp"

namespace grapevine::services {

class Publications final : public node::Service, private Messenger::Handler {
public:
    Publications(const node::Context& context, Credentials& credentials, Messenger& messenger, DeliverySpans& spans,
                 std::function<void(PublicationReport)> report);

    // Each node that hears of it reports Published or Missed, once. This node itself does not.
    tl::expected<delivery::Announcement, delivery::PublishRefusal> publish(base::Bytes content, base::TimePoint now);

private:
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override { return mesh_.next_deadline(); }
    void on_drain() override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    [[nodiscard]] bool takes_gossip(std::uint8_t kind) const override { return kind == wire::kNoticeKind; }
    directory::ValidationResult validate_gossip(base::ByteView content) override { return mesh_.validate(content); }
    void on_gossip(const broadcast::Deliver& delivery) override;
    void on_request(const base::EndpointId& peer, const wire::Deliver& request) override;
    void on_sender_changed(const base::EndpointId& peer) override { mesh_.forget(peer); }

    void carry_out(delivery::PublicationEffects& effects);
    void reply(std::vector<delivery::SendOutcome> answers);
    void ask_chunk(const delivery::AskChunk& ask);
    void on_chunk(delivery::Finished& finished);

    node::Kernel& kernel_;
    Messenger& messenger_;
    DeliverySpans& spans_;
    std::function<void(PublicationReport)> report_;
    MeshPublications mesh_;
    node::Outputs<delivery::PublicationEffects> wanted_;
};

}  // namespace grapevine::services
