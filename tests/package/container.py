"""A Debian machine with a real systemd, in systemd-nspawn. It has no network but its own loopback, and its changes are kept in memory.

All containers, their mounts and their processes live in namespaces that end with the test's process, however that ends."""

import contextlib
import glob
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import sys
import time

from polling import eventually

SCRATCH = "/run/pillarbox-test"  # on a tmpfs of the test's own
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
CGROUP = "pillarbox-test-"
WAIT_S = 120


def own_cgroup():
    """The folder of this process in the unified hierarchy, or None."""
    found = subprocess.run(["findmnt", "-nft", "cgroup2", "-o", "TARGET"], capture_output=True, text=True).stdout.strip()
    with open("/proc/self/cgroup") as f:
        paths = [line[3:].strip() for line in f if line.startswith("0::")]
    return found + paths[0] if found and paths else None


def obstacle():
    """Why no container can run here, or None."""
    if os.geteuid() != 0:
        return "containers need root"
    for program in ("systemd-nspawn", "debootstrap", "unshare", "nsenter", "setpriv"):
        if shutil.which(program) is None:
            return f"{program} is not installed"
    if not os.access(own_cgroup() or "", os.W_OK):
        return "there is no cgroup2 hierarchy to write to"
    tried = subprocess.run(["unshare", "--mount", "--pid", "--net", "--cgroup", "--fork", "true"], capture_output=True, text=True)
    return tried.stderr.strip() if tried.returncode != 0 else None


def remove_cgroups(parent, own):
    """Removes the cgroups of this run, and the empty ones that killed runs left over an hour ago."""
    for top in glob.glob(os.path.join(parent, CGROUP + "*")):
        if top == own or int(top.rpartition("-")[2]) < time.time_ns() - 3600 * 10**9:
            for folder, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


def mount_own():
    """Gives the new mount namespace its own /run, and a unified hierarchy of cgroups whatever the host has."""
    resolvers = pathlib.Path("/etc/resolv.conf").resolve()  # often in /run, and debootstrap needs it
    text = resolvers.read_text() if resolvers.exists() else ""
    subprocess.run("mount -t tmpfs -o mode=755 run /run && umount -l /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup", shell=True, check=True)
    if resolvers.is_relative_to("/run"):
        resolvers.parent.mkdir(parents=True, exist_ok=True)
        resolvers.write_text(text)


def isolate():
    """Runs this script again as the first process of new namespaces, and exits as that does. There it returns."""
    if os.environ.get("PB_ISOLATED"):
        os.setsid()
        mount_own()
        return
    if why := obstacle():
        print("skipped:", why)
        sys.exit(77)
    parent = own_cgroup()
    cgroup = os.path.join(parent, CGROUP + str(time.time_ns()))  # a process id is not unique across PID namespaces
    os.makedirs(cgroup, exist_ok=True)
    inner = subprocess.Popen(["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', cgroup, "setpriv", "--pdeathsig", "KILL",
                              "unshare", "--mount", "--cgroup", "--pid", "--mount-proc", "--kill-child", sys.executable, *sys.argv],
                             env=dict(os.environ, PB_ISOLATED="1"))
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, lambda *_: inner.kill())
    status = inner.wait()
    eventually(lambda: "populated 0" in read(os.path.join(cgroup, "cgroup.events")), "the last process ends")
    remove_cgroups(parent, cgroup)
    sys.exit(status if status >= 0 else 1)


def read(path):
    with open(path) as f:
        return f.read()


class Container:
    def __init__(self, base, name):
        self.folder = os.path.join(SCRATCH, name)
        self.root = os.path.join(self.folder, "root")
        self.nspawn = None
        for part in ("root", "upper", "work"):
            os.makedirs(os.path.join(self.folder, part))
        subprocess.run(["mount", "-t", "overlay", "-o", f"lowerdir=.,upperdir={self.folder}/upper,workdir={self.folder}/work",
                        "overlay", self.root], cwd=base, check=True)

    def boot(self):
        # Limits above the test's own need a capability that a host may lack.
        limits = [f"--rlimit={name}={min(resource.getrlimit(getattr(resource, 'RLIMIT_' + name))[1] % (1 << 64), most)}"
                  for name, most in (("NOFILE", 524288), ("NPROC", 32768), ("MEMLOCK", 8 << 20), ("SIGPENDING", 32768))]
        with open(os.path.join(self.folder, "console"), "a") as console:
            self.nspawn = subprocess.Popen(["systemd-nspawn", "--boot", "--directory", self.root, "--machine", "mail", "--private-network",
                                            "--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off",
                                            "--system-call-filter=landlock_create_ruleset landlock_add_rule landlock_restrict_self",  # as on a real machine
                                            "--console=read-only", *limits, "systemd.mask=timers.target"],  # apt's timer takes its lock
                                           stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.init = eventually(self.find_init, "systemd starts")
        self.run("systemctl is-system-running --wait", check=False)

    def find_init(self):
        assert self.nspawn.poll() is None, read(os.path.join(self.folder, "console"))
        children = read(f"/proc/{self.nspawn.pid}/task/{self.nspawn.pid}/children").split()
        return next((pid for pid in children if os.path.exists(f"/proc/{pid}/root/run/systemd/private")), None)

    def reboot(self):
        self.run("systemctl reboot", check=False)
        self.nspawn.wait(WAIT_S)
        self.boot()

    def destroy(self):
        if self.nspawn is not None and self.nspawn.poll() is None:
            self.run("systemctl poweroff --force", check=False)
            self.nspawn.wait(WAIT_S)
        subprocess.run(["umount", "-l", self.root], check=True)
        shutil.rmtree(self.folder)

    def run(self, script, check=True, input=""):
        """Runs shell commands as root, in root's home. Returns what they printed, errors included."""
        done = subprocess.run([shutil.which("nsenter"), "--target", self.init, "--all", "bash", "-ec", "cd; " + script], input=input, env=ENVIRONMENT,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=3 * WAIT_S)
        if check and done.returncode != 0:
            journal = self.run("journalctl --lines 30 --output cat", check=False)
            raise AssertionError(f"status {done.returncode} of: {script}\n{done.stdout}\nThe journal ends with:\n{journal}")
        return done.stdout

    def put(self, file, folder):
        """Copies a file of the host into a folder below root's home."""
        folder = os.path.join(self.root, "root", folder)
        os.makedirs(folder, exist_ok=True)
        shutil.copy(file, folder)
