#pragma once

// Makes a line from another node safe to use. That node may lie, so the line is a stranger's bytes until it has passed
// here.
//
// Rules
//  1. The line must be one JSON object, within the limits of base/json.hpp.
//  2. In keys and strings, control characters and those that change the direction of text become U+FFFD.
//  3. Where an answer names its author, it names the node whose key made the connection.

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace grapevine::host {

// As the local node has verified it. `host` is empty if it is not known.
struct RemoteNode {
    std::string name, id, host;
};

// Whether the top-level `name` and `id` of the answer to `request` are those of the node that answers.
enum class Subject : std::uint8_t { author, other };
Subject subject_of_answer(std::string_view request);

// Whether `request` has an argument that must not leave this host.
bool has_secret(std::string_view request);

base::Result<std::string> checked_remote_line(std::string_view line, const RemoteNode& author, Subject subject);

}  // namespace grapevine::host
