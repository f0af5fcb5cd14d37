#pragma once

// A node of the C interface on loopback, with its items as values.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "api/c/item.hpp"

namespace grapevine::capi {

// "" or "CODE message".
inline std::string said(grapevine_error* error) {
    std::string text = error == nullptr ? "" : std::to_string(error->code) + " " + error->message;
    grapevine_free(error);
    return text;
}

inline std::uint32_t code_in(grapevine_error* error) {
    const std::uint32_t code = error == nullptr ? 0 : error->code;
    grapevine_free(error);
    return code;
}

inline std::vector<Item> unpack(const grapevine_batch* batch) {
    const auto text = [](const grapevine_bytes& bytes) {
        EXPECT_EQ(bytes.data[bytes.size], '\0');
        return std::string(bytes.data, bytes.size);
    };
    std::vector<Item> items;
    for (const grapevine_item* in = batch->first; in != nullptr; in = in->next) {
        Item& item = items.emplace_back(Item{static_cast<grapevine_kind>(in->kind),
                                             in->tag,
                                             in->handle,
                                             in->code,
                                             in->flags,
                                             text(in->name),
                                             text(in->peer),
                                             text(in->peer_name),
                                             text(in->data),
                                             {in->epoch, in->offset},
                                             in->time_ms});
        for (const grapevine_field& field : std::span(in->fields, in->field_count))
            item.fields.emplace_back(field.name, text(field.value));
    }
    grapevine_free(batch);
    return items;
}

class TestNode {
public:
    explicit TestNode(const std::string& type, std::vector<std::string> settings = {}) {
        settings.insert(settings.end(), {"mesh=m", "type=" + type, "bind=127.0.0.1:0", "log=error"});
        std::vector<const char*> texts;
        for (const std::string& setting : settings)
            texts.push_back(setting.c_str());
        texts.push_back(nullptr);
        EXPECT_EQ(said(grapevine_start(texts.data(), &id)), "");
    }
    ~TestNode() { grapevine_free(grapevine_stop(id)); }

    std::vector<Item> list(grapevine_error* (*function)(grapevine_node, grapevine_batch**)) const {
        grapevine_batch* batch = nullptr;
        EXPECT_EQ(said(function(id, &batch)), "");
        return unpack(batch);
    }
    [[nodiscard]] std::string seed() const { return "seeds=" + list(grapevine_self).at(0).data; }

    // Throws if nothing comes.
    Item next() {
        if (items_.empty()) {
            grapevine_batch* batch = nullptr;
            EXPECT_EQ(said(grapevine_receive(id, 60'000, &batch)), "");
            for (Item& item : unpack(batch))
                items_.push_back(std::move(item));
        }
        Item item = std::move(items_.at(0));
        items_.pop_front();
        return item;
    }

    grapevine_node id = 0;

private:
    std::deque<Item> items_;
};

// Starts a node and stops it. Returns the error, or "".
inline std::string start_with(std::vector<const char*> settings) {
    settings.push_back(nullptr);
    grapevine_node node = 0;
    std::string error = said(grapevine_start(settings.data(), &node));
    EXPECT_EQ(node == 0, !error.empty());
    grapevine_free(grapevine_stop(node));
    return error;
}

}  // namespace grapevine::capi
