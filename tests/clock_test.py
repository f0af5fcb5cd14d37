#!/usr/bin/env python3
"""A wrong wall clock at the hub or at a member: the owner gets in, health names the clock, and nothing outlasts its correction."""

import os
import subprocess
import sys

import cli_support as cli
from join_support import Hosts, meet

# Shifts the wall clock alone. With faketime, a node's timers would stall.
SHIFT = """#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
    const int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += atol(getenv("SHIFT_DAYS")) * 86400;
    return result;
}
"""


def shifted_clock(home, days):
    """The variables with which a program's clock is so many days ahead."""
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", home / "shift.so", "-"], input=SHIFT, text=True, check=True)
    return {"LD_PRELOAD": str(home / "shift.so"), "SHIFT_DAYS": str(days),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def case_of(who, days):
    def case(home):
        with Hosts(home) as hosts:
            hub = hosts.init()
            everybody = hub, nas, laptop = hub, hosts.join(hub, "nas"), hosts.join(hub, "laptop")
            wrong = {"hub": hub, "nas": nas}[who]
            wrong.program.end()
            wrong.start("node", env=shifted_clock(home, days))
            meet(*everybody)
            assert laptop.say("request", wrong.name, "hello") == "hello"
            cli.wait_until(lambda: "clock_wrong" in wrong.issues(), 20, "health names the clock")
            everybody += (hosts.join(hub, "phone"),)
            wrong.program.end()
            meet(wrong.start("node"), *everybody)
            cli.wait_until(lambda: not any({*host.issues()} - {"overloaded"} for host in everybody), 70, "all are healthy")
    case.__name__ = f"{who}_{abs(days)}_days_{'ahead' if days > 0 else 'behind'}"
    return case


if __name__ == "__main__":
    sys.exit(cli.main([case_of(who, days) for who in ("hub", "nas") for days in (4000, -20_000)]))
