"""Puts the logs of a test's servers where they outlast the test: into PB_LOGS/PB_TEST. The runner removes those of tests that pass.

In a test that is run by hand these variables are not set, and nothing is kept."""

import os
import shutil
import tempfile


def folder() -> str | None:
    if not {"PB_LOGS", "PB_TEST"} <= os.environ.keys():
        return None
    path = os.path.join(os.environ["PB_LOGS"], os.environ["PB_TEST"])
    os.makedirs(path, exist_ok=True)
    return path


def redirect(log: str) -> None:
    """Makes a log that does not exist yet a link to a kept file, so that it also outlasts a test that is killed for its time limit."""
    if not os.path.lexists(log) and (kept := folder()):
        server, name = os.path.split(log)
        descriptor, path = tempfile.mkstemp(dir=kept, prefix=f"{os.path.basename(server)}-{name.removesuffix('.log')}-", suffix=".log")
        os.fchmod(descriptor, 0o644)
        os.close(descriptor)
        os.symlink(path, log)


def copy(log: str, name: str) -> None:
    if kept := folder():
        shutil.copyfile(log, os.path.join(kept, name))
