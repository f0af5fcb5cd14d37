#pragma once

// Page-aligned buffers for reading sockets. Many kernels copy with `rep movsb`, which is several times slower on AMD's
// Zen 3 and 4 if the destination's offset in its page is slightly larger than the source's (glibc bug 30994). Sources
// are often page-aligned, and large blocks from malloc start 16 bytes into a page.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <span>

namespace grapevine::io {

class PageMemory {
public:
    PageMemory() = default;
    // The memory is uninitialized, so untouched pages cost nothing.
    explicit PageMemory(std::size_t bytes)
        : memory_(static_cast<std::uint8_t*>(::operator new(bytes, kPage))), bytes_(bytes) {}
    [[nodiscard]] std::span<std::uint8_t> all() const { return {memory_.get(), bytes_}; }
    [[nodiscard]] std::size_t size() const { return bytes_; }

private:
    static constexpr std::align_val_t kPage{4096};
    struct Free {
        void operator()(std::uint8_t* memory) const { ::operator delete(memory, kPage); }
    };
    std::unique_ptr<std::uint8_t, Free> memory_;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::io
