#!/usr/bin/env python3
"""Confined roles: what they are refused, and what goes on working. tests/support/confine_probe.c makes the attempts inside the server."""
# Covers: deploy/program/confine deploy/program/service deploy/program/launch deploy/config frontend/net

import ctypes
import fnmatch
import functools
import os
import pathlib
import re
import resource
import shutil
import signal
import smtplib
import socket
import ssl
import subprocess
import tempfile
import unittest

import case
import health
import pillarbox
from acme_lab import events, served
from polling import eventually
from service_e2e import NOBODY, TIMEOUT_S, ServiceCase, run

SCRATCH = tempfile.TemporaryDirectory(prefix="pb-probe-")
LANDLOCK_CREATE_RULESET = 444
CALLS = ["clone", "execve", "execveat", "kill", "process_vm_readv", "io_uring_setup"]
SECRETS = ["secret", "login.key", "relay-password"]


@functools.cache
def probe_environment():
    library = os.path.join(SCRATCH.name, "probe.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-Wno-deprecated-declarations", "-o", library,
                    os.path.join(pillarbox.ROOT, "tests", "support", "confine_probe.c"), "-luring", "-lcares"], check=True)
    os.chmod(SCRATCH.name, 0o755)
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def replace(path, text):
    path.with_name("new").write_text(text)
    path.with_name("new").replace(path)


def relink(path, target):
    path.with_name("new").symlink_to(target)
    path.with_name("new").replace(path)


class ConfinedCase(ServiceCase):
    def prepare(self, settings=None, split=False):
        if ctypes.CDLL(None).syscall(LANDLOCK_CREATE_RULESET, None, ctypes.c_size_t(0), 1) < 2:
            self.skipTest("this kernel has no Landlock 2")
        os.environ.pop("PILLARBOX_CONFINE_ENABLED", None)
        super().prepare({"storage.shards": "1", "smtp.spool_dir": "spool", "auth.key_file": "login.key",
                         "relay.password_file": "relay-password", **(settings or {})}, split)
        self.folder = pathlib.Path(self.server.folder)
        (self.folder / "spool").mkdir()
        for name in SECRETS + ["spool/kept"]:
            (self.folder / name).write_text("s" * 40)

    def attempts(self, process):
        with smtplib.SMTP("localhost", self.server.ports["smtp"], "client.test") as client:
            client.starttls(context=ssl.create_default_context(cafile=self.server.ca))
        return dict(re.findall(r"^probe (\S+) (\S+)$", process.log(), re.M))

    def expect(self, found, **names_by_result):
        wanted = {name: result for result, names in names_by_result.items() for name in names}
        self.assertEqual({name: found.get(name) for name in wanted}, wanted)

    def stop_after_refusals(self, process):
        self.assertEqual(process.terminate(), 0, process.log())
        self.assertEqual([d for d in self.server.defects() if "confine.refused" not in d], [])

    def reload(self, *options):
        return run("reload", "--config", self.file, *options, check=True).stdout

    def serial(self):
        return int(served(self.server.ports["imaps"], "localhost", self.server.ca)["serialNumber"], 16)


