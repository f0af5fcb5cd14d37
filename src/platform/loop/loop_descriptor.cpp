#include "platform/loop/loop_descriptor.hpp"

#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

namespace grapevine::io {

base::Result<int> epoll_descriptor_of(int watched) {
    std::error_code error;
    for (std::filesystem::directory_iterator it("/proc/self/fdinfo", error), end; !error && it != end;
         it.increment(error)) {
        std::ifstream info(it->path());
        for (std::string word; info >> word;)
            if (int target = -1; word == "tfd:" && info >> target && target == watched)
                return std::stoi(it->path().filename().string());
    }
    return base::fail("the loop's descriptor cannot be found in /proc/self/fdinfo" +
                      (error ? ": " + error.message() : ""));
}

}  // namespace grapevine::io
