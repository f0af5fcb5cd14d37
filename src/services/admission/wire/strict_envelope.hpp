#pragma once

// Envelopes (envelope.hpp) whose body has exactly one encoding. A field that a reader does not know might restrict a
// right, so it must not be ignored. Every body begins with a version, u8.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/assert.hpp"
#include "base/wire/envelope.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

template <typename T>
struct StrictFormat {
    static constexpr std::uint8_t kVersion = 1;

    std::string_view what;  // The format's name, for errors.
    std::string_view domain;
    std::uint8_t kind;
    std::size_t bytes_max;
    void (*write_fields)(Writer&, const T&);
    T (*read_fields)(Reader&);
    base::Status (*check_fields)(const T&);

    [[nodiscard]] base::Bytes body(const T& value) const {
        Writer out(128);
        out.u8(kVersion);
        write_fields(out, value);
        return out.take();
    }

    // The error names the format, the field and the rule.
    [[nodiscard]] base::Status check(const T& value) const {
        if (const auto valid = check_fields(value); !valid) return refuse(valid.error().message);
        if (envelope_size(body(value).size()) <= bytes_max) return {};
        return refuse("has more than " + std::to_string(bytes_max) + " bytes");
    }

    [[nodiscard]] base::Result<base::Bytes> sign(const base::SecretKey& key, const T& value) const {
        if (const auto valid = check(value); !valid) return tl::unexpected(valid.error());
        return sign_envelope(key, domain, kind, body(value));
    }

    // The signer and the value. The signature is not checked.
    [[nodiscard]] base::Result<std::pair<base::EndpointId, T>> read(base::ByteView bytes) const {
        const auto envelope = read_envelope(what, bytes, bytes_max);
        if (!envelope) return tl::unexpected(envelope.error());
        if (envelope->kind != kind) return refuse("is of another kind");
        Reader in(what, envelope->body);
        if (in.u8("version") != kVersion) in.fail("version", "is unknown");
        T value = read_fields(in);
        if (!in.ok()) return tl::unexpected(in.error());
        if (const auto valid = check(value); !valid) return tl::unexpected(valid.error());
        if (!std::ranges::equal(body(value), envelope->body)) return refuse("is not in its shortest form");
        return std::pair(envelope->signer, std::move(value));
    }

    [[nodiscard]] bool holds(base::ByteView bytes, base::VerificationMemo* memo) const {
        const auto envelope = read_envelope(what, bytes, bytes_max);
        return envelope && signature_holds(domain, *envelope, bytes, memo);
    }

private:
    [[nodiscard]] tl::unexpected<base::Error> refuse(const std::string& rule) const {
        return base::invalid(std::string(what) + ": " + rule);
    }
};

// Reads and validates a mesh name or a node type.
inline std::string read_checked_name(Reader& in, std::string_view field) {
    std::string name = base::to_text(in.bytes(field, kNameMax));
    if (!parse_name(field, name)) in.fail(field, "is not a name");
    return name;
}

}  // namespace grapevine::wire
