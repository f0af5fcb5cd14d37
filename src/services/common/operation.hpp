#pragma once

// An *operation* is something that users can ask of a running node, with arguments and a result in JSON. A service
// declares it once, in its Module (module.hpp). The control socket, `grapevine call`, the console, Node::call() and its
// counterparts in C and Python, and the reference are all served from that declaration.
//
// Arguments are checked against the parameters before a handler runs, so a handler need not check types or ranges.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <typeindex>
#include <variant>
#include <vector>
#include "base/ids.hpp"
#include "base/json.hpp"
#include "base/result.hpp"
#include "base/time.hpp"

namespace grapevine::services {

inline constexpr std::int64_t kExactInJsonMax = std::int64_t{1} << 53U;
inline constexpr std::int64_t kNameArgumentMax = 256;  // Bytes.

struct Parameter {
    enum class Type : std::uint8_t { text, choice, texts, text_map, flag, integer, real, object, objects };
    struct Range {
        std::int64_t low = 0, high = 0;
    };

    std::string_view name, help;
    Type type = Type::text;
    Range range{};              // Bounds an integer's value or a text's length. {0, 0} allows any text.
    std::int64_t fallback = 0;  // The default for an absent integer.
    std::vector<std::string_view> choices{};
    bool is_required = false;
    bool is_local = false;   // Another node may not give it.
    bool is_secret = false;  // It is left out of the audit log.

    static Parameter text(std::string_view name, std::string_view help, std::int64_t bytes_max = 0) {
        return {name, help, Type::text, {bytes_max > 0 ? 1 : 0, bytes_max}};
    }
    static Parameter choice(std::string_view name, std::string_view help, std::vector<std::string_view> choices) {
        return {name, help, Type::choice, {}, 0, std::move(choices)};
    }
    static Parameter texts(std::string_view name, std::string_view help) { return {name, help, Type::texts}; }
    static Parameter flag(std::string_view name, std::string_view help) { return {name, help, Type::flag}; }
    static Parameter integer(std::string_view name, std::string_view help, Range range, std::int64_t fallback = 0) {
        return {name, help, Type::integer, range, fallback};
    }
    [[nodiscard]] Parameter required() const;
    [[nodiscard]] Parameter local() const;
    [[nodiscard]] Parameter secret() const;

    [[nodiscard]] bool accepts(const boost::json::value& value) const;
    // Describes the accepted values: "a number from 1 to 10".
    [[nodiscard]] std::string rule() const;
};

class Call;
using CallResult = base::Result<boost::json::object>;
// Ends a call. Call it once, now or later, on the node's thread. It never calls back into the node.
using Reply = std::function<void(CallResult)>;

struct Operation {
    // What an operation does. That decides which other nodes may ask for it, and whether it is in the audit log.
    enum class Access : std::uint8_t {
        reads,            // For nodes that may observe.
        changes,          // For nodes that may manage.
        opens_network,    // Likewise, but only if this node has agreed to remote rules.
        changes_locally,  // For no other node.
        uses,             // For no other node: it acts in this node's name, and changes no setting.
    };
    using Immediate = CallResult (*)(const Call& call);
    using Waiting = void (*)(const Call& call, const Reply& reply);  // Copy `reply` to keep it.

    std::string_view name, summary;
    Access access = Access::changes;
    std::vector<Parameter> parameters{};
    std::string_view result{};  // The JSON members of the result, such as "name, nodes[]".
    std::variant<Immediate, Waiting> run;
    // For an operation that turns its control connection into a stream: the equivalent library function.
    std::string_view library_function{};

    [[nodiscard]] bool is_change() const { return access != Access::reads && access != Access::uses; }
};

// The checked arguments of one operation. An absent one is empty, false, or its parameter's fallback.
class Arguments {
public:
    // `operation` must outlive the result. Errors name the argument and its rule.
    static base::Result<Arguments> check(const Operation& operation, boost::json::object given);

    [[nodiscard]] const Operation& operation() const { return *operation_; }
    [[nodiscard]] bool has(std::string_view name) const { return given_.contains(parameter(name).name); }
    [[nodiscard]] const boost::json::value& at(std::string_view name) const { return given_.at(name); }
    [[nodiscard]] std::string text(std::string_view name) const;
    [[nodiscard]] std::vector<std::string> texts(std::string_view name) const;
    [[nodiscard]] bool flag(std::string_view name) const { return has(name) && at(name).get_bool(); }
    template <typename T = std::int64_t>
    [[nodiscard]] T integer(std::string_view name) const {
        return static_cast<T>(has(name) ? at(name).to_number<std::int64_t>() : parameter(name).fallback);
    }
    [[nodiscard]] std::chrono::milliseconds milliseconds(std::string_view name) const {
        return integer<std::chrono::milliseconds>(name);
    }
    // Applies `parse` to a text, and adds the argument's name to its error.
    template <typename Parse>
    [[nodiscard]] auto parsed(std::string_view name, Parse parse) const {
        auto value = parse(text(name));
        if (!value) value.error().message.insert(0, "request: '" + std::string(name) + "': ");
        return value;
    }

private:
    Arguments(const Operation& operation, boost::json::object given)
        : operation_(&operation), given_(std::move(given)) {}
    [[nodiscard]] const Parameter& parameter(std::string_view name) const;

    const Operation* operation_;
    boost::json::object given_;
};

// The objects of one node that handlers may use, by type: each service, its NodeView, and what the host adds.
class Components {
public:
    template <typename... T>
    void add(T&... components) {
        (all_.emplace(typeid(T), &components), ...);
    }
    // Registers the component under its most derived type.
    template <typename Base>
    void add_derived(Base& component) {
        all_.emplace(typeid(component), dynamic_cast<void*>(&component));
    }
    template <typename T>
    [[nodiscard]] T& get() const {
        return *static_cast<T*>(all_.at(typeid(T)));
    }

private:
    std::map<std::type_index, void*> all_;
};

// Where a call comes from.
struct Asker {
    std::uint64_t client = 0;                // The connection to the control socket; 0 for the application.
    std::optional<base::EndpointId> node{};  // Set if that connection comes from another node.
};

// The argument of a handler. It is valid until the handler returns; the components live as long as the node.
class Call : public Arguments {
public:
    Call(Arguments arguments, const Components& components, base::TimePoint now, const Asker& asker)
        : Arguments(std::move(arguments)), components_(components), now_(now), asker_(asker) {}

    template <typename T>
    [[nodiscard]] T& use() const {
        return components_.get<T>();
    }
    [[nodiscard]] base::TimePoint now() const { return now_; }
    [[nodiscard]] std::uint64_t client() const { return asker_.client; }
    [[nodiscard]] const std::optional<base::EndpointId>& asker() const { return asker_.node; }
    void run(const Reply& reply) const;

private:
    const Components& components_;
    base::TimePoint now_;
    Asker asker_;
};

// A result as a line of the control socket: {"ok":true,...} or {"ok":false,"error":{"code":...,"message":...}}.
std::string encode_control_answer(const CallResult& result);
std::string encode_control_error(const base::Error& error);
// Returns the error in a failed answer. `who` names the sender, in case the answer gives no reason.
base::Error error_in(const boost::json::object& answer, std::string_view who = "node");
// Returns the answer without its "ok" member, or the error it carries. `subject` prefixes the error for a malformed
// answer.
base::Result<boost::json::object> decode_control_answer(std::string_view subject, std::string_view line);

std::string_view name(base::ErrorCode code);

// Returns the error code with this name, or `failed` if there is none.
base::ErrorCode error_code(std::string_view name);

}  // namespace grapevine::services
