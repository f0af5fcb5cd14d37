#include "platform/files/fd.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstring>

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

namespace grapevine::io {

void close_descriptor(int fd) {
    ::close(fd);
}

bool is_socket(int fd) {
    struct stat info{};
    return ::fstat(fd, &info) == 0 && S_ISSOCK(info.st_mode);
}

std::string errno_text(int error) {
    std::array<char, 128> text{};
#ifdef __GLIBC__
    return ::strerror_r(error, text.data(), text.size());
#else
    ::strerror_r(error, text.data(), text.size());
    return text.data();
#endif
}

base::Status ensure_descriptors() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= kDescriptorsMin) return {};
    limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, kDescriptorsMin);
    if (::setrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur < kDescriptorsMin) {
        return base::fail(base::ErrorCode::exhausted, "open files: the limit is " + std::to_string(limit.rlim_cur) +
                                                          ", and at least " + std::to_string(kDescriptorsMin) +
                                                          " are needed (ulimit -n)");
    }
    return {};
}

void raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
#ifdef __APPLE__
    limit.rlim_cur = std::min<rlim_t>(limit.rlim_cur, OPEN_MAX);  // It refuses more, whatever the hard limit says.
#endif
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace grapevine::io
