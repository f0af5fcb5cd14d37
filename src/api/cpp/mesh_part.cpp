#include "api/cpp/mesh_part.hpp"

#include "api/cpp/convert.hpp"
#include "api/cpp/node_events.hpp"
#include "api/toolkit/version.hpp"
#include "host/events/event_driver.hpp"
#include "host/stack/services.hpp"
#include "platform/files/files.hpp"
#include "platform/log/audit_log.hpp"
#include "platform/process/process.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/forward/forwarder.hpp"
#include "services/management/control_tunnels.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine {

MeshPart::MeshPart(host::Host& host, const NodeOptions& options, std::optional<host::DataDir> data_dir)
    : host_(host),
      mesh_(options.mesh),
      allows_faults_(options.allow_faults),
      has_group_access_(options.group_access),
      started_unix_ms_(host.runtime().wall_now().unix_ms),
      data_dir_(std::move(data_dir)),
      admission_health_(host.stack().services()->admission, host.view(), host.health(), options.mesh),
      gate_(std::make_shared<NodeGate>(host.runtime())),
      self_(std::make_shared<MeshPart*>(this)) {
    host.control_tunnels().serve([this](const base::EndpointId& caller) { return control().adopt(caller); });
}

MeshPart::~MeshPart() {
    gate_->close();
    events().wait_for_disk();  // While the data directory is still locked.
    if (!data_dir_) return;
    if (const auto dir = host::registry_dir()) host::NodeRegistry(*dir).remove(record_);
}

host::NodeRecord MeshPart::make_record() const {
    host::NodeRecord record;
    record.name = host_.stack().node().own_name();
    record.id = host_.stack().id().hex();
    record.mesh = mesh_;
    record.type = host_.stack().node().type();
    record.ticket = wire::ticket_text(host_.stack().addr());
    for (const base::SocketAddr& addr : host_.addrs())
        record.addresses.push_back(addr.text());
    record.pid = io::process_id();
    record.started_unix_ms = started_unix_ms_;
    record.version = cli::version_number();
    if (!data_dir_) return record;
    std::error_code error;
    const auto absolute = std::filesystem::absolute(data_dir_->path(), error);
    record.data_dir = (error ? data_dir_->path() : absolute).string();
    return record;
}

void MeshPart::publish() {
    if (!data_dir_) return;
    if (has_group_access_) {
        data_dir_->open_to_group();
        control().open_to_group();
    }
    record_ = make_record();
    published_at_ = host_.addrs();
    stay_published();
    upkeep_.emplace(host_.runtime(), [this] {
        stay_published();
        check_disk();
        admission_health_.forget_old_refusal();
    });
}

host::NodeControl& MeshPart::control() {
    if (control_) return *control_;
    host::LoadRunner& loads = *this;
    control_ = std::make_unique<host::NodeControl>(host_, make_record(), loads, [this] { request_stop(); });
    if (allows_faults_) control_->allow_faults();
    return *control_;
}

// Writes the node's records if they are missing. The first call also replaces a registry entry left by a crashed node.
base::Status MeshPart::write_records() {
    if (!data_dir_->has_record()) {
        if (auto written = data_dir_->write_record(record_); !written) return written;
    }
    const auto dir = host::registry_dir();
    if (!dir) return tl::unexpected(dir.error());
    const host::NodeRegistry registry(*dir);
    auto kept = is_registered_ ? registry.keep(record_) : registry.add(record_);
    is_registered_ = is_registered_ || kept.has_value();
    return kept;
}

void MeshPart::stay_published() {
    const base::Status ours =
        data_dir_->is_ours()
            ? base::Status{}
            : base::fail(io::file_subject("data directory", data_dir_->path()) +
                         ": was removed or taken over while this node runs; its key is only in memory now");
    const base::Status listening = ours ? control().listen() : ours;
    const base::Status records = ours ? write_records() : ours;
    const base::Status& published = listening ? records : listening;
    if (!published) {
        host_.health().raise(telemetry::kNotPublished, "",
                             published.error().message + "; commands on this machine may not find this node",
                             host_.now());
        return;
    }
    host_.health().clear(telemetry::kNotPublished);
}

// The issue ends at twice the threshold, so that a disk near it does not flap.
void MeshPart::check_disk() {
    constexpr std::uintmax_t kLowBytesMax = 64U << 20U;
    std::error_code error;
    const std::filesystem::space_info disk = std::filesystem::space(data_dir_->path(), error);
    if (error) return;
    const std::uintmax_t low = std::min(kLowBytesMax, disk.capacity / 100);
    if (disk.available >= 2 * low) host_.health().clear(telemetry::kDiskFull);
    if (disk.available >= low) return;
    host_.health().raise(
        telemetry::kDiskFull, "",
        "the disk of " + record_.data_dir + " is full: " + std::to_string(disk.available >> 10U) + " KiB are free",
        host_.now());
}

