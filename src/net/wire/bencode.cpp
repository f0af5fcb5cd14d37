#include "net/wire/bencode.hpp"

#include <charconv>
#include <utility>

namespace grapevine::wire {

namespace {

class BencodeDecoder {
public:
    explicit BencodeDecoder(std::string_view text) : text_(text) {}

    base::Result<Bencode> run() {
        Bencode value = read(0);
        if (error_.empty() && !text_.empty()) fail("bytes after the end");
        if (!error_.empty()) return base::invalid("bencoded value: " + error_);
        return value;
    }

private:
    void fail(std::string_view rule) {
        if (error_.empty()) error_ = rule;
        text_ = {};
    }

    Bencode read(std::size_t depth) {
        if (text_.empty()) return fail("truncated"), Bencode{};
        if (depth == kBencodeDepthMax) return fail("more than 8 levels"), Bencode{};
        const char kind = text_.front();
        if (kind >= '0' && kind <= '9') return {read_string()};
        text_.remove_prefix(1);
        if (kind == 'i') return {read_number('e')};
        if (kind == 'l') return {read_list(depth)};
        if (kind == 'd') return {read_dictionary(depth)};
        return fail("unknown kind"), Bencode{};
    }

    std::int64_t read_number(char end) {
        const std::size_t size = text_.find(end);
        std::int64_t number = 0;
        const std::string_view digits = text_.substr(0, size);
        const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), number);
        if (size == std::string_view::npos) return fail("truncated"), 0;
        if (parsed.ec != std::errc() || parsed.ptr != digits.data() + size || std::to_string(number) != digits)
            return fail("'" + std::string(digits.substr(0, 20)) + "' is not a number in its shortest form"), 0;
        text_.remove_prefix(size + 1);
        return number;
    }

    std::string read_string() {
        const std::int64_t size = read_number(':');
        if (size < 0 || static_cast<std::size_t>(size) > text_.size()) return fail("truncated"), std::string();
        std::string out(text_.substr(0, static_cast<std::size_t>(size)));
        text_.remove_prefix(out.size());
        return out;
    }

    // Whether the list or dictionary has another item.
    bool has_item() {
        if (!error_.empty() || text_.empty()) return fail("truncated"), false;
        if (text_.front() == 'e') return text_.remove_prefix(1), false;
        if (++items_ <= kBencodeItemsMax) return true;
        return fail("more than 256 items"), false;
    }

    Bencode::List read_list(std::size_t depth) {
        Bencode::List list;
        while (has_item())
            list.push_back(read(depth + 1));
        return list;
    }

    Bencode::Dictionary read_dictionary(std::size_t depth) {
        Bencode::Dictionary dictionary;
        while (has_item()) {
            std::string key = read_string();
            if (!dictionary.empty() && key <= dictionary.rbegin()->first) fail("keys are not in order");
            Bencode value = read(depth + 1);
            dictionary.emplace(std::move(key), std::move(value));
        }
        return dictionary;
    }

    std::string_view text_;
    std::string error_;
    std::size_t items_ = 0;
};

void write_text(std::string& out, std::string_view text) {
    out += std::to_string(text.size()) + ':';
    out += text;
}

void write_value(std::string& out, const Bencode& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value.value)) {
        out += 'i' + std::to_string(*number) + 'e';
    } else if (const auto* text = std::get_if<std::string>(&value.value)) {
        write_text(out, *text);
    } else if (const auto* list = std::get_if<Bencode::List>(&value.value)) {
        out += 'l';
        for (const Bencode& item : *list)
            write_value(out, item);
        out += 'e';
    } else {
        out += 'd';
        for (const auto& [key, item] : std::get<Bencode::Dictionary>(value.value)) {
            write_text(out, key);
            write_value(out, item);
        }
        out += 'e';
    }
}

}  // namespace

const Bencode* Bencode::at(std::string_view key) const {
    const auto* dictionary = std::get_if<Dictionary>(&value);
    if (dictionary == nullptr) return nullptr;
    const auto entry = dictionary->find(key);
    return entry == dictionary->end() ? nullptr : &entry->second;
}

std::string encode(const Bencode& value) {
    std::string out;
    write_value(out, value);
    return out;
}

base::Result<Bencode> decode_bencode(base::ByteView bytes) {
    return BencodeDecoder(base::as_text(bytes)).run();
}

}  // namespace grapevine::wire
