#pragma once

// Carries the TCP and Unix connections of unmodified programs over named streams (docs/concepts/forwarding.md). It
// *exposes* local backends as services, and *forwards* local listeners to services. It uses the node as any application
// does.
//
// Rules
//  1. A stream is accepted only if a rule allows its caller, and only after the backend has accepted the connection.
//     Otherwise it is refused with the reason, and the caller's node tries another instance.
//  2. New rules end only the connections that they no longer permit. A rule of the settings or of the saved file that
//     cannot take effect, such as a forward whose address is in use, is named by health and tried every kRetryEvery.
//     The other rules take effect meanwhile.
//  3. A command's change is saved before it takes effect, unless it is temporary. If any part of it fails, nothing
//     changes. saved_rules.hpp says what wins between commands and settings.
//  4. Each connection that ends is counted by cause, and gets a span. A failure is also logged, and the last
//     kFailuresKept are kept. Denied callers are evicted from that list first, since anybody can cause a denial.
//  5. A dumbpipe cannot name a service. It gets the service whose rule allows it, so only one rule may do so.
//
// The node's stream limits bound the connections (services/delivery/byte_streams.hpp). A connection may outlast its
// stream while it holds data that its program has not read. New connections fail while such data adds up to the memory
// limit for all streams.

#include <array>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "services/forward/dumbpipe.hpp"
#include "services/forward/forward_rules.hpp"
#include "services/forward/local_proxy.hpp"
#include "services/forward/saved_rules.hpp"
#include "services/forward/tunnel.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::services::forward {

// `exhausted`: a node had no descriptor or no stream left.
enum class ForwardEnd : std::uint8_t { finished, reset, not_offered, not_allowed, no_path, backend_refused, exhausted };
inline constexpr std::array<std::string_view, 7> kForwardEnds{
    "finished", "reset", "not_offered", "not_allowed", "no_path", "backend_refused", "exhausted"};

struct ForwardedRow {
    std::uint64_t number = 0;
    StreamSide side = StreamSide::ours;  // Who opened it.
    std::string name;                    // The target name, as the opener gave it.
    std::string local;                   // The address of the client, or of the backend.
    base::TimePoint began;
    std::optional<Caller> peer{};  // For outgoing and dumbpipe connections, only the id, once known.
    std::uint64_t sent = 0, received = 0;
    ForwardEnd end = ForwardEnd::finished;  // Valid if the connection failed.
    std::string reason{};
};

class Forwarder {
public:
    static constexpr std::size_t kFailuresKept = 256;
    // Limit per listener on connections waiting for a stream. Further clients wait in the listen backlog.
    static constexpr std::size_t kOpeningMax = 512;

    static constexpr base::Duration kRetryEvery = std::chrono::seconds(3);
    // How long health names a backend after it has refused a connection, unless it accepts one.
    static constexpr base::Duration kBackendDownFor = std::chrono::minutes(5);

    struct Config {
        std::uint64_t unread_max = 0;    // Bytes.
        std::uint64_t first_number = 0;  // Random, so that the numbers of connections differ across restarts.
        bool speaks_dumbpipe = false;
        telemetry::Recorder* recorder = nullptr;
    };
    Forwarder(const Parts& parts, const Config& config);

    // Call before configure(), if the node has a data directory. `saved` is the content of kRulesFile, or not_found.
    using Save = std::function<base::Status(std::string_view text)>;
    void restore(const std::string& subject, const base::Result<std::string>& saved, Save save);
    // Replaces the rules of the settings. Fails without a change if a backend is itself a forward, the application
    // already serves the service, there are too many rules, or a rule needs Config::speaks_dumbpipe.
    base::Status configure(ForwardRules settings);
    // Fails if a listener of these rules is not open.
    [[nodiscard]] base::Status check_listening(const ForwardRules& rules) const;