void MeshPart::refresh_record() {
    if (!data_dir_->is_ours()) return;
    record_ = make_record();
    published_at_ = host_.addrs();
    if (control_) control_->set_record(record_);
    auto status = data_dir_->write_record(record_);
    if (const auto dir = host::registry_dir(); dir && status) status = host::NodeRegistry(*dir).add(record_);
    if (!status) host_.runtime().log().write(io::LogLevel::warn, "registry", "%s", status.error().message.c_str());
}

void MeshPart::on_moved() {
    if (data_dir_ && published_at_ != host_.addrs()) refresh_record();
}

void MeshPart::on_event(stack::Event& event) {
    if (control_) control_->on_event(event);
    if (const auto* done = std::get_if<stack::PingDone>(&event)) finish_ping(*done);
    if (auto* finished = stack::report_in<delivery::Finished>(event)) return finish_delivery(*finished);
    if (auto* message = stack::report_in<delivery::Handle>(event))
        return message->kind == delivery::MessageKind::stream ? take_stream(*message) : handle(*message);
    if (const auto* stream = std::get_if<stack::ByteStreamEvent>(&event)) return on_stream_event(*stream);
    if (const auto* report = std::get_if<stack::WatchReport>(&event)) return take_watch(*report);
    if (const auto* report = std::get_if<stack::FabricReport>(&event)) take_fabric(*report);
    // This node's name gets longer when another node of its type has the same six id digits, and a new ticket may
    // change its type.
    const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
    const bool is_renamed = ((changed != nullptr && changed->change != stack::EntryChange::updated) ||
                             std::holds_alternative<stack::TicketReplaced>(event)) &&
                            data_dir_ && record_.name != host_.stack().node().own_name();
    if (is_renamed) refresh_record();
    if (discovery_) discovery_->on_event(event);
    if (renewal_) renewal_->on_event(event);
    if (state_) save(event);
    admission_health_.on_event(event);
    const NameOf name_of = [this](const base::EndpointId& id) { return host_.stack().node().name_of(id); };
    // A leaf forgets the hubs whenever it has no parent, which says nothing about them.
    if (!host_.stack().node().is_leaf() || changed == nullptr || changed->change != stack::EntryChange::stale)
        log_event(host_.runtime().log(), event, name_of);
    if (!listeners_.on_event) return;
    if (const auto seen = to_node_event(event, name_of))
        tell("the listener of Node::on_event", listeners_.on_event, *seen);
}

void MeshPart::save_state(const stack::AdmissionSettings& settings, const stack::NetworkState& loaded) {
    if (!data_dir_) return;
    stack::StateWriter::Parts parts{files_.emplace(data_dir_->path()), host_.stack(), host_.health(),
                                    [this] { return host_.bound(); }};
    state_.emplace(std::move(parts), settings, loaded, host_.now());
    static constexpr stack::FileName kRules{"file", services::forward::kRulesFile};
    host_.forwarder().restore(files_->subject(kRules), files_->read(kRules, services::forward::kRulesFileMax),
                              [files = *files_](std::string_view text) mutable {
                                  return files.write(kRules, text, stack::Survives::power_cut);
                              });
    schedule_saving();
}

void MeshPart::schedule_saving() {
    const auto due = state_->next_deadline();
    if (saving_.is_pending() || !due) return;
    saving_.at(host_.runtime(), *due, stack::StateWriter::kWriteAfter, [this] {
        state_->on_deadline(host_.now());
        schedule_saving();
    });
}

void MeshPart::save(const stack::Event& event) {
    if (const auto* news = std::get_if<stack::AdmissionNews>(&event);
        news != nullptr && news->event == stack::AdmissionEvent::decided)
        io::AuditLog(data_dir_->path())
            .add(host_.runtime().wall_now(), host_.stack().services()->issuing.name_of(news->peer), news->action,
                 {{"text", news->text}}, "done");
    state_->on_event(event, host_.now());
    schedule_saving();
}

void MeshPart::on_leaving() {
    if (state_) state_->close(host_.now());
}

void MeshPart::ping(std::string_view name, PingDone done) {
    const auto peer = host_.stack().node().resolve(name);
    if (!peer) {
        const Error& error = peer.error();
        host_.runtime().defer([&runtime = host_.runtime(), done = std::move(done), error] {
            run_user_code(runtime, "the callback of Node::ping", [&] { done(tl::unexpected(error)); });
        });
        return;
    }
    pings_.emplace(host_.stack().ping(*peer, host_.now()), std::move(done));
    host_.touch();
}

void MeshPart::finish_ping(const stack::PingDone& event) {
    const auto waiting = pings_.extract(event.request);
    if (waiting.empty()) return;
    Result<std::chrono::nanoseconds> result = tl::unexpected(Error{Error::Code::failed, event.error});
    if (event.rtt) result = *event.rtt;
    tell("the callback of Node::ping", waiting.mapped(), std::move(result));
}

void MeshPart::request_stop() {
    if (listeners_.on_stop_request)
        tell("the handler of Node::on_stop_request", listeners_.on_stop_request);
    else
        io::request_termination();
}

}  // namespace grapevine
