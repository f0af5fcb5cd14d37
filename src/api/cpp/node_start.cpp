#include "api/cpp/node_start.hpp"

#include <cstdlib>
#include <utility>

#include "api/cpp/convert.hpp"
#include "api/cpp/endpoint_impl.hpp"
#include "api/cpp/mesh_part.hpp"
#include "api/toolkit/version.hpp"
#include "host/files/directory_files.hpp"
#include "host/forward_port.hpp"
#include "host/stack/modules.hpp"
#include "host/telemetry/node_metrics.hpp"
#include "kernel/wire/digest.hpp"
#include "platform/process/process.hpp"
#include "services/admission/mesh_admission.hpp"
#include "services/topics/engine.hpp"
#include "telemetry/catalogue.hpp"

namespace grapevine {

namespace spans = telemetry::spans;

namespace {

// Whether an id alone is enough to name a seed.
bool can_find(const NodeOptions& options) {
    return options.mdns || !options.dns_origin.empty() || !options.pkarr.empty() || !options.dht_bootstrap.empty();
}

base::Result<stack::MeshConfig> mesh_config(const NodeOptions& options, std::uint64_t started_unix_ms) {
    const auto mesh = wire::parse_name("mesh", options.mesh);
    if (!mesh) return tl::unexpected(mesh.error());
    const auto type = wire::parse_name("type", options.type);
    if (!type) return tl::unexpected(type.error());
    if (options.gossip_interval.count() <= 0) return base::invalid("gossip interval: must be above zero");
    if (options.staleness < 3 * options.gossip_interval) {
        return base::invalid("staleness " + std::to_string(options.staleness.count()) +
                             " ms: must be at least three gossip intervals");
    }
    const bool is_usual = options.probe_interval == NodeOptions{}.probe_interval;
    if (!is_usual &&
        (options.probe_interval < std::chrono::seconds(1) || options.probe_interval > node::kProbeIntervalMax ||
         options.staleness < 3 * options.probe_interval)) {
        return base::invalid("probe interval " + std::to_string(options.probe_interval.count()) +
                             " ms: must be 1 to 15 s, and at most a third of the staleness");
    }
    auto seeds = parse_all(options.seeds, parse_seed);
    if (!seeds) return tl::unexpected(seeds.error());
    std::vector<wire::EndpointAddr> seed_addrs;
    for (const SeedText& seed : *seeds) {
        if (seed.addr.addrs.empty() && seed.host.empty() && !can_find(options)) {
            return base::invalid("seed " + seed.addr.id.short_hex() +
                                 ": is only an id; add an address, or a way to find it, such as --mdns or --pkarr");
        }
        seed_addrs.push_back(seed.addr);
    }
    const auto fabric = wire::parse_name("fabric", options.fabric);
    if (!fabric) return tl::unexpected(fabric.error());
    auto fabric_seeds = parse_all(options.fabric_seeds, wire::parse_peer);
    if (!fabric_seeds) return tl::unexpected(fabric_seeds.error());
    stack::MeshConfig config{*mesh,
                             *type,
                             std::move(seed_addrs),
                             *fabric,
                             std::move(*fabric_seeds),
                             options.gossip_interval,
                             options.staleness,
                             started_unix_ms,
                             options.cpu_budget_millicores,
                             options.memory_budget_kib};
    config.probe_interval = options.probe_interval;
    if (options.keep_alive < node::kLeafKeepAliveMin || options.keep_alive > node::kLeafKeepAliveMax)
        return base::invalid("keep-alive: must be 1 s to 1 h");
    if (options.max_leaves > node::kLeavesMax) return base::invalid("max leaves: must be at most 16384");
    config.is_leaf = options.leaf.value_or(false);
    config.keep_alive = options.keep_alive;
    config.leaves_max = options.max_leaves;
    config.release = wire::Release::parse(cli::version_number()).value_or(wire::Release{});
    return config;
}

base::Status set_event_logs(host::HostConfig& config, const NodeOptions& options) {
    constexpr std::uint64_t kDiskRetentionBytes = 1U << 30U;
    const EventLogOptions& events = options.events;
    services::topics::Config& topics = config.stack.topics;
    topics.has_disk = !options.data_dir.empty();
    std::error_code error;
    if (topics.has_disk) config.events_dir = std::filesystem::absolute(options.data_dir, error) / "events";
    if (topics.has_disk) topics.retention_bytes = kDiskRetentionBytes;
    if (events.retention_bytes != 0) topics.retention_bytes = events.retention_bytes;
    topics.retention_age = std::clamp<std::chrono::seconds>(events.retention_age, {}, std::chrono::years(101));
    topics.keep = events.keep;
    topics.keep_last = events.keep_last;
    topics.quotas = {events.quotas.begin(), events.quotas.end()};
    return services::topics::check(topics);
}

// The seeds in `options` must already have been parsed successfully.
base::Result<host::DiscoveryConfig> discovery_config(const NodeOptions& options) {
    host::DiscoveryConfig config{options.mesh, options.mdns ? host::Mdns::on : host::Mdns::off};
    if (!options.dns_origin.empty()) {
        auto origin = wire::DnsName::parse(options.dns_origin);
        if (!origin) return tl::unexpected(origin.error());
        config.dns_origin = std::move(*origin);
    }
    if (!options.pkarr.empty()) {
        auto place = host::parse_http_url(options.pkarr);
        if (!place) return tl::unexpected(place.error());
        config.pkarr = std::move(*place);
    }
    auto bootstrap = parse_all(options.dht_bootstrap, parse_host_port);
    if (!bootstrap) return tl::unexpected(bootstrap.error());
    config.dht_bootstrap = std::move(*bootstrap);
    for (const std::string& text : options.seeds)
        if (const auto seed = parse_seed(text); seed && !seed->host.empty())
            config.named_seeds.push_back({seed->addr.id, seed->host, seed->port});
    return config;
}

// Call once the ticket is known, which may make the node a leaf.
base::Status check_leaf(const host::HostConfig& config) {
    const stack::MeshConfig& mesh = *config.stack.mesh;
    const char* conflict = mesh.type == node::kGatewayType     ? "be a gateway"
                           : !config.stack.topics.keep.empty() ? "keep the events of others"
                           : config.serve_relay                ? "serve a relay"
                                                               : nullptr;
    return mesh.is_leaf && conflict != nullptr ? base::invalid(std::string("leaf: cannot ") + conflict)
                                               : base::Status();
}

host::OtelEnvironment environment() {
    return host::read_otel_environment(io::variable);
}

}  // namespace

base::Result<host::HostConfig> host_config(const NodeOptions& options, std::uint64_t started_unix_ms) {
    auto mesh = mesh_config(options, started_unix_ms);
    if (!mesh) return tl::unexpected(mesh.error());
    auto bind = parse_all(options.bind, wire::parse_bind);
    if (!bind) return tl::unexpected(bind.error());
    host::HostConfig config;
    std::vector<std::string> addresses;
    for (const std::string& text : options.advertise) {
        const auto name = wire::DnsAddr::parse(text);
        if (name && config.dns_name) return base::invalid("advertise: takes only one DNS name");
        name ? void(config.dns_name = name) : addresses.push_back(text);
    }
    auto advertise = parse_all(addresses, parse_advertised);
    if (!advertise) return tl::unexpected(advertise.error());
    for (const std::string& name : options.open) {
        const auto swarm = base::SwarmId::parse(name);
        if (std::ranges::count(options.alpns, name) == 0 && (!swarm || swarm->hex() != name))
            return base::invalid("open '" + base::printable(name) + "': is neither one of the ALPNs nor a swarm");
    }
    if (options.drain.count() < 0 || options.drain > std::chrono::hours(1))
        return base::invalid("drain: must be 0 to 1 h");
    config.drain = options.drain;
    if (const auto set = set_relays(config, options.relays, options.relay_ca.string()); !set)
        return tl::unexpected(set.error());
    config.serve_relay = options.serve_relay;
    config.advertise = std::move(*advertise);
    config.bind = std::move(*bind);
    if (options.stream_outage.count() < 0 || options.stream_outage > std::chrono::hours(24))
        return base::invalid("stream outage: must be 0 to 24 h");
    if (options.stream_memory_mib == 0) return base::invalid("stream memory: must be at least 1 MiB");
    config.stack.quic.outage_max = options.stream_outage;
    config.stack.quic.limits.stream_memory_bytes = std::uint64_t{options.stream_memory_mib} << 20U;
    if (const auto set = set_event_logs(config, options); !set) return tl::unexpected(set.error());
    if (const auto valid = stack::check_module_settings(options.service_settings); !valid)
        return tl::unexpected(valid.error());
    const auto observers = parse_all(options.observers, base::EndpointId::parse);
    const auto managers = parse_all(options.managers, base::EndpointId::parse);
    if (!observers || !managers) return tl::unexpected(observers ? managers.error() : observers.error());
    config.management = {
        {observers->begin(), observers->end()}, {managers->begin(), managers->end()}, options.remote_rules};
    config.stack.settings = options.service_settings;
    config.stack.quic.alpns = options.alpns;
    config.stack.mesh = std::move(*mesh);
    return config;
}

NodeStart::NodeStart(Loop& loop, const NodeOptions& options, const std::optional<Before>& before)
    : loop_(loop),
      options_(options),
      telemetry_(std::make_unique<host::NodeTelemetry>(loop.runtime(), environment(), options.clock_offset)),
      recorder_(telemetry_->recorder()),
      root_(recorder_.begin_at(spans::kReady, before ? unix_ns(before->began) : recorder_.unix_ns())),
      steps_(recorder_, root_, before ? unix_ns(before->began) : recorder_.unix_ns()) {
    if (before) {
        steps_.end_at(steps_.begin(spans::kSettingsLoaded), unix_ns(before->settings_loaded));
        steps_.end(steps_.begin(spans::kTelemetryStarted));
    }
}

NodeStart::~NodeStart() = default;

std::uint64_t NodeStart::unix_ns(Instant instant) const {
    const auto ago = std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::steady_clock::now() - instant);
    return telemetry_->clock().unix_ns() - static_cast<std::uint64_t>(ago.count());
}