    // The changes of commands. They also fail if an address cannot be bound, if the change cannot be saved, and with
    // not_found if there is no rule to remove.
    enum class Lasts : std::uint8_t { until_changed, until_stopped };
    base::Status add(ForwardRules rules, Lasts lasts);
    // Adds entries to the access rule of an exposed service, and then takes others out.
    base::Status change_callers(const std::string& service, std::vector<std::string> added,
                                std::vector<std::string> removed, Lasts lasts);
    base::Status remove_exposed(const std::string& service, Lasts lasts);
    base::Status remove_forward(const StreamAddr& listen, Lasts lasts);

    // Accepts no more connections, and calls `done` in a later turn, when the open ones have ended or after `limit`. If
    // none is open, it calls `done` at once.
    void drain(base::Duration limit, std::function<void()> done);

    [[nodiscard]] const SavedRules& lasting() const { return lasting_; }
    // Why a listener of the rules is not open; empty if it is.
    [[nodiscard]] std::string why_not_listening(const StreamAddr& listen) const;
    [[nodiscard]] const ForwardRules& rules() const { return rules_; }
    // Returns warnings about a rule that may not do what its author expects.
    [[nodiscard]] std::vector<std::string> warnings(const std::string& service, const ExposeRule& rule) const;

    // Connects a control client's socket to a service. The client first gets one line that says whether the stream
    // opened, and then the stream's data.
    void dial(const std::string& name, SocketPtr socket);

    // `event` is the variant of all node events. Returns true if the forwarder consumed it.
    template <typename Event>
    bool on_event(Event& event) {
        if (auto* of_quic = std::get_if<quic::Event>(&event)) return speaks_dumbpipe_ && on_quic_event(*of_quic);
        if (auto* of_stream = std::get_if<ByteStreamEvent>(&event)) return on_stream_event(*of_stream);
        const auto* report = std::get_if<DeliveryReport>(&event);
        return report != nullptr && on_report(*report);
    }

    [[nodiscard]] std::vector<ForwardedRow> connections() const;
    [[nodiscard]] const std::list<ForwardedRow>& failures() const { return failures_; }
    // The most recently ended dials, successful or not.
    [[nodiscard]] const std::list<ForwardedRow>& dials() const { return dials_; }
    void add_counters(std::vector<node::NamedCounter>& counters) const;

private:
    using Key = std::variant<ByteStreamRef, DumbpipeRef>;
    struct Connection {
        ForwardedRow row;
        std::optional<StreamAddr> listener;  // Outgoing connections only, except dials.
        SocketPtr client{};                  // Outgoing only, until the stream is open.
        std::unique_ptr<Pending> dial{};     // Incoming only, until the stream is open.
        std::unique_ptr<TunnelStream> stream{};
        std::vector<ByteStreamEvent> early{};  // Dumbpipe events that came before the backend connected.
        std::unique_ptr<Tunnel> tunnel{};
        std::size_t unread = 0;               // Bytes unread when the stream ended.
        std::optional<ProxyDialect> proxy{};  // Set if the client came through a proxy port.
        base::Bytes unsent{};                 // What that client has sent for the service, until the stream is open.
    };
    struct ProxyClient {
        StreamAddr listener;
        std::string from;
        SocketPtr socket;
        ProxyHandshake handshake;
        std::unique_ptr<Pending> timeout;
    };
    struct Listening {
        std::unique_ptr<Listener> socket;  // Null while the address cannot be bound, and while draining.
        base::Error error{};
        std::size_t opening = 0;
    };

    // forwarder_rules.cpp
    base::Status change(const std::function<void(ForwardRules&)>& edit, Lasts lasts);
    base::Status save(const SavedRules& lasting);
    void save_or_retry();
    void pin_later_names();
    [[nodiscard]] ForwardRules usable(std::map<std::string, std::string>& troubles) const;
    void enforce();
    void retry_later();
    [[nodiscard]] base::Status check(const ForwardRules& rules) const;
    [[nodiscard]] base::Status check_dumbpipes(const ForwardRules& rules) const;
    void listen(const StreamAddr& addr);
    void offer(const ForwardRules& rules);
    [[nodiscard]] const ExposeRule* rule_for(std::string_view name) const;
    [[nodiscard]] bool is_permitted(const Key& key, const Connection& connection) const;

