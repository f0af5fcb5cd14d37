#include "services/topics/wire/event_frames.hpp"

#include <type_traits>
#include <utility>

#include "base/encoding.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kSmallLogFrameMax = 32U << 10U;
constexpr std::size_t kLogsRefusedTextMax = 1024;
constexpr std::uint8_t kReadBatchTag = kOpenLogsTag + 11;
static_assert(std::is_same_v<std::variant_alternative_t<kReadBatchTag - kOpenLogsTag, LogFrame>, ReadBatch>);
constexpr std::uint8_t kJoinGroupTag = kOpenLogsTag + 21, kShareGroupsTag = kJoinGroupTag + 2;
constexpr std::uint8_t kGroupEventTag = kJoinGroupTag + 5;
static_assert(std::is_same_v<std::variant_alternative_t<kJoinGroupTag - kOpenLogsTag, LogFrame>, JoinGroup>);
static_assert(std::is_same_v<std::variant_alternative_t<kShareGroupsTag - kOpenLogsTag, LogFrame>, ShareGroups>);
static_assert(std::is_same_v<std::variant_alternative_t<kGroupEventTag - kOpenLogsTag, LogFrame>, GroupEvent>);
static_assert(std::is_same_v<std::variant_alternative_t<kWakeTag - kOpenLogsTag, LogFrame>, Wake>);

// Each frame lists its fields once, in fields_of(). One of these two classes then writes or reads them.
class FrameOut {
public:
    explicit FrameOut(Writer& out) : out_(out) {}
    void operator()(std::uint64_t value) { out_.varint(value); }
    void flag(bool value) { out_.boolean(value); }
    void operator()(const Position& position) { write(out_, position); }
    void operator()(const LogId& log) { write(out_, log); }
    void operator()(const base::EndpointId& id) { out_.raw(id.view()); }
    void choice(auto value, auto /*last*/) { out_.varint(static_cast<std::uint64_t>(value)); }
    void text(const std::string& text, std::size_t /*limit*/, auto /*check*/) { out_.text(text); }
    void rest(const base::Bytes& bytes) { out_.raw(bytes); }
    void size(const auto& list, std::size_t /*least*/, std::size_t /*most*/) { out_.varint(list.size()); }
    void either(const auto& variant) { out_.varint(variant.index()); }
    static bool goes_on(bool has_more) { return has_more; }

private:
    Writer& out_;
};

class FrameIn {
public:
    explicit FrameIn(Reader& in) : in_(in) {}
    void operator()(std::uint64_t& value) { value = in_.u64("number"); }
    void flag(bool& value) { value = in_.boolean("flag"); }
    void operator()(Position& position) { position = read_position(in_); }
    void operator()(LogId& log) { log = read_log_id(in_); }
    void operator()(base::EndpointId& id) { id = in_.id<base::EndpointId>("id"); }
    template <typename Enum>
    void choice(Enum& value, Enum last) {
        value = static_cast<Enum>(in_.discriminant("kind", static_cast<std::uint32_t>(last) + 1));
    }
    void text(std::string& text, std::size_t limit, auto check) {
        text = base::to_text(in_.bytes("text", limit));
        if (const auto valid = check(text); !valid) in_.fail("text", valid.error().message);
    }
    void rest(base::Bytes& bytes) {
        const base::ByteView view = in_.raw("batch", in_.remaining());
        bytes.assign(view.begin(), view.end());
    }
    void size(auto& list, std::size_t least, std::size_t most) {
        list.resize(in_.count("list", most));
        if (list.size() < least) in_.fail("list", "is empty");
    }
    void either(auto& variant) {
        if (in_.discriminant("kind", 2) == 1) variant.template emplace<1>();
    }
    bool goes_on(bool /*has_more*/) { return in_.remaining() > 0; }

private:
    Reader& in_;
};

base::Status any_text(std::string_view /*text*/) {
    return {};
}

template <typename T, typename Kind>
constexpr bool kIsFrame = std::is_same_v<std::remove_const_t<T>, Kind>;

template <typename T>
void fields_of_part(auto& io, T& part) {
    if constexpr (kIsFrame<T, Span>)
        io(part.from), io(part.to);
    else if constexpr (kIsFrame<T, ReadStart>)
        io(part.published_before_ms), io(part.older_than_ms);
    else if constexpr (kIsFrame<T, Shortfall>)
        io(part.missing), io(part.under_copied), io(part.uncopied), io(part.uncopied_age_s);
    else if constexpr (kIsFrame<T, TopicUse>)
        io.text(part.topic, kTopicBytesMax, check_topic), io(part.events), io(part.bytes), io(part.events_per_minute);
    else if constexpr (kIsFrame<T, ReaderLag>)
        io(part.reader), io.choice(part.role, ReaderRole::inspector), io(part.events);
    else if constexpr (kIsFrame<T, std::string>)
        io.text(part, kTopicBytesMax, check_pattern);
    else if constexpr (kIsFrame<T, EventHeaders::value_type>)
        io.text(part.first, kEventHeaderBytesMax, any_text), io.text(part.second, kEventHeaderBytesMax, any_text);
    else
        io(part);
}

