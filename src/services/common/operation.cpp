#include "services/common/operation.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"

namespace grapevine::services {

Parameter Parameter::required() const {
    Parameter copy = *this;
    copy.is_required = true;
    return copy;
}

Parameter Parameter::local() const {
    Parameter copy = *this;
    copy.is_local = true;
    return copy;
}

Parameter Parameter::secret() const {
    Parameter copy = *this;
    copy.is_secret = true;
    return copy;
}

bool Parameter::accepts(const boost::json::value& value) const {
    const auto fits = [&](auto number) {
        return std::cmp_less_equal(range.low, number) && std::cmp_less_equal(number, range.high);
    };
    const auto has_text = [](const auto& member) { return member.value().is_string(); };
    switch (type) {
        case Type::text: return value.is_string() && (range.high == 0 || fits(value.get_string().size()));
        case Type::choice:
            return value.is_string() && std::ranges::count(choices, std::string_view(value.get_string())) > 0;
        case Type::texts:
            return value.is_array() && std::ranges::all_of(value.get_array(), &boost::json::value::is_string);
        case Type::text_map: return value.is_object() && std::ranges::all_of(value.get_object(), has_text);
        case Type::object: return value.is_object();
        case Type::objects:
            return value.is_array() && std::ranges::all_of(value.get_array(), &boost::json::value::is_object);
        case Type::flag: return value.is_bool();
        case Type::integer:
            return value.is_int64() ? fits(value.get_int64()) : value.is_uint64() && fits(value.get_uint64());
        case Type::real: break;
    }
    return value.is_number();
}

std::string Parameter::rule() const {
    const std::string low = std::to_string(range.low), high = std::to_string(range.high);
    switch (type) {
        case Type::text: return range.high == 0 ? "a string" : "a string of " + low + " to " + high + " bytes";
        case Type::texts: return "a list of strings";
        case Type::text_map: return "an object of strings";
        case Type::object: return "an object";
        case Type::objects: return "a list of objects";
        case Type::flag: return "true or false";
        case Type::integer: return "a number " + (range.low == 0 ? "up" : "from " + low) + " to " + high;
        case Type::real: return "a number";
        case Type::choice: break;
    }
    return "one of " + base::joined(choices);
}

base::Result<Arguments> Arguments::check(const Operation& operation, boost::json::object given) {
    std::vector<std::string_view> names;
    for (const Parameter& parameter : operation.parameters)
        names.push_back(parameter.name);
    for (const auto& member : given)
        if (std::ranges::count(names, std::string_view(member.key())) == 0)
            return base::invalid("request: unknown argument '" + base::printable(member.key()) + "'" +
                                 base::did_you_mean(member.key(), names));
    for (const Parameter& parameter : operation.parameters) {
        const boost::json::value* value = given.if_contains(parameter.name);
        if (value == nullptr ? parameter.is_required : !parameter.accepts(*value))
            return base::invalid("request: '" + std::string(parameter.name) + "' must be " + parameter.rule() +
                                 (value == nullptr ? ", and is missing" : ""));
    }
    return Arguments(operation, std::move(given));
}

const Parameter& Arguments::parameter(std::string_view name) const {
    const auto found = std::ranges::find(operation_->parameters, name, &Parameter::name);
    GRAPEVINE_ASSERT(found != operation_->parameters.end(), "a handler reads only the parameters that it declares");
    return *found;
}

std::string Arguments::text(std::string_view name) const {
    return has(name) ? std::string(at(name).get_string()) : std::string();
}

std::vector<std::string> Arguments::texts(std::string_view name) const {
    return base::texts_in(given_, parameter(name).name);
}

void Call::run(const Reply& reply) const {
    if (const auto* immediate = std::get_if<Operation::Immediate>(&operation().run)) return reply((*immediate)(*this));
    std::get<Operation::Waiting>(operation().run)(*this, reply);
}

std::string encode_control_answer(const CallResult& result) {
    if (!result) return encode_control_error(result.error());
    return boost::json::serialize(*result).insert(1, result->empty() ? R"("ok":true)" : R"("ok":true,)");
}

std::string_view name(base::ErrorCode code) {
    switch (code) {
        case base::ErrorCode::failed: return "failed";
        case base::ErrorCode::invalid: return "invalid";
        case base::ErrorCode::not_found: return "not_found";
        case base::ErrorCode::exhausted: return "exhausted";
        case base::ErrorCode::busy: return "busy";
        case base::ErrorCode::denied: return "denied";
    }
    return "failed";
}

base::ErrorCode error_code(std::string_view text) {
    using base::ErrorCode;
    for (const ErrorCode code :
         {ErrorCode::invalid, ErrorCode::not_found, ErrorCode::exhausted, ErrorCode::busy, ErrorCode::denied})
        if (name(code) == text) return code;
    return ErrorCode::failed;
}

std::string encode_control_error(const base::Error& error) {
    return boost::json::serialize(boost::json::object{
        {"ok", false}, {"error", boost::json::object{{"code", name(error.code)}, {"message", error.message}}}});
}

base::Error error_in(const boost::json::object& answer, std::string_view who) {
    const boost::json::object* error = base::object_in(answer, "error");
    const boost::json::object detail = error != nullptr ? *error : boost::json::object();
    const std::string message = base::text_in(detail, "message");
    return {error_code(base::text_in(detail, "code")),
            message.empty() ? std::string(who) + ": refused without a reason" : message};
}

base::Result<boost::json::object> decode_control_answer(std::string_view subject, std::string_view line) {
    auto object = base::parse_json_object(subject, line);
    if (!object) return object;
    const boost::json::value* ok = object->if_contains("ok");
    if (ok == nullptr || !ok->is_bool()) return base::fail(std::string(subject) + ": an answer without 'ok'");
    if (!ok->get_bool()) return tl::unexpected(error_in(*object, subject));
    object->erase("ok");
    return object;
}

}  // namespace grapevine::services
