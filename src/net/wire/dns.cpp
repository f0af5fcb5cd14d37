#include "net/wire/dns.hpp"

#include <algorithm>

#include "base/assert.hpp"
#include "base/encoding.hpp"
#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint16_t kResponseFlag = 0x8000;
constexpr std::uint16_t kClassIn = 1;
constexpr std::uint16_t kClassTop = 0x8000;  // Multicast DNS: wants_unicast, or flush_cache.
constexpr std::uint8_t kPointerMark = 0xc0;

std::uint16_t read_u16(Reader& in, std::string_view field) {
    const base::ByteView bytes = in.raw(field, 2);
    return in.ok() ? static_cast<std::uint16_t>(bytes[0] << 8U | bytes[1]) : std::uint16_t{0};
}

std::uint32_t read_u32(Reader& in, std::string_view field) {
    const std::uint32_t high = read_u16(in, field);
    return high << 16U | read_u16(in, field);
}

// Reads names, which may contain compression pointers to earlier names.
class NameReader {
public:
    explicit NameReader(base::ByteView message) : message_(message) {}

    DnsName read(Reader& in, std::string_view field) {
        DnsName name;
        std::size_t size = 1;  // The root label takes one byte.
        const std::size_t start = in.offset();
        while (in.ok()) {
            const std::uint8_t length = in.u8(field);
            if (length >= kPointerMark) {
                const std::size_t to = (length & 0x3fU) << 8U | in.u8(field);
                if (in.ok()) follow(in, field, start, to, size, name);
                return name;
            }
            if (length == 0 || !add_label(in, field, length, in.raw(field, checked(length)), size, name)) return name;
        }
        return name;
    }

private:
    // Returns 0 for a reserved label type, so that nothing is read. add_label() then rejects it.
    static std::size_t checked(std::uint8_t length) { return length <= kDnsLabelBytesMax ? length : 0; }

    static bool add_label(Reader& in, std::string_view field, std::uint8_t length, base::ByteView label,
                          std::size_t& size, DnsName& name) {
        if (length > kDnsLabelBytesMax) in.fail(field, "unknown kind of label");
        size += length + std::size_t{1};
        if (size > kDnsNameBytesMax) in.fail(field, "name is longer than 255 bytes");
        if (in.ok()) name.labels.push_back(base::lower_case(base::as_text(label)));
        return in.ok();
    }

    // Follows compression pointers. `in` stays just after the first pointer, and is used only to record errors.
    void follow(Reader& in, std::string_view field, std::size_t before, std::size_t at, std::size_t& size,
                DnsName& name) const {
        for (std::size_t pointers = 1; in.ok(); ++pointers) {
            if (pointers > kDnsPointersMax) return in.fail(field, "name has more than 16 pointers");
            if (at >= before) return in.fail(field, "name points forward");
            const std::size_t start = at;
            for (;;) {
                const std::uint8_t length = byte(in, field, at++);
                if (!in.ok() || length == 0) return;
                if (length >= kPointerMark) {
                    before = start;
                    at = (length & 0x3fU) << 8U | byte(in, field, at);
                    break;
                }
                if (at + checked(length) > message_.size()) return in.fail(field, "name ends after the message");
                if (!add_label(in, field, length, message_.subspan(at, checked(length)), size, name)) return;
                at += length;
            }
        }
    }

    std::uint8_t byte(Reader& in, std::string_view field, std::size_t at) const {
        if (at < message_.size()) return message_[at];
        in.fail(field, "name ends after the message");
        return 0;
    }

    base::ByteView message_;
};

DnsAddress read_address(Reader& in, base::IpFamily family) {
    DnsAddress address;
    address.ip.family = family;
    const base::ByteView ip = in.raw("ip address", family == base::IpFamily::v4 ? 4 : 16);
    std::copy(ip.begin(), ip.end(), address.ip.ip.begin());
    return address;
}

DnsText read_text(Reader& in, std::size_t end) {
    DnsText text;
    while (in.ok() && in.offset() < end) {
        if (text.strings.size() == kDnsStringsMax) {
            in.fail("text", "more than 64 strings");
            break;
        }
        text.strings.push_back(base::to_text(in.raw("text", in.u8("text"))));
    }
    return text;
}

DnsService read_service(Reader& in, NameReader& names) {
    DnsService service;
    service.priority = read_u16(in, "priority");
    service.weight = read_u16(in, "weight");
    service.port = read_u16(in, "port");
    service.target = names.read(in, "target");
    return service;
}

