#include "net/wire/dns.hpp"

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"

namespace grapevine::wire {
namespace {

using testing::concat;
using testing::hex;

DnsName dns_name(std::string_view text) {
    return *DnsName::parse(text);
}

// "_a._udp.local", with its length bytes.
constexpr std::string_view kServiceHex = "02 5f61 04 5f756470 05 6c6f63616c 00";

TEST(DnsMessage, AQueryOfMulticastDns) {
    DnsMessage query;
    query.questions.push_back({dns_name("_a._udp.local"), DnsType::ptr, true});
    const auto bytes = hex(concat({"0000 0000 0001 0000 0000 0000", kServiceHex, "000c 8001"}));
    EXPECT_EQ(encode(query), bytes);
    EXPECT_EQ(decode_dns(bytes), query);
}

DnsMessage answer_of_a_service() {
    DnsMessage answer;
    answer.kind = DnsKind::response;
    const DnsName service = dns_name("_a._udp.local"), instance = dns_name("x._a._udp.local"),
                  host = dns_name("x.local");
    answer.answers = {{service, 120, DnsPointer{instance}},
                      {instance, 120, DnsService{0, 0, 4660, host}, true},
                      {instance, 120, DnsText{{"k=v", ""}}, true}};
    answer.additionals = {{host, 120, DnsAddress{base::SocketAddr::v4(10, 0, 0, 1, 0)}, true},
                          {host, 120, DnsAddress{base::SocketAddr::v6({0xfd, 1}, 0)}, true}};
    return answer;
}

// By hand from RFC 1035, section 4.1: names point to where they came first, the target of the SRV record is whole.
TEST(DnsMessage, AnAnswerWithEveryKindOfRecord) {
    const auto bytes = hex(concat({"0000 8400 0000 0003 0000 0002", kServiceHex, "000c 0001 00000078 0004 0178 c00c",
                                   "c025 0021 8001 00000078 000f 0000 0000 1234 0178 056c6f63616c 00",
                                   "c025 0010 8001 00000078 0005 03 6b3d76 00", "c03b 0001 8001 00000078 0004 0a000001",
                                   "c03b 001c 8001 00000078 0010 fd010000000000000000000000000000"}));
    EXPECT_EQ(base::hex_encode(encode(answer_of_a_service())), base::hex_encode(bytes));
    EXPECT_EQ(decode_dns(bytes), answer_of_a_service());
}

TEST(DnsMessage, EveryCutIsAnErrorThatNamesTheMessage) {
    const auto bytes = encode(answer_of_a_service());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        const auto message = decode_dns(base::ByteView(bytes).first(size));
        ASSERT_FALSE(message) << size;
        EXPECT_TRUE(message.error().message.starts_with("DNS message: ")) << message.error().message;
    }
}

TEST(DnsMessage, OtherRecordsArePassedOver) {
    // Class CH; then an NSEC record; then authority, which counts nothing; then an address.
    const auto bytes = hex(concat({"0000 8400 0000 0002 0001 0001", "00 0001 0003 00000000 0004 01020304",
                                   "00 002f 0001 00000000 0002 0000", "00 0001 0001 00000000 0004 01020304",
                                   "00 0001 0001 00000000 0004 0a000001"}));
    const auto message = decode_dns(bytes);
    ASSERT_TRUE(message) << message.error().message;
    EXPECT_TRUE(message->answers.empty());
    EXPECT_EQ(message->additionals,
              (std::vector<DnsRecord>{{DnsName{}, 0, DnsAddress{base::SocketAddr::v4(10, 0, 0, 1, 0)}}}));
}

TEST(DnsName, CaseDoesNotMatterAndTheRootsDotIsOptional) {
    EXPECT_EQ(dns_name("A.Local."), dns_name("a.local"));
    EXPECT_EQ(DnsName::under("X", dns_name("a.local")).text(), "x.a.local");
    EXPECT_TRUE(dns_name("x.a.local").is_child_of(dns_name("a.local")));
    EXPECT_FALSE(dns_name("y.x.a.local").is_child_of(dns_name("a.local")));
    EXPECT_FALSE(dns_name("a.local").is_child_of(dns_name("a.local")));
    EXPECT_EQ((DnsName{{"a.b\n"}}).text(), "a\\x2eb\\x0a");
    EXPECT_FALSE(DnsName::parse("a..b"));
    EXPECT_FALSE(DnsName::parse(std::string(64, 'a')));
    EXPECT_FALSE(DnsName::parse(std::string(260, '.')));
}

struct Hostile {
    std::string_view hex_text;
    std::string_view error;
};

// What hostile messages are made of: each costs a look, and no more.
TEST(DnsMessage, HostileOnesAreRefused) {
    const std::string question = "0000 0000 0001 0000 0000 0000 ";
    const std::string labels_of_63 = [] {
        std::string text;
        for (int label = 0; label < 4; ++label)
            text += "3f" + std::string(126, '6');
        return text;
    }();
    const auto error = [](const std::string& text) {
        const auto message = decode_dns(hex(text));
        return message ? "none" : message.error().message;
    };
    EXPECT_EQ(error(question + "c00c 000c 0001"), "DNS message: name of question: name points forward");
    EXPECT_EQ(error(question + "0161 c00c 000c 0001"), "DNS message: name of question: name points forward");
    EXPECT_EQ(error(question + "c0ff 000c 0001"), "DNS message: name of question: name points forward");
    EXPECT_EQ(error(question + "40 000c 0001"), "DNS message: name of question: unknown kind of label");
    EXPECT_EQ(error(question + labels_of_63 + "00 000c 0001"),
              "DNS message: name of question: name is longer than 255 bytes");
    EXPECT_EQ(error("0000 8400 0000 2710 0000 0000"), "DNS message: records: more than 256");
    EXPECT_EQ(error("0000 0000 ffff 0000 0000 0000"), "DNS message: questions: more than 32");
    EXPECT_EQ(error("0000 8400 0000 0001 0000 0000 00 0001 0001 00000000 0005 0102030405"),
              "DNS message: data: does not match the record's length");
    EXPECT_EQ(error("0000 8400 0000 0001 0000 0000 00 0010 0001 00000000 0002 05 0102030405"),
              "DNS message: data: does not match the record's length");
}

// Names that point to a pointer, which points to a pointer, and so on to the root at 23.
base::Bytes chain_of(std::uint8_t pointers) {
    const auto size = static_cast<std::uint8_t>(1 + 2 * (pointers - 1));
    base::Bytes bytes = hex("0000 8400 0000 0002 0000 0000 00 0063 0001 00000000 00");
    bytes.insert(bytes.end(), {size, 0});
    std::uint8_t target = 23;
    for (int i = 1; i < pointers; ++i) {
        const auto here = static_cast<std::uint8_t>(bytes.size());
        bytes.insert(bytes.end(), {0xc0, target});
        target = here;
    }
    bytes.insert(bytes.end(), {0xc0, target});
    const base::Bytes rest = hex("0001 0001 00000000 0004 0a000001");
    bytes.insert(bytes.end(), rest.begin(), rest.end());
    return bytes;
}

TEST(DnsMessage, AChainOfPointersEndsAtTheLimit) {
    EXPECT_TRUE(decode_dns(chain_of(kDnsPointersMax)));
    const auto message = decode_dns(chain_of(kDnsPointersMax + 1));
    ASSERT_FALSE(message);
    EXPECT_EQ(message.error().message, "DNS message: name of record: name has more than 16 pointers");
}

}  // namespace
}  // namespace grapevine::wire
