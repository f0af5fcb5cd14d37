#pragma once

// The formats of the leaves service, in postcard. Bytes after the known fields are ignored.
//
// A leaf opens one stream to its parent, which lasts as long as the attachment. Its frames are those of
// base/wire/frame_splitter.hpp:
//
//   0x63 Attach     keep-alive in ms u32 · insists bool · the leaf's digest (bytes)
//   0x64 Attached   delay in ms u32 · list of digests (bytes)
//   0x65 Declined   text · list of (id, list of addresses)
//   0x66 Signed     a digest or a record (bytes). A leaf sends only its own digest
//   0x67 Unlisted   id
//
// A search is an exchange of two ServiceFrames:
//
//   FindLeaves      name · everywhere bool · Option of id
//   FoundLeaves     complete bool · more bool · list of digests (bytes) · list of (id, parent, type, host, quiet ms)
//
// A third has no answer:
//
//   WakeLeaf        the leaf's id · the caller's id · list of its addresses

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/wire/frame_splitter.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kAttachTag = 0x63;  // The others follow in the order of LeafFrame.
inline constexpr std::size_t kViewMax = 28;       // As many digests of the largest size fit one frame.
inline constexpr std::size_t kOtherParentsMax = 4;
inline constexpr std::size_t kFoundDigestsMax = 16;
inline constexpr std::size_t kLeafRowsMax = 256;

struct Attach {
    std::uint32_t keep_alive_ms = 0;
    bool insists = false;  // It was sent elsewhere before, so only a full parent should decline.
    base::Bytes digest;
    friend bool operator==(const Attach&, const Attach&) = default;
};
struct Attached {
    std::uint32_t return_after_ms = 0;  // How long to wait before attaching again, if the parent stops or restarts.
    std::vector<base::Bytes> view;      // At most kViewMax; with the parent's own digest.
    friend bool operator==(const Attached&, const Attached&) = default;
};
struct Declined {
    std::string text;                    // At most kRefusalTextMax bytes.
    std::vector<EndpointAddr> others{};  // At most kOtherParentsMax, best first.
    friend bool operator==(const Declined&, const Declined&) = default;
};
struct SignedUpdate {
    base::Bytes envelope;
    friend bool operator==(const SignedUpdate&, const SignedUpdate&) = default;
};
struct Unlisted {
    base::EndpointId member;
    friend bool operator==(const Unlisted&, const Unlisted&) = default;
};
using LeafFrame = std::variant<Attach, Attached, Declined, SignedUpdate, Unlisted>;

base::Bytes encode_leaf_frame(const LeafFrame& frame);
base::Result<LeafFrame> decode_leaf_frame(std::uint8_t tag, base::ByteView payload);

class LeafFrameReader {
public:
    // A parent has thousands of streams, and accepts only small frames.
    enum class From : std::uint8_t { leaf, parent };
    explicit LeafFrameReader(From from);
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<LeafFrame>> next() { return splitter_.next<LeafFrame>(decode_leaf_frame); }

private:
    FrameSplitter splitter_;
};

inline constexpr std::uint8_t kFindLeavesKind = ServiceFrame::kFirstDataKind + 2;
inline constexpr std::uint8_t kFoundLeavesKind = kFindLeavesKind + 1;
inline constexpr std::uint8_t kWakeLeafKind = kFindLeavesKind + 2;

struct FindLeaves {
    // An id in hex, "mesh.type.digits", or "mesh.word" for a type or a host name; "/service" may follow. Empty asks for
    // a listing.
    std::string name;
    bool is_everywhere = false;               // From a leaf to its parent, which also asks the others.
    std::optional<base::EndpointId> after{};  // A listing begins after this id.
    friend bool operator==(const FindLeaves&, const FindLeaves&) = default;
};
struct LeafRow {
    base::EndpointId id, parent;
    std::string type, host;
    std::uint64_t quiet_ms = 0;  // Since its parent last heard from it.
    friend bool operator==(const LeafRow&, const LeafRow&) = default;
};
struct FoundLeaves {
    bool is_complete = true;             // Every parent that was asked has answered.
    bool has_more = false;               // A listing goes on after its last row.
    std::vector<base::Bytes> digests{};  // At most kFoundDigestsMax.
    std::vector<LeafRow> rows{};         // At most kLeafRowsMax, in the order of ids.
    friend bool operator==(const FoundLeaves&, const FoundLeaves&) = default;
};

// A caller in another mesh knows no parent. It sends this to a gateway, which passes it on to the leaf's parent.
struct WakeLeaf {
    base::EndpointId leaf, caller;
    std::vector<base::SocketAddr> addresses{};  // At most kPunchAddrsMax.
    friend bool operator==(const WakeLeaf&, const WakeLeaf&) = default;
};

ServiceFrame frame_of(const WakeLeaf& wake);
base::Result<WakeLeaf> decode_wake_leaf(base::ByteView message);
ServiceFrame frame_of(const FindLeaves& query);
ServiceFrame frame_of(const FoundLeaves& answer);
base::Result<FindLeaves> decode_find_leaves(base::ByteView message);
base::Result<FoundLeaves> decode_found_leaves(base::ByteView message);

}  // namespace grapevine::wire