Result<std::unique_ptr<Node>> NodeStart::run(const Announce& announce) {
    for (const auto step : {&NodeStart::open_identity, &NodeStart::create, &NodeStart::publish}) {
        if (const auto done = (this->*step)(); !done) {
            recorder_.end(std::move(root_.fail(done.error().message)));
            return tl::unexpected(done.error());
        }
    }
    return finish(announce);
}

host::Host& NodeStart::host_of(Node& node) {
    return node.impl().host();
}

Result<std::unique_ptr<Node>> NodeStart::finish(const Announce& announce) {
    telemetry::OpenSpan span = steps_.begin(spans::kAnnounced);
    host::NodeTelemetry& telemetry = *telemetry_;
    host::Host& host = impl_->host();
    const telemetry::Resource who = resource();
    describe_root();
    warn_if_open();
    impl_->set_telemetry(std::move(telemetry_));
    MeshPart& part = mesh_of(*impl_);
    std::unique_ptr<Node> node(new Node(loop_, std::move(impl_)));
    part.set_node(*node);
    const bool announced = !announce || announce(*node);
    steps_.end(std::move(span));
    recorder_.end_at(std::move(root_), steps_.at());
    if (!announced)
        return tl::unexpected(Error{Error::Code::failed, "standard output: the ready line cannot be written"});
    telemetry.start_export(who, [&host, &telemetry] { return host::collect_metrics(host, telemetry); });
    host.touch();
    return node;
}

