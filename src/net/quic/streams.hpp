#pragma once

// The sending side of streams: the buffers of unsent and unacknowledged bytes, and the scheduler.
//
// - ngtcp2 keeps pointers into the buffers until their bytes are acknowledged, so chunks never move or grow beyond
//   their reserved size.
// - Ready streams take turns, one packet each, in the order in which they became ready. Those that have less than a
//   packet to send have a queue of their own, and the two queues alternate. So a small request waits for one packet of
//   bulk data, not for one of each bulk stream (as sparse flows do in RFC 8290).
// - A stream that flow control blocks is skipped until the peer gives credit.
// - There can be thousands of isolated streams, so nothing walks through them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include <ngtcp2/ngtcp2.h>

#include "base/bytes.hpp"
#include "net/quic/flow_control.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kChunkBytesMin = 512;
inline constexpr std::size_t kChunkBytesMax = 65536;
inline constexpr std::size_t kVectorsPerWrite = 8;
inline constexpr std::size_t kSparseBytesMax = 1200;

class SendBuffer {
public:
    void append(base::ByteView data);
    // Fills `out` with unsent data, stopping once it covers `enough` bytes. Returns the number of vectors used.
    std::size_t unsent(std::array<ngtcp2_vec, kVectorsPerWrite>& out, std::size_t enough = SIZE_MAX) const;
    void sent(std::size_t bytes);
    void acknowledged(std::size_t bytes);
    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] std::size_t unsent_bytes() const { return unsent_; }
    [[nodiscard]] std::size_t in_flight() const { return size_ - unsent_; }
    // Marks all data as unsent. Allowed only if nothing was acknowledged or discarded.
    void rewind();
    // Gives up what is unsent; nothing may be appended afterwards.
    void discard_unsent();
    void clear();

private:
    std::vector<base::Bytes> chunks_;  // Oldest first.
    std::size_t acknowledged_ = 0;     // Acknowledged bytes of the first chunk.
    std::size_t cursor_chunk_ = 0;     // With cursor_offset_, locates the first unsent byte.
    std::size_t cursor_offset_ = 0;
    std::size_t size_ = 0;  // Not yet acknowledged.
    std::size_t unsent_ = 0;
};

enum class StreamQueue : std::uint8_t { sparse, bulk };

struct Stream {
    Stream(StreamRef stream, telemetry::Ledger& ledger) : ref(stream), ledger_entry(ledger, telemetry::Kind::stream) {}
    StreamRef ref;
    telemetry::LedgerEntry ledger_entry;
    SendBuffer out;
    ReceiveWindow in;
    std::uint64_t in_window = 0;  // Unconsumed bytes that count against the connection's window.
    std::uint64_t in_budget = 0;  // Bytes that count against the endpoint's budget.
    std::uint64_t losses = 0;     // Packets that are counted as lost already.
    bool isolated = false;
    bool writable = true;   // Our side: neither finished by write() nor reset.
    bool given_up = false;  // Reset by us or stopped by the peer. Unsent data is discarded.
    bool fin_wanted = false;
    bool fin_sent = false;
    std::optional<StreamQueue> queue;
    std::list<Stream*>::iterator place;       // The stream's position in `queue`.
    bool want_writable = false;               // The application waits for StreamWritable.
    bool closed = false;                      // Over on the wire; kept until everything is consumed.
    std::optional<std::uint64_t> reset_code;  // From reset_stream(); reapplied if early data is rejected.
    std::optional<std::uint64_t> stop_code;   // From stop_sending(); likewise.
    [[nodiscard]] bool has_output() const { return out.unsent_bytes() > 0 || (fin_wanted && !fin_sent); }
};

class StreamTable {
public:
    Stream& add(StreamRef ref, telemetry::Ledger& ledger);
    [[nodiscard]] Stream* find(StreamRef ref);
    [[nodiscard]] const Stream* find(StreamRef ref) const { return const_cast<StreamTable*>(this)->find(ref); }
    void erase(StreamRef ref);
    void isolate(Stream& stream);
    [[nodiscard]] std::size_t isolated() const { return isolated_.size(); }
    // The streams that are not isolated.
    [[nodiscard]] const std::map<StreamRef, Stream>& ordinary() const { return streams_; }
    [[nodiscard]] std::map<StreamRef, Stream>& ordinary() { return streams_; }

    void make_ready(Stream& stream);
    // The stream whose turn it is, or null.
    [[nodiscard]] Stream* next_ready();
    [[nodiscard]] bool any_ready() const { return !sparse_.empty() || !bulk_.empty(); }
    // Ends the turn of the stream that next_ready() returned. Requeues it if it has more to send.
    void end_turn(Stream& stream);
    // Dequeues a stream that will send nothing more.
    void retire(Stream& stream);
    // Dequeues a stream until the next make_ready().
    void leave(Stream& stream);
    // Marks all data as unsent and dequeues the streams, as before the first packet.
    void park();

private:
    std::list<Stream*>& list_of(StreamQueue queue);
    void move_to(StreamQueue queue, Stream& stream);

    std::map<StreamRef, Stream> streams_, isolated_;
    std::list<Stream*> sparse_, bulk_;
    bool is_bulk_next_ = false;
};

}  // namespace grapevine::quic