// Reads one record, and appends it to `out` unless it is unsupported or `out` is null.
void read_record(Reader& in, NameReader& names, std::vector<DnsRecord>* out) {
    DnsRecord record;
    record.name = names.read(in, "name of record");
    const auto type = static_cast<DnsType>(read_u16(in, "type"));
    const std::uint16_t dns_class = read_u16(in, "class");
    record.flush_cache = (dns_class & kClassTop) != 0;
    record.ttl = read_u32(in, "ttl");
    const std::size_t size = read_u16(in, "size of data");
    if (in.ok() && size > in.remaining()) in.fail("data", "ends after the message");
    if (!in.ok()) return;
    const std::size_t end = in.offset() + size;
    bool is_known = (dns_class & ~kClassTop) == kClassIn;
    if (is_known) {
        switch (type) {
            case DnsType::a: record.data = read_address(in, base::IpFamily::v4); break;
            case DnsType::aaaa: record.data = read_address(in, base::IpFamily::v6); break;
            case DnsType::ptr: record.data = DnsPointer{names.read(in, "pointer")}; break;
            case DnsType::srv: record.data = read_service(in, names); break;
            case DnsType::txt: record.data = read_text(in, end); break;
            default: is_known = false;
        }
    }
    if (!is_known) (void)in.raw("data", size);
    if (in.ok() && in.offset() != end) in.fail("data", "does not match the record's length");
    if (in.ok() && is_known && out != nullptr) out->push_back(std::move(record));
}

DnsQuestion read_question(Reader& in, NameReader& names) {
    DnsQuestion question;
    question.name = names.read(in, "name of question");
    question.type = static_cast<DnsType>(read_u16(in, "type"));
    question.wants_unicast = (read_u16(in, "class") & kClassTop) != 0;
    return question;
}

class NameWriter {
public:
    explicit NameWriter(base::Bytes& out) : out_(out) {}

    void u16(std::size_t value) {
        out_.push_back(static_cast<std::uint8_t>(value >> 8U));
        out_.push_back(static_cast<std::uint8_t>(value));
    }

    void text(std::string_view text) {
        GRAPEVINE_ASSERT(text.size() <= kDnsStringBytesMax, "a string too long for DNS");
        out_.push_back(static_cast<std::uint8_t>(text.size()));
        out_.insert(out_.end(), text.begin(), text.end());
    }

    enum class Form : std::uint8_t { compressed, whole };
    void name(const DnsName& name, Form form = Form::compressed) {
        for (std::size_t i = 0; i < name.labels.size(); ++i) {
            const DnsName rest{{name.labels.begin() + static_cast<std::ptrdiff_t>(i), name.labels.end()}};
            const auto known = std::find_if(written_.begin(), written_.end(),
                                            [&](const Written& written) { return written.name == rest; });
            if (form == Form::compressed && known != written_.end()) return u16(known->at | kPointerMark << 8U);
            if (known == written_.end() && out_.size() < kPointable) written_.push_back({rest, out_.size()});
            GRAPEVINE_ASSERT(name.labels[i].size() <= kDnsLabelBytesMax, "a label too long for DNS");
            text(name.labels[i]);
        }
        out_.push_back(0);
    }

private:
    static constexpr std::size_t kPointable = 0x4000;
    struct Written {
        DnsName name;
        std::size_t at;
    };
    base::Bytes& out_;
    std::vector<Written> written_;
};

DnsType type_of(const DnsData& data) {
    if (const auto* address = std::get_if<DnsAddress>(&data))
        return address->ip.family == base::IpFamily::v4 ? DnsType::a : DnsType::aaaa;
    if (std::holds_alternative<DnsPointer>(data)) return DnsType::ptr;
    return std::holds_alternative<DnsService>(data) ? DnsType::srv : DnsType::txt;
}

void write_data(base::Bytes& out, NameWriter& writer, const DnsData& data) {
    if (const auto* address = std::get_if<DnsAddress>(&data)) {
        const std::ptrdiff_t size = address->ip.family == base::IpFamily::v4 ? 4 : 16;
        out.insert(out.end(), address->ip.ip.begin(), address->ip.ip.begin() + size);
    } else if (const auto* pointer = std::get_if<DnsPointer>(&data)) {
        writer.name(pointer->name);
    } else if (const auto* service = std::get_if<DnsService>(&data)) {
        for (const std::uint16_t number : {service->priority, service->weight, service->port})
            writer.u16(number);
        writer.name(service->target, NameWriter::Form::whole);
    } else {
        for (const std::string& text : std::get<DnsText>(data).strings)
            writer.text(text);
    }
}

