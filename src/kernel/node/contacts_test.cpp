#include "kernel/node/contacts.hpp"

#include <gtest/gtest.h>

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;

base::EndpointId parent_id(std::uint8_t first) {
    base::EndpointId id;
    id.bytes[0] = first;
    return id;
}

wire::SignedMessage digest_of_leaf(const base::EndpointId& leaf, std::uint64_t sequence,
                                   const base::EndpointId& parent) {
    wire::Digest digest;
    digest.mesh = "farm";
    digest.type = "sensor";
    digest.sequence = {sequence};
    digest.neighbors = {parent};
    digest.is_leaf = true;
    return {leaf, digest, {}};
}

TEST(Contacts, AFormerParentCannotHideALeafByAnsweringFirstOrLast) {
    const base::EndpointId leaf = parent_id(9), liar = parent_id(1), parent = parent_id(2);
    const base::TimePoint now{100s};
    for (const bool liar_is_first : {true, false}) {
        Contacts contacts;
        if (liar_is_first) contacts.put(digest_of_leaf(leaf, 1, liar), ContactSource::found, now);
        contacts.put(digest_of_leaf(leaf, 2, parent), ContactSource::found, now + 1s);
        if (!liar_is_first) contacts.put(digest_of_leaf(leaf, 1, liar), ContactSource::found, now + 2s);
        EXPECT_EQ(contacts.find(leaf)->digest.sequence.value, 2U);
        EXPECT_EQ(contacts.find(leaf)->parents, (std::vector{parent, liar}));
    }
}

TEST(Contacts, WhatIsFoundNeverDisplacesAnAttachedLeaf) {
    Contacts contacts;
    const base::EndpointId leaf = parent_id(9);
    contacts.put(digest_of_leaf(leaf, 1, parent_id(1)), ContactSource::attached, {});
    contacts.put(digest_of_leaf(leaf, 2, parent_id(2)), ContactSource::found, {});
    std::size_t dropped = 0;
    for (std::size_t i = 0; i < kFoundContactsMax + 3; ++i) {
        base::EndpointId other;
        other.bytes[30] = static_cast<std::uint8_t>(i >> 8U);
        other.bytes[31] = static_cast<std::uint8_t>(i);
        if (contacts.put(digest_of_leaf(other, 1, parent_id(2)), ContactSource::found, base::TimePoint(1s))) ++dropped;
    }
    EXPECT_EQ(dropped, 3U);
    EXPECT_TRUE(contacts.find(leaf)->is_attached());
    EXPECT_EQ(contacts.name_of(leaf), "farm.sensor.0900000000");
    EXPECT_EQ(contacts.resolve("farm.sensor.090000"), directory::Resolution(leaf));
    EXPECT_TRUE(std::holds_alternative<directory::AmbiguousName>(contacts.resolve("farm.sensor.000000")));
}

}  // namespace
}  // namespace grapevine::node