base::Status NodeStart::fail_step(telemetry::OpenSpan step, base::Error error) {
    step.fail(error.message);
    steps_.end(std::move(step));
    return tl::unexpected(std::move(error));
}

base::Status NodeStart::open_identity() {
    std::error_code error;
    const bool minted = options_.data_dir.empty() || !std::filesystem::exists(options_.data_dir / "key", error);
    telemetry::OpenSpan span = steps_.begin(minted ? spans::kIdentityMinted : spans::kIdentityLoaded);
    auto key = base::Result<base::SecretKey>(key_ ? *key_ : base::SecretKey::generate());
    if (!options_.data_dir.empty()) {
        auto opened = host::DataDir::open(options_.data_dir);
        if (!opened) return fail_step(std::move(span), opened.error());
        data_dir_ = std::move(*opened);
        key = data_dir_->load_or_mint_key();
    }
    if (!key) return fail_step(std::move(span), key.error());
    span.set("node_id", key->id().hex()).set("path", options_.data_dir.string());
    steps_.end(std::move(span));
    key_.emplace(std::move(*key));
    return {};
}

base::Status NodeStart::create() {
    telemetry::OpenSpan span = steps_.begin(spans::kMeshConfigured);
    auto config = host_config(options_, telemetry_->clock().unix_ns() / 1'000'000);
    if (!config) return fail_step(std::move(span), config.error());
    if (const auto loaded = load_state(*config); !loaded) return fail_step(std::move(span), loaded.error());
    if (const auto valid = check_leaf(*config); !valid) return fail_step(std::move(span), valid.error());
    if (options_.dumbpipe) host::speak_dumbpipe(*config);
    steps_.end(std::move(span));
    config->telemetry = telemetry_.get();
    config->boot = &steps_;
    auto impl = Endpoint::Impl::start(loop_.runtime(), *config, *key_);
    if (!impl) return tl::unexpected(impl.error());
    impl_ = std::move(*impl);
    return {};
}