void write_record(base::Bytes& out, NameWriter& writer, const DnsRecord& record) {
    writer.name(record.name);
    writer.u16(static_cast<std::uint16_t>(type_of(record.data)));
    writer.u16(kClassIn | (record.flush_cache ? kClassTop : 0));
    writer.u16(record.ttl >> 16U);
    writer.u16(record.ttl & 0xffffU);
    const std::size_t size_at = out.size();
    writer.u16(0);
    write_data(out, writer, record.data);
    const std::size_t size = out.size() - size_at - 2;
    out[size_at] = static_cast<std::uint8_t>(size >> 8U);
    out[size_at + 1] = static_cast<std::uint8_t>(size);
}

}  // namespace

base::Result<DnsName> DnsName::parse(std::string_view text) {
    const std::string subject = "DNS name '" + base::printable(text) + "': ";
    if (text.ends_with('.')) text.remove_suffix(1);
    DnsName name;
    if (text.empty()) return name;
    if (text.size() + 2 > kDnsNameBytesMax) return base::invalid(subject + "is longer than 253 characters");
    for (;;) {
        const std::string_view label = text.substr(0, text.find('.'));
        if (label.empty() || label.size() > kDnsLabelBytesMax)
            return base::invalid(subject + "has a label that is empty or longer than 63 characters");
        name.labels.push_back(base::lower_case(label));
        if (label.size() == text.size()) return name;
        text.remove_prefix(label.size() + 1);
    }
}

DnsName DnsName::under(std::string_view label, const DnsName& rest) {
    DnsName name{{base::lower_case(label)}};
    name.labels.insert(name.labels.end(), rest.labels.begin(), rest.labels.end());
    return name;
}

std::string DnsName::text() const {
    static constexpr std::string_view kDigits = "0123456789abcdef";
    std::string out;
    for (const std::string& label : labels) {
        if (!out.empty()) out += '.';
        for (const char c : label) {
            const auto byte = static_cast<std::uint8_t>(c);
            if (c > ' ' && byte < 0x7f && c != '.' && c != '\\')
                out += c;
            else
                (out += "\\x").append({kDigits[byte >> 4U], kDigits[byte & 15U]});
        }
    }
    return out;
}

bool DnsName::is_child_of(const DnsName& parent) const {
    return labels.size() == parent.labels.size() + 1 &&
           std::equal(parent.labels.begin(), parent.labels.end(), labels.begin() + 1);
}

base::Result<DnsMessage> decode_dns(base::ByteView bytes) {
    Reader in("DNS message", bytes);
    if (bytes.size() > kDnsMessageMax) in.fail("size", "more than 9000 bytes");
    NameReader names(bytes);
    DnsMessage message;
    message.id = read_u16(in, "id");
    const std::uint16_t flags = read_u16(in, "flags");
    message.kind = (flags & kResponseFlag) != 0 ? DnsKind::response : DnsKind::query;
    if (message.kind == DnsKind::response) message.response_code = flags & 15U;
    const std::size_t questions = read_u16(in, "count of questions");
    const std::size_t answers = read_u16(in, "count of answers");
    const std::size_t authorities = read_u16(in, "count of authorities");
    const std::size_t additionals = read_u16(in, "count of additionals");
    if (questions > kDnsQuestionsMax) in.fail("questions", "more than 32");
    if (answers + authorities + additionals > kDnsRecordsMax) in.fail("records", "more than 256");
    for (std::size_t i = 0; in.ok() && i < questions; ++i)
        message.questions.push_back(read_question(in, names));
    for (std::size_t i = 0; in.ok() && i < answers; ++i)
        read_record(in, names, &message.answers);
    for (std::size_t i = 0; in.ok() && i < authorities; ++i)
        read_record(in, names, nullptr);
    for (std::size_t i = 0; in.ok() && i < additionals; ++i)
        read_record(in, names, &message.additionals);
    return in.finish(std::move(message));
}

base::Bytes encode(const DnsMessage& message) {
    constexpr std::uint16_t kAuthoritative = 0x0400;
    base::Bytes out;
    NameWriter writer(out);
    writer.u16(message.id);
    writer.u16(message.kind == DnsKind::response ? kResponseFlag | kAuthoritative | message.response_code : 0);
    for (const std::size_t count :
         {message.questions.size(), message.answers.size(), std::size_t{0}, message.additionals.size()})
        writer.u16(count);
    for (const DnsQuestion& question : message.questions) {
        writer.name(question.name);
        writer.u16(static_cast<std::uint16_t>(question.type));
        writer.u16(kClassIn | (question.wants_unicast ? kClassTop : 0));
    }
    for (const auto* section : {&message.answers, &message.additionals})
        for (const DnsRecord& record : *section)
            write_record(out, writer, record);
    return out;
}

}  // namespace grapevine::wire
