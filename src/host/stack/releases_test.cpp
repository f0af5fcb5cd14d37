// What past releases wrote, as tests/releases/README.md says: today's decoders take it, and today's encoders write the
// same bytes, to which fields may only be appended. A decoder of the release before reads its own fields then, and
// ignores the rest.

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "base/wire/vectors_testing.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/generators_testing.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/wire/addr.hpp"
#include "services/admission/wire/admission_testing.hpp"
#include "services/admission/wire/issuer_testing.hpp"
#include "services/delivery/wire/delivery_testing.hpp"
#include "services/fabric/wire/summary_testing.hpp"
#include "services/fabric/wire/watch.hpp"

namespace grapevine::wire {
namespace {

using testing::key_of;

constexpr std::size_t kSamplesOfAKind = 6;
constexpr std::size_t kSampleBytesMax = 600;
constexpr std::uint8_t kSigner = 1;

// Bytes as they were read and written again, or why they were refused.
using Again = base::Result<base::Bytes>;

struct Format {
    std::size_t kinds = 0;  // How many alternatives it has.
    // A random value and which alternative it is.
    std::function<std::pair<std::size_t, base::Bytes>(base::Rng&)> sample;
    std::function<Again(base::ByteView)> again;
    // What of the bytes a later release may append to. Absent: to nothing.
    std::function<base::Bytes(base::ByteView)> fields{};
};

template <typename Error>
tl::unexpected<base::Error> refused(const Error& error) {
    return base::invalid(error.message);
}

// Frames: tag, length, payload.
base::Bytes payload_of(base::ByteView frame) {
    Reader in("frame", frame);
    base::Bytes fields{in.u8("tag")};
    const base::ByteView payload = in.bytes("payload", kMeshFrameMax);
    EXPECT_TRUE(in.ok());
    fields.insert(fields.end(), payload.begin(), payload.end());
    return fields;
}
// Signed: kind, signer, body, signature.
base::Bytes body_of(base::ByteView envelope) {
    Reader in("envelope", envelope);
    base::Bytes fields{in.u8("kind")};
    in.id<base::EndpointId>("signer");
    const base::ByteView body = in.bytes("body", envelope.size());
    EXPECT_TRUE(in.ok());
    fields.insert(fields.end(), body.begin(), body.end());
    return fields;
}

template <typename FrameReader, typename Frame>
Format frames(Frame (*any)(base::Rng&)) {
    return {std::variant_size_v<Frame>,
            [any](base::Rng& rng) {
                const Frame frame = any(rng);
                return std::pair(frame.index(), encode(frame));
            },
            [](base::ByteView bytes) -> Again {
                FrameReader reader;
                reader.feed(bytes);
                const auto frame = reader.next();
                if (!frame) return refused(frame.error());
                if (!*frame) return base::invalid("no frame");
                return encode(**frame);
            },
            payload_of};
}

// `open` gives something with the value that was signed, which `value_of` takes out.
template <typename Open, typename ValueOf>
std::function<Again(base::ByteView)> signed_again(Open open, ValueOf value_of) {
    return [open, value_of](base::ByteView bytes) -> Again {
        const auto opened = open(bytes);
        if (!opened) return refused(opened.error());
        return sign(key_of(kSigner), value_of(*opened)).envelope;
    };
}

WatchFrame any_watch_frame(base::Rng& rng) {
    switch (rng.below(6)) {
        case 0: return WatchBegin{kWatchVersion, testing::any_name(rng), testing::any_integer<std::uint32_t>(rng)};
        case 1: return WatchEntry{testing::any_integer<std::uint32_t>(rng), testing::any_bytes(rng, 300)};
        case 2: return WatchWhole{};
        case 3:
            return WatchGone{testing::any_id<base::EndpointId>(rng),
                             static_cast<WatchGoneCause>(rng.below(kWatchGoneCauses))};
        case 4: return WatchBeat{};
        default: return WatchMesh{testing::any_name(rng), static_cast<WatchMeshChange>(rng.below(2))};
    }
}

Format signed_messages() {
    return {2,
            [](base::Rng& rng) {
                const Claim claim = testing::any_claim(rng);
                return std::pair(claim.index(), sign(key_of(kSigner), claim).envelope);
            },
            signed_again([](base::ByteView bytes) { return open_signed_message(bytes); },
                         [](const SignedMessage& signed_message) { return signed_message.claim; }),
            body_of};
}

Format summaries() {
    return {1,
            [](base::Rng& rng) {
                return std::pair(std::size_t{0}, sign(key_of(kSigner), testing::any_summary(rng)).envelope);
            },
            signed_again([](base::ByteView bytes) { return open_summary(bytes); },
                         [](const SignedSummary& summary) { return summary.summary; }),
            body_of};
}

// What an authority signs has one form for ever.
Format tickets() {
    return {1,
            [](base::Rng& rng) {
                return std::pair(std::size_t{0}, sign_ticket(key_of(kSigner), testing::any_ticket(rng)).envelope);
            },
            [](base::ByteView bytes) -> Again {
                const auto ticket = open_ticket(bytes);
                if (!ticket) return refused(ticket.error());
                return sign_ticket(key_of(kSigner), ticket->value).envelope;
            }};
}

// A format of which there is one fixed value of each kind. `again` gives the bytes of what it reads.
Format samples(std::vector<base::Bytes> all, std::function<Again(base::ByteView)> again) {
    return {all.size(),
            [all](base::Rng& rng) {
                const std::size_t kind = rng.index(all.size());
                return std::pair(kind, all[kind]);
            },
            std::move(again)};
}

// Readers compare these with their own encoding.
Format signed_by_issuers() {
    std::vector<base::Bytes> all{sign_ticket(key_of(100), testing::sample_issued_ticket()).envelope,
                                 sign_application(testing::sample_token(), key_of(1).id(), "nas"),
                                 base::to_bytes(token_text(testing::sample_token()))};
    for (const SignedRecord& record : testing::sample_records())
        all.push_back(record.envelope);
    return samples(all, [](base::ByteView bytes) -> Again {
        const auto application = read_application(bytes);
        const auto record = read_record(bytes);
        const bool holds = open_ticket(bytes) || parse_token(base::as_text(bytes)) ||
                           (record && signature_holds(*record)) ||
                           (application && signature_holds(*application, bytes));
        if (!holds) return refused(base::Error{{}, "is no ticket, application, token or record that holds"});
        return base::Bytes(bytes.begin(), bytes.end());
    });
}

Format admission_messages() {
    std::vector<base::Bytes> all;
    std::ranges::transform(testing::sample_admission_messages(), std::back_inserter(all), encode_admission_message);
    return samples(all, [](base::ByteView bytes) -> Again {
        const auto message = decode_admission_message(bytes);
        if (!message) return refused(message.error());
        return encode_admission_message(*message);
    });
}

Format swarm_messages() {
    return {2,
            [](base::Rng& rng) {
                const SwarmMessage message = testing::any_swarm_message(rng);
                return std::pair(message.index(), encode(message));
            },
            [](base::ByteView bytes) -> Again {
                const auto message = decode_swarm_message(bytes);
                if (!message) return refused(message.error());
                return encode(*message);
            }};
}

Format endpoint_tickets() {
    return {1,
            [](base::Rng& rng) {
                return std::pair(std::size_t{0}, base::to_bytes(ticket_text(testing::any_endpoint_addr(rng))));
            },
            [](base::ByteView bytes) -> Again {
                const auto addr = parse_ticket(base::as_text(bytes));
                if (!addr) return refused(addr.error());
                return base::to_bytes(ticket_text(*addr));
            }};
}

// Everything that one node writes and another one reads. A new format gets a line here.
const std::map<std::string, Format>& formats() {
    static const std::map<std::string, Format> kFormats{
        {"mesh", frames<MeshFrameReader, MeshFrame>(testing::any_mesh_frame)},
        {"delivery", frames<DeliveryFrameReader, DeliveryFrame>(testing::any_delivery_frame)},
        {"watch", frames<WatchFrameReader, WatchFrame>(any_watch_frame)},
        {"signed_message", signed_messages()},
        {"summary", summaries()},
        {"admission-ticket", tickets()},
        {"issued", signed_by_issuers()},
        {"admission-message", admission_messages()},
        {"swarm-message", swarm_messages()},
        {"endpoint-ticket", endpoint_tickets()},
    };
    return kFormats;
}

struct Sample {
    std::string format;
    base::Bytes bytes;
};

// The same number of each alternative of each format.
std::vector<Sample> samples_of_today() {
    std::vector<Sample> samples;
    for (const auto& [name, format] : formats()) {
        base::Rng rng(1);
        std::vector<std::size_t> found(format.kinds, 0);
        while (*std::min_element(found.begin(), found.end()) < kSamplesOfAKind) {
            auto [kind, bytes] = format.sample(rng);
            if (bytes.size() > kSampleBytesMax || found.at(kind) >= kSamplesOfAKind) continue;
            ++found.at(kind);
            samples.push_back({name, std::move(bytes)});
        }
    }
    return samples;
}

std::vector<Sample> read_samples(const std::filesystem::path& path) {
    std::ifstream in(path);
    EXPECT_TRUE(in) << path;
    std::vector<Sample> samples;
    for (std::string line; std::getline(in, line);) {
        if (line.empty() || line.front() == '#') continue;
        std::istringstream words(line);
        std::string format;
        std::string digits;
        words >> format >> digits;
        const auto bytes = base::hex_decode(digits);
        EXPECT_TRUE(bytes) << line;
        if (bytes) samples.push_back({format, *bytes});
    }
    return samples;
}

void write_samples(const std::filesystem::path& path, const std::vector<Sample>& samples) {
    std::filesystem::create_directories(path.parent_path());
    std::ofstream out(path);
    out << "# What this release writes, one value a line: the name of the format, and the bytes "
           "(host/stack/releases_test.cpp).\n";
    for (const Sample& sample : samples)
        out << sample.format << ' ' << base::hex_encode(sample.bytes) << '\n';
    EXPECT_TRUE(out.flush()) << path;
}

void expect_understood(const Sample& sample) {
    const auto format = formats().find(sample.format);
    ASSERT_NE(format, formats().end()) << "a format that was there is gone: " << sample.format;
    const std::string shown = sample.format + " " + base::hex_encode(sample.bytes);
    const auto again = format->second.again(sample.bytes);
    ASSERT_TRUE(again) << shown << "\nis refused today: " << again.error().message;
    if (!format->second.fields) {
        EXPECT_EQ(base::hex_encode(*again), base::hex_encode(sample.bytes)) << "this format has one form for ever";
        return;
    }
    const std::string was = base::hex_encode(format->second.fields(sample.bytes));
    const std::string is = base::hex_encode(format->second.fields(*again));
    EXPECT_TRUE(is.starts_with(was)) << shown << "\nis written today as\n"
                                     << is << "\nFields may only be appended (HACKING.md, \"A message\").";
}

std::vector<std::filesystem::path> recorded_releases() {
    std::vector<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::directory_iterator("tests/releases"))
        if (entry.is_directory()) files.push_back(entry.path() / "wire.txt");
    std::sort(files.begin(), files.end());
    return files;
}

TEST(Releases, WhatEachReleaseWroteIsUnderstoodAndOnlyAddedTo) {
    const auto files = recorded_releases();
    ASSERT_FALSE(files.empty()) << "tests run in the root of the sources";
    for (const auto& file : files) {
        SCOPED_TRACE(file);
        const auto samples = read_samples(file);
        EXPECT_GE(samples.size(), 100U);
        for (const Sample& sample : samples)
            expect_understood(sample);
    }
}

// To record a release, name its file: GRAPEVINE_RECORD_RELEASE=tests/releases/0.2.0/wire.txt
TEST(Releases, TodaysBytesCanBeRecorded) {
    // style: allow environment, because GoogleTest takes no arguments of ours.
    const char* wanted = std::getenv("GRAPEVINE_RECORD_RELEASE");
    const std::filesystem::path path = wanted != nullptr
                                           ? std::filesystem::path(wanted)
                                           : std::filesystem::path(::testing::TempDir()) / "grapevine-wire-today.txt";
    const auto samples = samples_of_today();
    write_samples(path, samples);
    const auto read = read_samples(path);
    ASSERT_EQ(read.size(), samples.size());
    for (const Sample& sample : read)
        expect_understood(sample);
    if (wanted == nullptr) std::filesystem::remove(path);
}

}  // namespace
}  // namespace grapevine::wire