class Refusals(ConfinedCase):
    def check_all(self, process):
        found = self.attempts(process)
        self.expect(found, EACCES=["secret", "create"], ENOSYS=CALLS + ["truncate"], ok=["data/node.id", "server.key", "spool", "iconv"])
        self.assertIn("pb-log", subprocess.check_output(["ps", "-Lo", "comm", str(process.pid)], text=True))
        self.stop_after_refusals(process)
        return found

    def test_files_programs_calls_and_ring_operations(self):
        self.prepare()
        p = self.serve("all", env=probe_environment())
        self.attempts(p)
        found = self.check_all(p)
        self.assertCountEqual([e["call"] for e in events(self.server, "confine.refused")], CALLS + ["openat"])
        self.assertEqual(len(self.server.defects()), len(CALLS) + 1)
        if not pillarbox.io_uring_refused():
            self.assertEqual(found["ring"], "EACCES")

    def test_each_role_has_only_its_own_files(self):
        self.prepare(split=True)
        self.serve("storage")
        for role, own in ("frontend", ["login.key", "relay-password"]), ("mx", []):
            p = self.serve(role, env=probe_environment())
            self.expect(self.attempts(p), EACCES=SECRETS + ["data/node.id"], ENOSYS=["chmod"], ok=own + ["server.key", "spool"])
            self.stop_after_refusals(p)

    def test_old_versions_of_landlock(self):
        for version in "12":
            self.prepare()
            self.check_all(self.serve("all", env={**probe_environment(), "PROBE_LANDLOCK": version}))

    def test_a_missing_part_is_said_once(self):
        self.prepare()
        p = self.serve("all", env={**probe_environment(), "PROBE_LANDLOCK": "0"})
        self.expect(self.attempts(p), ok=["secret", "create", "truncate", "clone", "kill", "process_vm_readv"], EACCES=["execve"])
        self.assertEqual([e["part"] for e in events(self.server, "confine.missing")], ["landlock", "seccomp"])
        self.assertEqual(events(self.server, "confine.ready"), [])
        self.server.stop()

    def test_a_kernel_that_kills_or_misapplies_the_sandbox_stops_no_server(self):
        for fault, missing in ("kill", ["landlock", "seccomp"]), ("rules", ["landlock"]), ("none", []):
            self.prepare()
            self.serve("all", env={**probe_environment(), "PROBE_SANDBOX_FAULT": fault})
            self.assertEqual([e["part"] for e in events(self.server, "confine.missing")], missing)
            self.assertIn(f"pillarbox_confined {int(not missing)}\n", self.server.get("/metrics")[1])
            self.server.add_domain()
            self.server.stop()

    def test_health_reports_each_process_whose_confinement_has_failed(self):
        failing = {**probe_environment(), "PROBE_SANDBOX_FAULT": "rules"}

        def reported():
            found = health.wait(self.server, lambda found: len(found["processes"]) == 2, "the frontend's report")
            return [finding["summary"].split()[0].lower() for finding in health.named(found, "not_confined")]

        self.prepare()
        self.serve("all", env=failing)
        self.assertIn("confine.missing", health.finds(self.server, "PillarboxNotConfined")["action"])
        self.assertEqual(reported(), ["node"])
        self.server.stop()

        self.prepare(split=True)
        self.serve("storage", "--set", "confine.enabled=false", env=failing)
        self.serve("frontend", env=failing)
        health.finds(self.server, "not_confined")
        self.assertEqual(reported(), ["frontend"])
        self.server.stop()

    def test_a_process_that_is_not_meant_to_be_confined_raises_no_alert(self):
        self.prepare({"confine.enabled": "false"})
        self.serve("all")
        self.assertNotIn("pillarbox_confined", self.server.get("/metrics")[1])
        self.server.stop()

    @unittest.skipUnless(os.getuid() == 0, "the other tests run without root already")
    def test_without_root(self):
        self.prepare()
        self.server.program = shutil.copy(self.server.program, self.folder)
        subprocess.run(["chown", "-R", str(NOBODY), self.folder], check=True)
        self.server.wrapper = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--pdeathsig=keep"]
        self.server.environment = probe_environment()
        self.server.start().await_log("confine.ready")
        self.check_all(self.server.processes[0])

    def test_a_crash_leaves_no_core_dump(self):
        if re.search("[|/@]", pathlib.Path("/proc/sys/kernel/core_pattern").read_text()) or resource.getrlimit(resource.RLIMIT_CORE)[1] == 0:
            self.skipTest("core dumps do not go to the process's folder here")
        for confined, end in ("false", os.CLD_DUMPED), ("true", os.CLD_KILLED):
            self.prepare()
            p = self.serve("all", "--set", f"confine.enabled={confined}", env={"ASAN_OPTIONS": "disable_coredump=0"})
            resource.prlimit(p.pid, resource.RLIMIT_CORE, (1 << 16, 1 << 16))
            p.process.send_signal(signal.SIGABRT)
            self.assertEqual(os.waitid(os.P_PID, p.pid, os.WEXITED | os.WNOWAIT).si_code, end)


