#pragma once

// The frames with which a gateway streams its directory, or the list of meshes, to a watcher
// (docs/design/0003-console.md). The watcher opens a stream to a reserved name (delivery.hpp), and sends nothing. A
// later version of this format will have another name.
//
// The framing is that of mesh.hpp, and bytes after the known fields are ignored. Begin comes first, and only once.
//
//   Begin  version u8, mesh, staleness u32 (ms)
//   Told   age u32 (ms), signed message
//   Whole  nothing; it ends the snapshot
//   Gone   id (32 bytes), cause u8
//   Beat   nothing
//   Mesh   name, change u8
//
// A signed message is sent as its author signed it (digest.hpp). Ages, Gone and Mesh are not signed, so a gateway can
// use them to withhold information, but not to forge a member.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/wire/frame_splitter.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kWatchVersion = 1;
inline constexpr std::size_t kWatchFrameMax = 2304;  // Of a payload: kSignedMessageMax, and room for fields.
inline constexpr std::string_view kDirectorySuffix = "#directory";
inline constexpr std::string_view kMeshesSuffix = "#meshes";

enum class WatchSubject : std::uint8_t { directory, meshes };

// Tag 0x50.
struct WatchBegin {
    std::uint8_t version = kWatchVersion;  // Later versions only add fields and frames.
    std::string mesh;                      // The gateway's.
    std::uint32_t staleness_ms = 0;        // How long that mesh keeps a silent member.
    friend bool operator==(const WatchBegin&, const WatchBegin&) = default;
};
// Tag 0x51.
struct WatchEntry {
    std::uint32_t age_ms = 0;
    base::Bytes signed_message;  // Unverified. At most kSignedMessageMax.
    friend bool operator==(const WatchEntry&, const WatchEntry&) = default;
};
// Tag 0x52: the end of the initial snapshot.
struct WatchWhole {
    friend bool operator==(const WatchWhole&, const WatchWhole&) = default;
};
// Unknown values from later releases decode as `stale`.
enum class WatchGoneCause : std::uint8_t { left = 0, died = 1, stale = 2, displaced = 3, expelled = 4 };
inline constexpr std::size_t kWatchGoneCauses = 5;
std::string_view name(WatchGoneCause cause);
// Tag 0x53: the gateway removed this member.
struct WatchGone {
    base::EndpointId id;
    WatchGoneCause cause = WatchGoneCause::left;
    friend bool operator==(const WatchGone&, const WatchGone&) = default;
};
// Tag 0x54: a heartbeat.
struct WatchBeat {
    friend bool operator==(const WatchBeat&, const WatchBeat&) = default;
};
// Never add values here. Other kinds of change need a new frame type.
enum class WatchMeshChange : std::uint8_t { appeared = 0, gone = 1 };
// Tag 0x55.
struct WatchMesh {
    std::string mesh;
    WatchMeshChange change = WatchMeshChange::appeared;
    friend bool operator==(const WatchMesh&, const WatchMesh&) = default;
};

using WatchFrame = std::variant<WatchBegin, WatchEntry, WatchWhole, WatchGone, WatchBeat, WatchMesh>;

// The caller must respect the limits above and pass valid names.
base::Bytes encode(const WatchFrame& frame);
// Decodes a frame from its tag and payload.
base::Result<WatchFrame> decode_watch_frame(std::uint8_t tag, base::ByteView payload);

// Splits a stream into frames, as frame_splitter.hpp says.
class WatchFrameReader {
public:
    WatchFrameReader();
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<WatchFrame>> next() { return splitter_.next<WatchFrame>(decode_watch_frame); }
    [[nodiscard]] bool at_boundary() const { return splitter_.at_boundary(); }
    // Returns the number of unknown frames skipped since the last call.
    std::size_t take_unknown() { return splitter_.take_unknown(); }

private:
    FrameSplitter splitter_;
};

struct WatchTarget {
    base::EndpointId gateway;
    WatchSubject subject = WatchSubject::directory;
    friend bool operator==(const WatchTarget&, const WatchTarget&) = default;
};
// "<64 hex>#directory", "<64 hex>#meshes"
std::string watch_target(const WatchTarget& target);
// Parses a name made by watch_target(), for any node. Returns nothing for other names.
std::optional<WatchTarget> parse_watch_target(std::string_view name);
[[nodiscard]] bool is_watch_name(std::string_view name);

}  // namespace grapevine::wire