    // forwarder_proxy.cpp
    void greet_proxy_client(const StreamAddr& listener, SocketPtr socket, const std::string& from);
    void read_proxy_client(std::uint64_t number);
    [[nodiscard]] ProxyClient take_proxy_client(std::uint64_t number);
    static void tell_proxy_client(const Connection& connection, const ForwardedRow& row);

    // forwarder_dumbpipe.cpp
    void dial_dumbpipe(Connection connection);
    bool on_quic_event(quic::Event& event);
    void on_dumbpipe_connected(const quic::Connected& event);
    void on_dumbpipe_opened(const quic::StreamOpened& event);
    void on_dumbpipe_closed(quic::ConnectionRef connection, quic::Event& event);
    void on_dumbpipe_event(DumbpipeRef key, quic::Event& event);
    void close_forbidden_dumbpipes();
    // Returns null if no rule allows this dumbpipe.
    [[nodiscard]] const std::string* service_of_dumbpipe(const base::EndpointId& id) const;
    [[nodiscard]] bool has_room_for_dumbpipe(StreamSide side) const;

    bool on_stream_event(ByteStreamEvent& event);
    bool on_report(const DeliveryReport& report);
    void open(std::optional<StreamAddr> listener, const std::string& name, base::Result<SocketPtr> client,
              const std::string& from);
    void open(Connection connection);
    void submit(Connection connection);
    void begin_opening(const StreamAddr& listener);
    void end_opening(const StreamAddr& listener);
    void on_opened(const ByteStreamRef& stream, const delivery::Finished& finished);
    void on_call(const delivery::Handle& call, const ExposeRule& rule);
    void dial_backend(const Key& key, const StreamAddr& backend);
    void on_backend(const Key& key, base::Result<SocketPtr> socket);
    void note_backend(const std::string& service, const base::Result<SocketPtr>& socket);
    void forget_backend(std::string service);
    void join_client(const Key& key);
    void join(const Key& key, SocketPtr socket, base::Bytes first);
    void pass_on(Connection& connection, ByteStreamEvent& event);
    // Ends the connection, in any state.
    void end(Key key, ForwardEnd how, const std::string& reason);
    void record(const Connection& connection, ForwardEnd how, const std::string& reason);
    [[nodiscard]] static ForwardedRow row_of(const Connection& connection);

    Parts parts_;
    telemetry::Recorder* recorder_;
    std::uint64_t unread_max_, unread_ = 0;
    bool speaks_dumbpipe_;
    SavedRules lasting_;
    ForwardRules wanted_;  // lasting_.rules, with temporary changes.
    ForwardRules rules_;   // Those of wanted_ that fit the node's settings.
    Save save_;
    bool is_saved_ = true, is_file_damaged_ = false;
    std::unique_ptr<Pending> retry_, drain_end_;
    std::function<void()> drained_;
    bool is_draining_ = false;
    std::map<std::uint64_t, ProxyClient> proxy_clients_;  // By number. They count as opening at their listener.
    std::map<StreamAddr, Listening> listeners_;
    std::map<std::string, std::unique_ptr<Pending>> backends_down_;  // By service. The timer ends the issue.
    std::map<Key, Connection> connections_;
    std::map<quic::ConnectionRef, base::EndpointId> dumbpipes_;  // Incoming dumbpipes allowed by a rule.
    std::list<ForwardedRow> failures_, dials_;
    std::uint64_t numbers_;
    std::array<std::uint64_t, kForwardEnds.size()> ended_{};
};

}  // namespace grapevine::services::forward
