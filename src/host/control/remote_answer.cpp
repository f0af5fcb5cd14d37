#include "host/control/remote_answer.hpp"

#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "host/control/control_request.hpp"

namespace grapevine::host {

namespace {

// The length of the character at the start of valid UTF-8, if it must not reach a terminal; otherwise 0.
std::size_t unsafe_length(std::string_view text) {
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    if (byte(0) < 0x20 || byte(0) == 0x7f) return 1;
    if (byte(0) == 0xc2) return byte(1) < 0xa0 ? 2 : 0;
    if (byte(0) != 0xe2) return 0;
    const unsigned point = 0x2000U | (byte(1) & 0x3fU) << 6U | (byte(2) & 0x3fU);
    const auto is_in = [&](unsigned first, unsigned last) { return point >= first && point <= last; };
    return is_in(0x200b, 0x200f) || is_in(0x2028, 0x202e) || is_in(0x2066, 0x2069) ? 3 : 0;
}

std::string safe_text(std::string_view text) {
    std::string out;
    out.reserve(text.size());
    while (!text.empty()) {
        const std::size_t length = unsafe_length(text);
        length > 0 ? out += "\xef\xbf\xbd" : out += text.front();
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return out;
}

void make_safe(boost::json::value& value) {
    if (value.is_string()) value = safe_text(value.get_string());
    if (boost::json::array* items = value.if_array())
        for (boost::json::value& item : *items)
            make_safe(item);
    if (!value.is_object()) return;
    boost::json::object members;
    for (auto& member : value.get_object())
        make_safe(members[safe_text(member.key())] = std::move(member.value()));
    value = std::move(members);
}

}  // namespace

Subject subject_of_answer(std::string_view request) {
    const auto arguments = decode_control_request(request);
    if (!arguments || arguments->operation().access != services::Operation::Access::reads) return Subject::other;
    const auto is_target = [](const services::Parameter& one) { return one.name == "name" && one.is_required; };
    return std::ranges::any_of(arguments->operation().parameters, is_target) ? Subject::other : Subject::author;
}

bool has_secret(std::string_view request) {
    const auto arguments = decode_control_request(request);
    return arguments && std::ranges::any_of(arguments->operation().parameters, [&](const services::Parameter& one) {
               return one.is_secret && arguments->has(one.name);
           });
}

base::Result<std::string> checked_remote_line(std::string_view line, const RemoteNode& author, Subject subject) {
    auto parsed = base::parse_json_object(author.name + ": its answer", line);
    if (!parsed) return base::fail(parsed.error().message);
    boost::json::value value = std::move(*parsed);
    make_safe(value);
    boost::json::object& object = value.get_object();
    const auto correct = [&](std::string_view member, const std::string& truth) {
        if (object.contains("ok") && object.contains(member)) object[member] = truth;
    };
    correct("node", author.name);
    correct("by", author.name);
    if (subject == Subject::author) {
        correct("name", author.name);
        correct("id", author.id);
        correct("host", author.host);
    }
    return boost::json::serialize(value);
}

}  // namespace grapevine::host
