"""Remembers which inputs a tool has found clean, for all clones: each is an empty file beside ccache's, named after their hash."""

import hashlib
import os
import re
import subprocess

INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include(?:_next)?[ \t]*["<]([^">\n]+)[">]', re.M)
SYSTEM = ("/usr/local/include", f"/usr/include/{os.uname().machine}-linux-gnu", "/usr/include")


class Clean:
    def __init__(self, tool, root, *salts):
        """salts: what else decides the result. The tool's version does too, and stands for the headers that come with it."""
        self.root = root
        self.folder = os.path.join(os.environ.get("CCACHE_DIR") or os.path.expanduser("~/.cache/ccache"), re.sub(r"-\d+$", "", tool) + "-clean")
        self.salt = repr((subprocess.run([tool, "--version"], capture_output=True, timeout=60).stdout, salts))
        self.read = {}
        self.found = {}
        os.makedirs(self.folder, exist_ok=True)

    def file(self, path):
        """(its hash, the names that it includes)"""
        if path not in self.read:
            with open(path, "rb") as f:
                text = f.read()
            self.read[path] = hashlib.sha256(text).hexdigest(), [os.fsdecode(name) for name in INCLUDE.findall(text)]
        return self.read[path]

    def included(self, path, folders):
        if (path, folders) not in self.found:
            places = (os.path.normpath(os.path.join(d, name)) for name in self.file(path)[1] for d in (os.path.dirname(path),) + folders)
            self.found[path, folders] = [p for p in places if os.path.isfile(p)]
        return self.found[path, folders]

    def stamp(self, paths, flags=None):
        """Of the files. With a compiler's flags also of all that they may include, under any condition and from any folder."""
        seen = {os.path.join(self.root, p) for p in paths}
        if flags is not None:
            folders = tuple(re.findall(r"(?:^| )-(?:I|isystem) ?(\S+)", " ".join(flags))) + SYSTEM
            todo = list(seen)
            while todo:
                new = set(self.included(todo.pop(), folders)) - seen
                seen |= new
                todo += new
        inputs = sorted(f"{p} {self.file(p)[0]}".replace(self.root, "") for p in seen)
        return os.path.join(self.folder, hashlib.sha256(repr((self.salt, paths, flags, inputs)).replace(self.root, "").encode()).hexdigest())


def unless_clean(stamp, check):
    """What check() finds. It is not called if it has found nothing before."""
    if os.path.exists(stamp):
        return []
    found = check()
    if not found:
        open(stamp, "w").close()
    return found