void fields_of_list(auto& io, auto& list, std::size_t least, std::size_t most) {
    io.size(list, least, most);
    for (auto& item : list)
        fields_of_part(io, item);
}

base::Status name_or_none(std::string_view name) {
    const auto valid = parse_name("group", name);
    return valid || name.empty() ? base::Status() : tl::unexpected(valid.error());
}

template <typename T>
void fields_of_groups(auto& io, T& frame) {
    if constexpr (requires { frame.name; })
        io.text(frame.name, kNameMax, name_or_none), fields_of_part(io, frame.pattern);
    if constexpr (requires { frame.start; }) fields_of_part(io, frame.start);
    if constexpr (requires { frame.generation; }) io(frame.generation);
    if constexpr (requires { frame.lease; }) io(frame.lease);
    if constexpr (kIsFrame<T, JoinGroup>) {
        io(frame.ack_wait_ms), io(frame.attempts_max), io.flag(frame.insists), io(frame.created_ms);
    } else if constexpr (kIsFrame<T, GroupAnswer>) {
        io.choice(frame.verdict, GroupVerdict::failed), io.text(frame.text, kGroupTextMax, any_text), io(frame.keeper);
        io(frame.created_ms);
    } else if constexpr (kIsFrame<T, GroupSlots>) {
        io(frame.count);
    } else if constexpr (kIsFrame<T, GroupEvent>) {
        io(frame.attempt), io(frame.unix_ms), io.text(frame.topic, kTopicBytesMax, check_topic);
        fields_of_list(io, frame.headers, 0, kEventHeadersMax), io.rest(frame.payload);
    } else if constexpr (kIsFrame<T, GroupAck>) {
        io.choice(frame.outcome, GroupOutcome::returned), io.text(frame.text, kGroupTextMax, any_text);
    } else if constexpr (kIsFrame<T, GroupRevoke>) {
        io.flag(frame.is_late);
    } else if constexpr (kIsFrame<T, GroupGap>) {
        io(frame.reason);
    } else if constexpr (kIsFrame<T, GroupCaughtUp>) {
        io(frame.unreachable);
    } else if constexpr (kIsFrame<T, ManageGroups>) {
        io.choice(frame.action, GroupAction::remove);
    } else if constexpr (kIsFrame<T, GroupDescribed>) {
        io.flag(frame.is_deleted), io(frame.lag), io(frame.unacknowledged), io(frame.dead_letters);
        fields_of_list(io, frame.members, 0, kGroupMembersListedMax), io.flag(frame.is_served), io(frame.unreachable);
    } else if constexpr (kIsFrame<T, AskGroup>) {
        io.flag(frame.is_hand_over);
    } else if constexpr (kIsFrame<T, GroupStatePart>) {
        io.flag(frame.is_last), io.rest(frame.bytes);
    }
}