base::Status NodeStart::publish() {
    telemetry::OpenSpan span = steps_.begin(spans::kControlStarted);
    auto part = std::make_unique<MeshPart>(impl_->host(), options_, std::move(data_dir_));
    part->save_state(admission_settings(), former_);
    const auto discovery = discovery_config(options_);
    if (!discovery) return fail_step(std::move(span), discovery.error());
    if (const auto set = part->set_forwarding(options_.forwarding); !set)
        return fail_step(std::move(span), set.error());
    part->start_discovery(*key_, *discovery);
    part->publish();
    steps_.end(std::move(span));
    impl_->set_tap(std::move(part));
    return {};
}

stack::AdmissionSettings NodeStart::admission_settings() const {
    return {options_.mesh, options_.type, options_.authority, options_.second_authority, options_.tickets};
}

base::Status NodeStart::load_state(host::HostConfig& config) {
    io::Runtime& runtime = loop_.runtime();
    const auto warn = [&](const std::string& line) {
        runtime.log().write(io::LogLevel::warn, "node.state", "%s", line.c_str());
    };
    host::DirectoryFiles files(options_.data_dir);
    auto loaded =
        stack::load_state(key_->id(), admission_settings(), data_dir_ ? &files : nullptr, *config.stack.mesh, warn);
    if (!loaded) return tl::unexpected(loaded.error());
    former_ = std::move(*loaded);
    config.former = former_.listened;
    node::AdmissionConfig& admission = config.stack.mesh->admission;
    admission.open = options_.open;
    // A negative offset wraps modulo 2^64, so the addition below still works.
    const auto offset = static_cast<std::uint64_t>(options_.clock_offset.count());
    admission.wall = [&runtime, offset](base::TimePoint) {
        return base::WallTime{runtime.wall_now().unix_ms + offset};
    };
    if (data_dir_)
        admission.keep = [files](std::string_view name, base::ByteView value) mutable {
            return stack::write_stored(files, name, value);
        };
    return {};
}

telemetry::Resource NodeStart::resource() const {
    return {{{"service.name", impl_->stack().node().type()},
             {"service.namespace", "grapevine"},
             {"service.instance.id", impl_->stack().id().hex()},
             {"service.version", cli::version_number()},
             {"host.name", io::host_name()},
             {"process.pid", std::to_string(io::process_id())},
             {"mesh.id", options_.mesh},
             {"mesh.node.name", impl_->stack().node().own_name()}}};
}

void NodeStart::warn_if_open() {
    if (impl_->stack().services()->admission.authority()) return;
    if (std::ranges::all_of(impl_->host().bound(), &base::SocketAddr::is_loopback)) return;
    loop_.runtime().log().write(
        io::LogLevel::warn, "node.admission",
        "mesh %s is open: anybody who reaches this node's port can join it, read its topics and "
        "take any type; 'grapevine init' makes a closed mesh",
        options_.mesh.c_str());
}

void NodeStart::describe_root() {
    root_.set("node_id", impl_->stack().id().hex())
        .set("node_name", impl_->stack().node().own_name())
        .set("node_type", impl_->stack().node().type())
        .set("mesh_id", options_.mesh)
        .set("version", cli::version_number());
    if (const auto addrs = impl_->host().addrs(); !addrs.empty()) root_.set("bind_addr", addrs.front().text());
}

}  // namespace grapevine
