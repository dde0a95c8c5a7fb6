"""A control group that limits the memory of its processes, their page cache included. It needs root."""

import os
import re
import unittest
import uuid

TOP = "/sys/fs/cgroup"


class MemoryGroup:
    """With version 1 of control groups, it is below this process's group, whose limit still applies."""

    def __init__(self) -> None:
        self.version_1 = os.path.exists(f"{TOP}/memory/memory.limit_in_bytes")
        parent = TOP
        if self.version_1:
            with open("/proc/self/cgroup") as f:
                parent = f"{TOP}/memory" + re.search(r"(?m)^\d+:memory:(.*)$", f.read())[1]
            if not os.path.isdir(parent):  # A container sees its own group as the top.
                parent = f"{TOP}/memory"
        self.path = f"{parent}/pillarbox-test-{uuid.uuid4().hex}"
        try:
            os.mkdir(self.path)
        except OSError as e:
            raise unittest.SkipTest(f"no control group can be created: {e}") from e
        if not self.version_1 and not os.path.exists(f"{self.path}/memory.max"):
            self.remove()
            raise unittest.SkipTest("control groups cannot limit memory here")

    def remove(self) -> None:
        """Its processes must have ended."""
        os.rmdir(self.path)

    def wrapper(self) -> list[str]:
        """Returns a command that runs its arguments in the group."""
        return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.path]

    def read(self, name: str) -> str:
        with open(f"{self.path}/{name}") as f:
            return f.read()

    def write(self, name: str, value: int) -> None:
        with open(f"{self.path}/{name}", "w") as f:
            f.write(str(value))

    def fixed_bytes(self) -> int:
        """Returns the memory in use without the page cache of files."""
        used = int(self.read("memory.usage_in_bytes" if self.version_1 else "memory.current"))
        return used - sum(map(int, re.findall(r"(?m)^(?:in)?active_file (\d+)", self.read("memory.stat"))))

    def limit(self, limit_bytes: int) -> None:
        """The group does not swap."""
        no_swap = "memory.swappiness" if self.version_1 else "memory.swap.max"
        if os.path.exists(f"{self.path}/{no_swap}"):
            self.write(no_swap, 0)
        self.write("memory.limit_in_bytes" if self.version_1 else "memory.max", limit_bytes)