class Working(ConfinedCase):
    def issue(self, folder, serial):
        folder.mkdir(parents=True)
        for made, name in zip(self.server.authority.issue("renewed", serial=serial), ("fullchain.pem", "privkey.pem")):
            os.rename(made, folder / name)

    def test_a_file_of_the_store_may_be_a_link_to_another_disk(self):
        self.prepare()
        self.server.start()
        self.server.add_domain()
        self.assertEqual(self.server.processes.pop().terminate(), 0)
        for name in "volume.mdb-wal0", "volume.mdb-wal1", "node.id":
            (self.folder / "data" / name).symlink_to((self.folder / "data" / name).rename(self.folder / name))
        self.serve("all")
        self.server.add_user("alice")
        self.assertIn("pillarbox_confined 1\n", self.server.get("/metrics")[1])
        self.server.stop()

    def test_certbots_links(self):
        self.prepare({"tls.certificate": "", "tls.directory": "live"})
        (self.folder / "live/localhost").mkdir(parents=True)

        def renew(serial):
            self.issue(self.folder / f"archive/{serial}", serial)
            for name in "fullchain.pem", "privkey.pem":
                relink(self.folder / "live/localhost" / name, f"../../archive/{serial}/{name}")
        renew(5)
        self.serve("all")
        renew(6)
        self.reload()
        self.assertEqual(self.serial(), 6)
        self.server.stop()

    def test_the_links_of_a_kubernetes_secret(self):
        self.prepare({"tls.certificate": "tls/fullchain.pem", "tls.key": "tls/privkey.pem"})
        tls = self.folder / "tls"
        self.issue(tls / "..5", 5)
        for name, target in ("..data", "..5"), ("fullchain.pem", "..data/fullchain.pem"), ("privkey.pem", "..data/privkey.pem"):
            relink(tls / name, target)
        self.serve("all")
        self.issue(tls / "..6", 6)
        relink(tls / "..data", "..6")
        shutil.rmtree(tls / "..5")
        self.reload()
        self.assertEqual(self.serial(), 6)
        self.server.stop()

    def test_a_reload_with_a_new_path_says_to_restart(self):
        self.prepare({"confine.read_paths": "other, more"})
        self.serve("all")
        for folder, serial, said in ("more-not", 2, "needs a restart"), ("more/../third", 2, "needs a restart"), ("more/fourth", 7, "applied"):
            self.issue(self.folder / folder, 7)
            os.remove(self.file)
            self.write({"tls.certificate": f"{folder}/fullchain.pem", "tls.key": f"{folder}/privkey.pem"})
            self.assertIn(f"{said}: tls.key", self.reload())
            self.assertEqual(self.serial(), serial)
        self.server.stop()

    @unittest.skipUnless(os.getuid() == 0, "only root can give the server an /etc of its own")
    def test_replaced_files_of_the_resolver(self):
        self.prepare()
        etc = self.folder / "etc"
        for name, text in ("nsswitch.conf", "hosts: files\n"), ("hosts", ""), ("resolv.conf", "nameserver 127.0.0.2\n"):
            replace(etc / name, text)
        self.server.wrapper = ["unshare", "--mount", "sh", "-c", 'mount --bind etc /etc && exec "$@"', "sh"]
        self.server.environment = {**probe_environment(), "PROBE_NAMES": "1"}
        p = self.server.start().processes[0]
        for address in "127.0.0.3", "127.0.0.4":
            replace(etc / "hosts", f"{address} peer.test\n")
            replace(etc / "resolv.conf", f"nameserver {address}\n")
            self.expect(self.attempts(p), **{address: ["hosts", "libc", "c-ares"]})
        self.server.stop()

    def restart(self, process):
        """As `pillarbox setup` asks for it."""
        name = re.search(rf"@(pillarbox/{process.pid}/\S+)", pathlib.Path("/proc/net/unix").read_text())[1]
        with socket.socket(socket.AF_UNIX) as control:
            control.connect("\0" + name)
            control.sendall(b"s")
            control.recv(1)
        process.systemd.expect("STATUS=starting")

    def test_restarts_follow_a_changed_configuration(self):
        self.prepare()
        p = self.serve("all", env=probe_environment())
        for data in "second", "third":
            self.write({"data_dir": data})
            self.restart(p)
            p.systemd.expect("READY=1")
            self.assertTrue((self.folder / data / "node.id").exists())
            self.expect(self.attempts(p), EACCES=["data/node.id"], ENOSYS=CALLS)
            self.assertEqual(len(pillarbox.descendants(p.pid)), 2)
        self.assertNotIn("PILLARBOX_MAIN_PID", p.log())
        p.process.send_signal(signal.SIGHUP)
        p.systemd.expect("READY=1")
        self.assertIn(f"process {p.pid}", run("reload", "--pid", str(p.pid), check=True).stdout)
        self.stop_after_refusals(p)
        self.assertEqual(len(events(self.server, "all.stopped")), 3)

    def test_no_thread_of_the_old_role_outlives_its_descriptors(self):
        self.prepare(split=True)
        for role in "storage", "frontend":
            p = self.serve(role)
            self.restart(p)
            p.systemd.expect("READY=1")
            eventually(lambda: os.listdir(f"/proc/{p.pid}/task") == [str(p.pid)], f"the end of the old threads of the {role}")
        self.server.stop()

    def test_a_restarted_role_and_its_main_process_end_together(self):
        for victim, status in (0, -signal.SIGKILL), (2, 128 + signal.SIGKILL):
            self.prepare()
            p = self.serve("all")
            self.restart(p)
            p.systemd.expect("READY=1")
            family = [p.pid, *pillarbox.descendants(p.pid)]
            os.kill(family[victim], signal.SIGKILL)
            self.assertEqual(p.process.wait(TIMEOUT_S), status)
            eventually(lambda: not any(map(pillarbox.is_running, family)), "the end of all three")


