#pragma once

// Reads a protobuf message field by field.
//
// Rules
//  1. The first error names its field, and stops all readers that share the Problem: next() returns false, and values
//     are zero. So the caller checks the Problem once, at the end.
//  2. A known field with the wrong wire type is an error. The official parsers would silently skip it.
//  3. Strings must be valid UTF-8, and groups are errors, as in proto3.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <protozero/pbf_reader.hpp>

#include "telemetry/otlp/fields.hpp"

namespace grapevine::otlp {

// A decoding error, such as "span.name: not UTF-8". Empty if there is none.
struct Problem {
    std::string text;
    [[nodiscard]] bool found() const { return !text.empty(); }
};

// Reads one protobuf message. `name` and field names must have static storage; `bytes` and `problem` must outlive it.
class Message {
public:
    Message(std::string_view name, std::string_view bytes, Problem& problem)
        : name_(name), reader_(bytes.data(), bytes.size()), problem_(problem) {}

    // Advances to the next field, which must then be read or skipped. Returns false at the end and after an error.
    bool next();
    template <typename Field>
    [[nodiscard]] Field field() const {
        return static_cast<Field>(reader_.tag());
    }
    void skip();
    std::uint64_t fixed64(std::string_view field);
    std::uint64_t varint(std::string_view field);
    double real(std::string_view field);
    std::string_view bytes(std::string_view field);  // Also reads an embedded message.
    std::string_view text(std::string_view field);
    // Appends one element of a repeated fixed64 or double field, or all of them if it is packed.
    void fixed64_list(std::string_view field, std::vector<std::uint64_t>& out);
    void real_list(std::string_view field, std::vector<double>& out);

private:
    [[nodiscard]] bool has_type(protozero::pbf_wire_type type, std::string_view field);
    void fail(std::string_view field, std::string_view why);
    template <typename T>
    void read_list(std::string_view field, std::vector<T>& out);
    template <typename Read>
    auto guarded(std::string_view field, const Read& read) -> decltype(read());

    std::string_view name_;
    protozero::pbf_reader reader_;
    Problem& problem_;
};

}  // namespace grapevine::otlp
