#include "host/files/admission_files.hpp"

#include <utility>

#include "kernel/wire/digest.hpp"
#include "platform/files/ascii_file.hpp"
#include "platform/files/files.hpp"

namespace grapevine::host {

namespace {

constexpr std::string_view kTicket = "ticket file";
constexpr io::FileMode kMode = 0644;

}  // namespace

base::Result<wire::SignedTicket> read_ticket_file(const std::filesystem::path& path) {
    const auto text = io::read_ascii_file(kTicket, path, stack::kAdmissionFileMax);
    if (!text) return tl::unexpected(text.error());
    auto ticket = wire::parse_admission_text(*text);
    if (!ticket) return base::invalid(io::file_subject(kTicket, path) + ": " + ticket.error().message);
    return ticket;
}

base::Status write_ticket_file(const std::filesystem::path& path, const wire::SignedTicket& ticket) {
    return io::write_file_atomically(kTicket, path, wire::admission_text(ticket) + "\n", kMode, io::Durability::synced);
}

}  // namespace grapevine::host