class Keys(unittest.TestCase):
    # Text keys that name no file which a role opens. Only `ctl` reads those of backups.
    NO_FILES = """hostname *listen *networks *url *_address public.* relay.pod_* backup.key_file backup.credentials_file storage.admin
        cluster.seeds cluster.statefulset cluster.zone cluster.host cluster.mx_hosts frontend.storage frontend.events acme.directory acme.contact
        acme.names acme.hosts auth.default_domain api.trusted_proxies smtp.authserv_id smtp.trusted_sealers smtp.postmaster
        smtp.recipient_delimiter milter.servers reports.sender reports.organization abuse.dns_lists imap.hide_capabilities imap.shared_prefix
        submission.milters submission.priority_users relay.hold relay.smarthost relay.user dns.servers""".split()

    def test_each_key_that_names_a_file_has_a_rule(self):
        keys = re.findall(r'^CFG_STR\(\s*"(.*?)"', pathlib.Path(pillarbox.ROOT, "deploy/config/config_keys.def").read_text(), re.M)
        table = pathlib.Path(pillarbox.ROOT, "deploy/program/confine/paths.c").read_text()
        self.assertIn("tls.key", keys)
        forgotten = [k for k in keys if f'{{"{k}",' not in table and not any(fnmatch.fnmatch(k, p) for p in self.NO_FILES)]
        self.assertEqual(forgotten, [], "add each to path_keys in deploy/program/confine/paths.c, or to NO_FILES")


@unittest.skipUnless(os.environ.get("PB_RELEASE_BIN") and shutil.which("hardening-check"), "it needs PB_RELEASE_BIN and devscripts")
class Hardening(unittest.TestCase):
    def test_hardening_check(self):
        said = subprocess.run(["hardening-check", os.environ["PB_RELEASE_BIN"]], capture_output=True, text=True).stdout
        for feature in "Position Independent Executable", "Stack protected", "Fortify Source functions", "Read-only relocations", "Immediate binding":
            self.assertIn(f"{feature}: yes", said)

    def test_the_only_library_folder_is_that_of_boringssl_and_it_can_be_overridden(self):
        """LD_LIBRARY_PATH overrides RUNPATH, but not RPATH. The package's lintian override also names RUNPATH."""
        dynamic = subprocess.run(["readelf", "--dynamic", os.environ["PB_RELEASE_BIN"]], capture_output=True, text=True, check=True).stdout
        folders = [line for line in dynamic.splitlines() if "(RPATH)" in line or "(RUNPATH)" in line]
        self.assertEqual(len(folders), 1, dynamic)
        self.assertRegex(folders[0], r"\(RUNPATH\).*\[/usr/lib/[^/:]+/android\]$")

    def test_a_large_frame_touches_each_page(self):
        """hardening-check does not recognise the loop that gcc makes for this."""
        code = subprocess.run(["objdump", "--disassemble=syscalls_restrict", "--no-show-raw-insn", os.environ["PB_RELEASE_BIN"]],
                              capture_output=True, text=True, check=True).stdout
        self.assertRegex(code, r"sub +\$0x1000,%rsp\n.*(or[bq]|movq) +\$0x0,\(%rsp\)|sub\s+sp, sp, #0x1, lsl #12.*\n.*str\s+xzr")


if __name__ == "__main__":
    case.main()
