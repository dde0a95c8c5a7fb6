"""A time of day for a server that the test moves, by libfaketime. The monotonic clock stays true."""

import glob
import os
import pathlib
import unittest

SEEN_S = 2  # libfaketime counts the age of its cache in whole seconds


class WallClock:
    """Start the server with `environment`. It sees a move within SEEN_S."""

    def __init__(self, folder: str | os.PathLike, ahead_s: float = 0) -> None:
        library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not library:
            raise unittest.SkipTest("not installed: libfaketime")
        self.file = pathlib.Path(folder, "clock")
        self.environment = {"LD_PRELOAD": library[0], "FAKETIME_TIMESTAMP_FILE": str(self.file), "FAKETIME_CACHE_DURATION": "1",
                            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "PILLARBOX_CONFINE_READ_PATHS": str(folder),
                            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.move(ahead_s)

    def move(self, ahead_s: float) -> None:
        """From now on the server's clock is so far ahead of the machine's."""
        self.file.with_suffix(".new").write_text(f"{int(ahead_s):+}\n")
        self.file.with_suffix(".new").replace(self.file)
