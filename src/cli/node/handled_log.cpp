#include "cli/node/handled_log.hpp"

#include <array>
#include <cstdio>

#include "base/encoding.hpp"
#include "platform/files/files.hpp"

namespace grapevine::apps {
namespace {

void append_number(std::string& out, std::uint64_t number) {
    for (unsigned shift = 64; shift > 0; shift -= 8)
        out.push_back(static_cast<char>((number >> (shift - 8)) & 0xffU));
}

}  // namespace

std::string encode_handled(const Incoming& incoming, HandledLog::Format format) {
    const auto& [incarnation, sequence] = incoming.message;
    if (format == HandledLog::Format::lines) {
        std::array<char, 64> rest{};
        std::snprintf(rest.data(), rest.size(), " %016llx %llu\n", static_cast<unsigned long long>(incarnation),
                      static_cast<unsigned long long>(sequence));
        return incoming.from_id + rest.data();
    }
    const auto id = base::hex_decode(incoming.from_id);
    std::string out = id ? base::to_text(*id) : std::string();
    out.resize(HandledLog::kBinaryBytes - 2 * sizeof(std::uint64_t));
    append_number(out, incarnation);
    append_number(out, sequence);
    return out;
}

base::Result<HandledLog> HandledLog::open(const std::filesystem::path& path, Format format) {
    std::string subject = io::file_subject("record", path);
    auto file = io::open_for_appending(subject, path);
    if (!file) return tl::unexpected(file.error());
    return HandledLog(std::move(*file), std::move(subject), format);
}

base::Status HandledLog::add(const Incoming& incoming) {
    const std::string record = encode_handled(incoming, format_);
    return io::append_whole(subject_, file_, record);
}

}  // namespace grapevine::apps
