#include "host/stack/state/trust_file.hpp"

#include <utility>

#include "base/blake3.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::stack {

namespace {

constexpr std::string_view kOpen = "open";

std::string trust_text(const Trust& trust) {
    if (!trust.authority) return std::string(kOpen);
    return trust.authority->hex() + (trust.second ? "," + trust.second->hex() : "");
}

std::string checksum_of(std::string_view line) {
    return base::hex_encode(base::blake3(base::as_bytes(line))).substr(0, 8);
}

std::optional<Trust> parse_trust(std::string_view text) {
    if (text == kOpen) return Trust{};
    const std::size_t comma = text.find(',');
    const auto first = base::EndpointId::parse(text.substr(0, comma));
    if (!first || comma == std::string_view::npos)
        return first ? std::optional(Trust{*first, std::nullopt}) : std::nullopt;
    const auto second = base::EndpointId::parse(text.substr(comma + 1));
    return second && *second != *first ? std::optional(Trust{*first, *second}) : std::nullopt;
}

}  // namespace

std::string encode_trust(const KeptTrust& kept) {
    const std::string line = kept.mesh + " " + trust_text(kept.configured) + " " + trust_text(kept.now);
    return line + " " + checksum_of(line) + "\n";
}

base::Result<KeptTrust> decode_trust(std::string_view subject, std::string_view text) {
    std::string_view line = base::take_until(text, '\n');
    const std::string checksum = checksum_of(line.substr(0, line.rfind(' ')));
    const auto mesh = wire::parse_name("mesh", base::take_until(line, ' '));
    const auto configured = parse_trust(base::take_until(line, ' '));
    const auto now = parse_trust(base::take_until(line, ' '));
    if (!mesh || !configured || !now || line != checksum || !text.empty()) {
        return base::invalid(std::string(subject) +
                             ": must be one line: a mesh, its configured and its current authorities, and a checksum");
    }
    return KeptTrust{*mesh, *configured, *now};
}

}  // namespace grapevine::stack
