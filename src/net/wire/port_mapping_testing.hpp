#pragma once

// What a router answers by NAT-PMP and PCP, for tests: the other half of port_mapping.cpp.

#include <cstdint>

#include "base/bytes.hpp"
#include "base/overloaded.hpp"
#include "net/wire/port_mapping.hpp"

namespace grapevine::wire::testing {

class BigEndian {
public:
    BigEndian& put(std::uint64_t value, unsigned bytes) {
        for (unsigned i = bytes; i-- > 0;)
            out_.push_back(static_cast<std::uint8_t>(value >> (8 * i)));
        return *this;
    }
    template <typename Array>
    BigEndian& put(const Array& array) {
        out_.insert(out_.end(), array.begin(), array.end());
        return *this;
    }
    [[nodiscard]] base::Bytes take() { return std::move(out_); }

private:
    base::Bytes out_;
};

inline base::Bytes encode_answer(const RouterAnswer& answer) {
    BigEndian out;
    std::visit(base::Overloaded{
                   [&](const NatPmpAddress& a) { out.put(0x0080, 2).put(0, 2).put(a.epoch, 4).put(a.external); },
                   [&](const NatPmpMapping& a) {
                       out.put(0x0081, 2).put(0, 2).put(a.epoch, 4).put(a.internal_port, 2).put(a.external_port, 2);
                       out.put(a.lifetime, 4);
                   },
                   [&](const PcpMapping& a) {
                       out.put(0x0281, 2).put(0, 2).put(a.lifetime, 4).put(a.epoch, 4).put(0, 8).put(0, 4).put(a.nonce);
                       out.put(17, 1).put(0, 3).put(a.internal_port, 2).put(a.external_port, 2);
                       out.put(0, 8).put(0xffff, 4).put(a.external);
                   },
                   [&](const PcpAnnouncement& a) { out.put(0x0280, 2).put(0, 6).put(a.epoch, 4).put(0, 8).put(0, 4); },
                   [&](const MappingRefusal& a) {
                       if (a.protocol == MappingProtocol::pcp)
                           out.put(0x0281, 2).put(a.result, 2).put(0, 8).put(0, 8).put(0, 4);
                       else
                           out.put(0x0081, 2).put(a.result, 2).put(0, 4);
                   },
               },
               answer);
    return out.take();
}

}  // namespace grapevine::wire::testing