template <typename T>
void fields_of(auto& io, T& frame) {
    if constexpr (requires { frame.read; }) io(frame.read);
    if constexpr (requires { frame.log; }) io(frame.log);
    if constexpr (kIsFrame<T, OpenLogs>) {
        io.choice(frame.role, ReaderRole::inspector), fields_of_list(io, frame.patterns, 1, kPatternsMax);
    } else if constexpr (kIsFrame<T, ReadLog>) {
        io.either(frame.what);
        std::visit([&](auto& what) { fields_of_part(io, what); }, frame.what);
    } else if constexpr (kIsFrame<T, LogKept>) {
        io.text(frame.tenant, kNameMax, check_topic);
    } else if constexpr (kIsFrame<T, LogListed>) {
        fields_of_list(io, frame.spans, 0, kListedSpansMax);
        io(frame.end), io.choice(frame.state, CopyState::current), io.flag(frame.is_partial);
        if (frame.is_partial) io(frame.filter);
        io(frame.revision), io(frame.branch_end), fields_of_list(io, frame.lost, 0, kListedSpansMax);
        if (io.goes_on(frame.retained != Retained())) {
            io(frame.retained.end), io(frame.retained.sum);
            fields_of_part(io, frame.retained.lost), io.flag(frame.retained.is_loss_recent), io(frame.retained.purged);
            fields_of_part(io, frame.retained.followed);
        }
    } else if constexpr (kIsFrame<T, ReadLast>) {
        io(frame.after), io(frame.older_than_ms);
    } else if constexpr (kIsFrame<T, ReadBatch>) {
        io.rest(frame.batch);
    } else if constexpr (kIsFrame<T, ReadTicket>) {
        io.rest(frame.ticket);
    } else if constexpr (kIsFrame<T, Parked>) {
        io.flag(frame.will_wake);
    } else if constexpr (kIsFrame<T, LogsRefused>) {
        io.text(frame.text, kLogsRefusedTextMax, any_text);
    } else if constexpr (kIsFrame<T, LogDescribed>) {
        io(frame.bytes);
        fields_of_list(io, frame.topics, 0, kDescribedMax), fields_of_list(io, frame.readers, 0, kDescribedMax);
        fields_of_part(io, frame.shortfall);
    }
    if constexpr (kIsFrame<T, HandedOver>) io.flag(frame.has_all);
    if constexpr (kIsFrame<T, HolderListed>) {
        io(frame.holder), io(frame.version), io(frame.publishes), io(frame.keeps);
        io.text(frame.type, kNameMax, any_text);
    }
    if constexpr (requires { frame.span; }) fields_of_part(io, frame.span);
    if constexpr (kIsFrame<T, LogKept>) {
        fields_of_list(io, frame.denied.topics, 0, kPatternsMax), io(frame.denied.until);
        fields_of_list(io, frame.skipped, 0, kSkippedSpansMax);
    }
    if constexpr (requires { frame.position; }) io(frame.position);
    if constexpr (requires { frame.survey; }) io(frame.survey);
    if constexpr (kIsFrame<T, ListEnd>) io.flag(frame.keeps_all), fields_of_list(io, frame.away, 0, kAwayKeepersMax);
    fields_of_groups(io, frame);
}

template <std::size_t... Index>
LogFrame empty_log_frame(std::size_t index, std::index_sequence<Index...> /*all*/) {
    LogFrame frame;
    ((Index == index ? (void)frame.emplace<Index>() : void()), ...);
    return frame;
}

std::optional<FrameRule> rule_without_batches(std::uint8_t tag) {
    if (tag < kOpenLogsTag || tag >= kOpenLogsTag + std::variant_size_v<LogFrame>) return std::nullopt;
    return FrameRule{"log frame", kSmallLogFrameMax};
}

std::optional<FrameRule> rule_with_batches(std::uint8_t tag) {
    if (tag == kGroupEventTag) return FrameRule{"event", kBatchBytesMax};
    return tag == kReadBatchTag ? FrameRule{"batch", kVarint64Max + kBatchBytesMax} : rule_without_batches(tag);
}

constexpr FrameFamily kLogFramesOfHolders{"log", rule_with_batches};
constexpr FrameFamily kLogFramesOfReaders{"log", rule_without_batches};

}  // namespace

bool opens_log_stream(std::uint8_t tag) {
    return tag == kOpenLogsTag || tag == kWakeTag || (tag >= kJoinGroupTag && tag <= kShareGroupsTag);
}

bool opens_group_stream(const LogFrame& frame) {
    return kOpenLogsTag + frame.index() >= kJoinGroupTag && kOpenLogsTag + frame.index() <= kShareGroupsTag;
}

void append_frame(base::Bytes& out, const LogFrame& frame) {
    Writer payload;
    FrameOut io(payload);
    std::visit([&](const auto& one) { fields_of(io, one); }, frame);
    const base::Bytes bytes = frame_bytes(static_cast<std::uint8_t>(kOpenLogsTag + frame.index()), payload.take());
    out.insert(out.end(), bytes.begin(), bytes.end());
}

void append_batch_frame(base::Bytes& out, std::uint64_t read, base::ByteView batch) {
    Writer head;
    head.u8(kReadBatchTag);
    head.varint(varint_size(read) + batch.size());
    head.varint(read);
    const base::Bytes bytes = head.take();
    out.insert(out.end(), bytes.begin(), bytes.end());
    out.insert(out.end(), batch.begin(), batch.end());
}

base::Result<LogFrame> decode_log_frame(std::uint8_t tag, base::ByteView payload) {
    const auto rule = check_frame(kLogFramesOfHolders, tag, payload.size());
    if (!rule) return tl::unexpected(rule.error());
    LogFrame frame =
        empty_log_frame(std::size_t{tag} - kOpenLogsTag, std::make_index_sequence<std::variant_size_v<LogFrame>>());
    Reader in(rule->name, payload);
    FrameIn io(in);
    std::visit([&](auto& one) { fields_of(io, one); }, frame);
    return in.finish(std::move(frame));
}

LogFrameReader::LogFrameReader(Batches batches)
    : splitter_(batches == Batches::allowed ? kLogFramesOfHolders : kLogFramesOfReaders) {}

}  // namespace grapevine::wire
