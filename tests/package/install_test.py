"""`cmake --install` with other prefixes than the package's, and the package pillarbox-ldap."""
# Covers: deploy/cmake deploy/package/** deploy/ldap/**

import glob
import gzip
import os
import shutil
import subprocess
import tempfile
import unittest

from pillarbox import ROOT

BUILD = os.environ.get("PB_BUILD", os.path.join(ROOT, "build", "asan"))


def output(*argv, **environment):
    return subprocess.run(argv, env=dict(os.environ, **environment), stdout=subprocess.PIPE, text=True, check=True, umask=0o077).stdout


def text(path):
    with (gzip.open if path.endswith(".gz") else open)(path, "rt") as f:
        return f.read()


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="pillarbox ")
        self.addCleanup(shutil.rmtree, self.folder)


class Install(Case):
    def test_another_prefix_has_all_files_and_its_unit_names_them(self):
        output("cmake", "--install", BUILD, "--prefix", self.folder)
        program, config = self.folder + "/bin/pillarbox", self.folder + "/etc/pillarbox/pillarbox.yaml"
        self.assertIn(f'ExecStart="{program}" all --config "{config}"', text(self.folder + "/lib/systemd/system/pillarbox.service"))
        self.assertIn('smtp.listen: "*:25"', output(program, "config", "--config", config))
        backup = text(self.folder + "/lib/systemd/system/pillarbox-backup.service")
        self.assertIn(f'ExecStart="{program}" ctl --config "{config}" backup rotate ${{BACKUP_TO}} ', backup)
        self.assertIn(f"EnvironmentFile=-{self.folder}/etc/pillarbox/backup.env\n", backup)
        follower = text(self.folder + "/lib/systemd/system/pillarbox-standby-site.service")
        self.assertIn(f'ExecStart="{program}" ctl --config "{config}" restore --from ${{STANDBY_SITE_FROM}} --follow ', follower)
        page = self.folder + "/share/man/man8/pillarbox.8.gz"
        self.assertEqual(text(page), output(program, "manual", "pillarbox.8"))
        self.assertEqual(os.stat(page).st_mode & 0o777, 0o644)

    def test_destdir_is_in_no_file_and_a_second_run_keeps_the_configuration(self):
        config = self.folder + "/etc/pillarbox/pillarbox.yaml"
        output("cmake", "--install", BUILD, "--prefix", "/usr/local", DESTDIR=self.folder)
        self.assertIn('ExecStart="/usr/local/bin/pillarbox" %i --config "/etc/pillarbox/pillarbox.yaml"',
                      text(self.folder + "/usr/local/lib/systemd/system/pillarbox@.service"))
        disk = text(self.folder + "/usr/local/lib/systemd/system/pillarbox-disk@.service")
        self.assertIn('ExecStart="/usr/local/bin/pillarbox" storage --config "/etc/pillarbox/disk-%i.yaml"', disk)
        self.assertIn("StateDirectory=pillarbox-%i\n", disk)
        self.assertIn("User=pillarbox\n", disk)
        for role in ("mx", "relay"):
            self.assertRegex(text(f"{self.folder}/usr/local/lib/systemd/system/pillarbox-{role}.service"), f'(?s)" {role} --config.*User=pillarbox-{role}\n')
        self.assertIn("CPUWeight=", text(self.folder + "/usr/local/lib/systemd/system/pillarbox@api.service.d/weight.conf"))
        for name in "pillarbox@api.service.d/restricted.conf", "pillarbox.service.d/api-socket.conf", "pillarbox@storage.service.d/api-socket.conf":
            self.assertIn("API_SOCKET=/run/pillarbox-api/rpc\n", text(f"{self.folder}/usr/local/lib/systemd/system/{name}"))
        with open(config, "a") as f:
            f.write("hostname: mine.example\n")
        with open(self.folder + "/etc/pillarbox/backup.env", "a") as f:
            f.write("BACKUP_TO=/mine\n")
        output("cmake", "--install", BUILD, "--prefix", "/usr/local", DESTDIR=self.folder)
        self.assertIn("mine.example", text(config))
        self.assertRegex(text(self.folder + "/etc/pillarbox/backup.env"), "(?s)#BACKUP_TO=.*BACKUP_TO=/mine")


class Ldap(Case):
    def test_only_its_component_installs_it(self):
        output("cmake", "--install", BUILD, "--prefix", self.folder)
        self.assertEqual(os.listdir(self.folder + "/bin"), ["pillarbox"])

    def test_its_package_has_only_its_own_files(self):
        output("cpack", "--config", BUILD + "/CPackConfig.cmake", "-P", "pillarbox-ldap", "-B", self.folder)
        [deb] = glob.glob(self.folder + "/pillarbox-ldap_*.deb")
        root = self.folder + "/root"
        output("dpkg-deb", "--extract", deb, root)
        self.assertEqual(sorted(output("find", root, "-type", "f", "-printf", "%P\\n").split()),
                         ["usr/bin/pillarbox-ldap", "usr/lib/systemd/system/pillarbox-ldap.service",
                          *(f"usr/share/doc/pillarbox-ldap/{name}" for name in ("changelog.gz", "copyright", "ldap.md")),
                          "usr/share/lintian/overrides/pillarbox-ldap"])
        self.assertIn('ExecStart="/usr/bin/pillarbox-ldap" ', text(root + "/usr/lib/systemd/system/pillarbox-ldap.service"))
        depends = output("dpkg-deb", "--field", deb, "Depends")
        self.assertRegex(depends, r"libldap-?\d")
        self.assertNotIn("boringssl", depends)


if __name__ == "__main__":
    unittest.main()
