#!/usr/bin/env python3
"""`ctl backup rotate` as a schedule runs it, and `ctl restore` from its folder as a Job does."""
# Covers: storage/backup/** deploy/admin/backup/** deploy/admin/ctl

import os
import re
import shutil
import subprocess
import tempfile
import time

import case
import mail
import pillarbox
import ports
from polling import eventually
from small_disk import mount_tmpfs
from wire import Imap

CHAIN = re.compile(r"\d{8}T\d{6}Z$")
MIB = 1 << 20


def chains(folder):
    return sorted(filter(CHAIN.match, os.listdir(folder)))


def touch(*path):
    with open(os.path.join(*path), "w"):
        pass


def damage(chain, kind=".base"):
    path = max((os.path.join(chain, name) for name in os.listdir(chain) if name.endswith(kind)), key=os.path.getsize)
    with open(path, "r+b") as f:
        f.seek(os.path.getsize(path) // 2)
        f.write(b"damage")


class Rotate(case.ServerCase):
    users = ("alice",)
    settings = {"storage.backup_age_max": "6 h", "storage.sole_log": "64 MiB"}
    delivered = 0

    def setUp(self):
        self.scratch = tempfile.mkdtemp(dir=self.server.folder)
        self.folder = os.path.join(self.scratch, "backups")
        os.makedirs(os.path.join(self.folder, "lost+found"))

    def more_mail(self, size=1000):
        Rotate.delivered += 1
        self.deliver("alice", mail.dense(self.delivered, size))

    def rotate(self, *options, status=0, server=None):
        r = (server or self.server).ctl("backup", "rotate", self.folder, *options, check=False)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stdout + r.stderr

    def restore_argv(self, *options, source=None):
        return [pillarbox.binary(), "ctl", "--data", os.path.join(self.scratch, "data"), "--set", "storage.map_size=1 GiB",
                "restore", "--from", source or self.folder, *options]

    def restore(self, *options, status=0, source=None):
        r = subprocess.run(self.restore_argv(*options, source=source), capture_output=True, text=True, timeout=pillarbox.CTL_S)
        self.assertEqual(r.returncode, status, r.stdout + r.stderr)
        return r.stdout + r.stderr

    def metric(self, name, server=None):
        found = re.search(rf"^{name} (\d+)$", (server or self.server).get("/metrics")[1], re.M)
        return found and int(found.group(1))

    def small_volume(self, size):
        refused = mount_tmpfs(self.folder, size)
        if refused:
            self.skipTest(f"no mount namespace here: {refused}")
        self.addCleanup(subprocess.run, ["umount", "-l", self.folder])

    def test_chains_are_continued_followed_by_age_and_pruned(self):
        begun = int(time.time())
        self.assertIn("full backup, verified", self.rotate())
        eventually(lambda: begun <= (self.metric("pillarbox_backup_last_success_timestamp_seconds") or 0) <= time.time(), "the metric")
        self.assertEqual(self.metric("pillarbox_backup_age_max_seconds"), 6 * 3600)
        self.more_mail()
        self.assertRegex(self.rotate(), r"0 bases, 5 logs.*\n.*increment, verified")
        for name in ("20200101T000000Z.mine", "2020101T000000Z", "monday"):
            os.mkdir(os.path.join(self.folder, name))
        os.rename(os.path.join(self.folder, chains(self.folder)[0]), os.path.join(self.folder, "20200101T000000Z"))
        self.assertIn("full backup", self.rotate())
        old, second = chains(self.folder)
        self.assertIn(f"{old}: removed", self.rotate("--full-every", "0"))
        self.assertEqual(chains(self.folder)[:-1], [second])
        self.assertEqual(set(os.listdir(self.folder)) - set(chains(self.folder)), {"20200101T000000Z.mine", "2020101T000000Z", "monday", "lost+found"})

    def test_what_killed_runs_left_is_deleted_and_one_runs_at_a_time(self):
        self.more_mail(MIB)
        slow = subprocess.Popen([pillarbox.binary(), "ctl", "--data", self.server.data, "backup", "rotate", self.folder, "--rate", "1KiB"],
                                stdout=subprocess.DEVNULL, preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(slow.kill)
        unfinished = eventually(lambda: [name for name in os.listdir(self.folder) if name.endswith(".unfinished")], "the first run", pause_s=0.02)
        self.assertIn("another process", self.rotate(status=1))
        self.assertIn(unfinished[0], os.listdir(self.folder))
        slow.kill()
        slow.wait()
        self.assertIn("holds no backup", self.restore(status=1))
        self.rotate()
        (chain,) = set(os.listdir(self.folder)) - {"lost+found"}
        touch(self.folder, chain, "00003-00000900.base")
        self.rotate("--quick")
        with open(os.path.join(self.folder, chain, "manifest")) as f:
            self.assertEqual(set(os.listdir(os.path.join(self.folder, chain))), {"manifest", *re.findall(r"^file (\S+)", f.read(), re.M)})

    def test_a_damaged_chain_is_not_continued_and_not_restored(self):
        self.rotate()
        self.rotate("--full-every", "0")
        first, second = chains(self.folder)
        damage(os.path.join(self.folder, second))
        self.assertRegex(self.restore(status=1), rf"(?s){second}.*or name the directory of an older backup chain in --from")
        self.restore(source=os.path.join(self.folder, first))
        self.assertRegex(self.rotate("--keep", "3"), r"(?s)full backup.*is damaged")
        self.assertEqual(chains(self.folder)[:2], [first, second])

    def test_a_chain_is_restored_up_to_its_damaged_increment(self):
        self.rotate()
        self.rotate("--full-every", "0")
        newest = chains(self.folder)[-1]
        self.more_mail()
        until = int(time.time()) + 1
        eventually(lambda: time.time() > until + 1, "the end of that second")
        self.more_mail()
        self.rotate()
        self.more_mail(MIB // 4)
        self.rotate()
        damage(os.path.join(self.folder, newest), ".log")
        self.assertIn("Use --until to restore", self.restore(status=1))
        self.assertIn(f"{newest}: restoring", self.restore("--until", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(until))))

    def test_a_full_volume_costs_old_chains_and_never_the_last_good_one(self):
        self.more_mail(MIB)
        self.rotate()
        size = sum(f.stat().st_blocks * 512 for f in os.scandir(os.path.join(self.folder, chains(self.folder)[0])))
        self.small_volume(size * 5 // 2)
        self.rotate()
        self.rotate("--full-every", "0")
        first, second = chains(self.folder)
        self.assertIn(f"{first}: removed, to make room", self.rotate("--full-every", "0", "--keep", "5"))
        third = chains(self.folder)[-1]
        damage(os.path.join(self.folder, third))
        self.assertIn("the last good backup chain is never removed", self.rotate(status=1))
        self.assertEqual(sorted(os.listdir(self.folder)), [second, third])
        shutil.rmtree(os.path.join(self.folder, third))
        with open(os.path.join(self.folder, "ballast"), "wb") as f:
            f.write(bytes(size))
        self.assertRegex(self.rotate("--full-every", "0", status=1), r"(?s)increment, verified.*second full backup; add space")
        self.server.ctl("backup", "verify", os.path.join(self.folder, second))

    def test_a_backup_that_ends_with_its_container_is_warned_of(self):
        self.small_volume(64 * MIB)
        os.environ["KUBERNETES_SERVICE_HOST"] = "127.0.0.1"
        self.addCleanup(os.environ.pop, "KUBERNETES_SERVICE_HOST")
        self.assertIn("not on a persistent volume", self.server.ctl("backup", os.path.join(self.folder, "monday")).stderr)
        self.assertIn("not on a persistent volume", self.rotate())

    def test_a_fresh_volume_counts_as_empty(self):
        touch(self.folder, "node.claim")
        self.server.ctl("backup", self.folder)
        os.makedirs(os.path.join(self.scratch, "received", "lost+found"))
        subprocess.run(["bash", "-o", "pipefail", "-c", '"$0" ctl --data "$1" backup - | "$0" ctl backup receive "$2"', pillarbox.binary(),
                        self.server.data, os.path.join(self.scratch, "received")], check=True, capture_output=True, timeout=pillarbox.CTL_S)

    def test_a_restore_can_be_run_again_and_overwrites_no_cluster(self):
        self.rotate()
        self.more_mail(2 * MIB)
        self.rotate()
        data = os.path.join(self.scratch, "data")
        os.makedirs(os.path.join(data, "lost+found"))
        touch(data, "node.claim")
        touch(data, "running.yaml.new")
        self.kill_a_restore(data)
        self.assertIn("node 1, 4 shards", self.restore())
        self.assertNotIn("restore.unfinished", os.listdir(data))
        self.assertIn("is not empty", self.restore(status=1))
        os.rename(os.path.join(data, "node.id"), os.path.join(self.scratch, "node.id"))
        self.assertIn("is not empty", self.restore(status=1))
        os.rename(os.path.join(self.scratch, "node.id"), os.path.join(data, "node.id"))
        with open(os.path.join(data, "node.id")) as f, open(os.path.join(data, "restore.unfinished"), "w") as unfinished:
            unfinished.write(re.search(r"cluster (\w+)", f.read()).group(1))  # as if it was killed at its very end
        self.assertIn("was complete", self.restore())

        restored = pillarbox.Server({"data_dir": data}).start()
        self.addCleanup(restored.stop)
        with Imap(restored.ports["imap"]) as c:
            c.login(self.address("alice"), self.password("alice"))
            self.assertIn(b"* %d EXISTS" % self.delivered, b"\n".join(c.must("SELECT INBOX")))
        (old,) = chains(self.folder)
        for _ in range(2):
            self.assertIn(f"{old}: of another cluster", self.rotate("--keep", "1", "--full-every", "0", server=restored))
        self.assertEqual((chains(self.folder)[0], len(chains(self.folder))), (old, 2))

    def kill_a_restore(self, data):
        """It stands still at the last file, which is a pipe that nobody writes to."""
        chain = shutil.copytree(os.path.join(self.folder, chains(self.folder)[0]), os.path.join(self.scratch, "stuck"))
        last = os.path.join(chain, max(name for name in os.listdir(chain) if name.endswith(".base")))
        os.remove(last)
        os.mkfifo(last)
        stuck = subprocess.Popen(self.restore_argv(source=chain), preexec_fn=pillarbox.die_with_parent)
        self.addCleanup(stuck.kill)
        eventually(lambda: "volume.mdb" in os.listdir(data), "the store", pause_s=0.02)
        self.assertIn("another process", self.restore(status=1))
        stuck.kill()
        stuck.wait()

    def test_an_empty_cluster_does_not_become_the_newest_backup(self):
        self.rotate()
        empty = pillarbox.Server().start()
        self.addCleanup(empty.stop)
        self.assertIn("has no domain", self.rotate(status=1, server=empty))
        self.assertEqual(len(chains(self.folder)), 1)
        eventually(lambda: self.metric("pillarbox_backup_last_success_timestamp_seconds", empty) == 0, "the metric")


class FromAnotherMachine(case.ServerCase):
    users = ()

    @classmethod
    def setUpClass(cls):
        cls.rpc, cls.dead = (f"tcp://127.0.0.1:{port}" for port in ports.block()[:2])
        cls.settings = {"storage.listen": cls.rpc}
        super().setUpClass()

    def test_a_node_that_is_down_is_passed_over(self):
        r = subprocess.run([pillarbox.binary(), "ctl", "--node", f"{self.dead},{self.rpc},{self.dead}", "backup", "rotate",
                            os.path.join(self.server.folder, "backups")], capture_output=True, text=True, timeout=pillarbox.CTL_S)
        self.assertEqual((r.returncode, r.stderr.count("no answer")), (0, 1), r.stderr)
        self.assertIn("full backup, verified", r.stdout)


if __name__ == "__main__":
    case.main()
