"""What the containers are made of: the package, a package with an older program, and a plain Debian of this machine's release."""

import glob
import os
import platform
import shutil
import subprocess

from container import SCRATCH, read
from pillarbox import ROOT, has_managesieve
from unpacked import mirror

SCRIPT = "deploy/scripts/package.sh"
INSTALLED = "systemd-sysv,dbus,sudo,ca-certificates,curl,iproute2,man-db,bash-completion"
# Debian's usual mail server, and what an older program needs: LMDB, nng, and the libraries of raft.
FETCHED = ["exim4-daemon-light", "liblmdb0", "libnng1", "libuv1", "liblz4-1"]


def output(*argv):
    done = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0, f"{argv}: {done.stdout[-4000:]}"
    return done.stdout.strip()


def package():
    output(os.path.join(ROOT, SCRIPT), SCRATCH + "/package")
    [deb] = glob.glob(SCRATCH + "/package/*.deb")
    return deb


def older_package(deb, program):
    """The same package with a lower version and another program, which may load LMDB, nng and raft as shared libraries.

    If the program's source tree has the script that installs the units and the configuration, the package gets those files too."""
    tree, made = SCRATCH + "/older", SCRATCH + "/pillarbox_older.deb"
    shutil.rmtree(tree, ignore_errors=True)  # An earlier test may have packaged another release.
    output("dpkg-deb", "--raw-extract", deb, tree)
    script = os.path.normpath(program + "/../../../../deploy/package/install.cmake")
    if os.path.exists(script):
        for folder in "/etc/pillarbox", "/usr/lib/systemd":
            shutil.rmtree(tree + folder)
        output("env", "DESTDIR=" + tree, "cmake", "-DCMAKE_INSTALL_PREFIX=/usr", "-Dprogram=" + os.path.abspath(program), "-P", script)
        with open(tree + "/DEBIAN/conffiles", "w") as f:
            f.writelines(f"/etc/pillarbox/{name}\n" for name in os.listdir(tree + "/etc/pillarbox"))
    output("strip", "-o", tree + "/usr/bin/pillarbox", program)
    for library in (word for word in output("ldd", program).split() if "/libraft.so" in word):
        if "libraft" not in output("dpkg-deb", "--field", deb, "Depends"):
            output("install", "-D", library, tree + "/usr/lib/" + os.path.basename(library))
    output("sed", "-i", "s/^Version: .*/&~older/; s/^Depends: /&liblmdb0, libnng1, libuv1, liblz4-1, /", tree + "/DEBIAN/control")
    if not has_managesieve(program):
        output("sed", "-i", "/^managesieve/d", tree + "/etc/pillarbox/pillarbox.yaml")
    os.remove(tree + "/DEBIAN/md5sums")
    output("dpkg-deb", "-Znone", "--build", tree, made)
    return made


def bootstrap(tree, suite, deb):
    """Debian's main archive alone. What the tests install later waits in apt's cache."""
    output("debootstrap", "--variant=minbase", "--include=" + INSTALLED, suite, tree, mirror())
    shutil.copy(deb, tree + "/tmp/p.deb")
    output("chroot", tree, "sh", "-ec", "apt-get clean; apt-get update; apt-get install -dy /tmp/p.deb; rm /tmp/p.deb;"
           "apt-get install -dy --no-install-recommends " + " ".join(FETCHED))
    os.remove(tree + "/var/lib/man-db/auto-update")  # which would take seconds of each installation
    for name, text in (("hostname", "mail"), ("hosts", "127.0.0.1 localhost mail mail.example.org"), ("resolv.conf", "nameserver 127.0.0.1")):
        with open(f"{tree}/etc/{name}", "w") as f:
            print(text, file=f)


def base(deb):
    """The root of the containers. It is kept in build/, and made anew when this file or the package's dependencies change."""
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    folder = os.path.join(ROOT, "build", "debian", suite)
    recipe = output("dpkg-deb", "--field", deb, "Depends", "Recommends") + read(__file__)
    if not os.path.exists(folder + "/recipe") or read(folder + "/recipe") != recipe:
        bootstrap(SCRATCH + "/base", suite, deb)  # in memory, where dpkg's flushes cost nothing
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder, mode=0o700)  # the tree has setuid programs that get no security updates
        output("mv", SCRATCH + "/base", folder + "/root")
        with open(folder + "/recipe", "w") as f:
            f.write(recipe)
    return folder + "/root"
