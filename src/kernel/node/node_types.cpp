#include "kernel/node/node_types.hpp"

#include <utility>

namespace grapevine::node {

std::string text_of(directory::Source source) {
    return source == directory::Source::bootstrap ? "sync" : std::string(name(source));
}

DirectoryRow to_row(directory::Row& row) {
    DirectoryRow out;
    out.name = std::move(row.name);
    out.id = row.id;
    out.mesh = std::move(row.mesh);
    out.type = std::move(row.type);
    out.addrs = std::move(row.addrs);
    out.neighbors = std::move(row.neighbors);
    out.load = row.load;
    out.sequence = row.sequence.value;
    out.started_unix_ms = row.started_unix_ms;
    out.messages_sent = row.messages_sent;
    out.messages_received = row.messages_received;
    out.release = row.release;
    out.services = std::move(row.services);
    out.age = row.age;
    out.is_cut_off = row.is_cut_off;
    out.known_via = text_of(row.known_by);
    for (const auto& accuser : row.suspected_by)
        out.suspected_by.push_back(accuser.id);
    return out;
}

}  // namespace grapevine::node
