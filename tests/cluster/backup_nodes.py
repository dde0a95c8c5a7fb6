#!/usr/bin/env python3
"""Five nodes upload their own backups, and a standby site's nodes download them: backup_nodes.py [SHARDS MAIL_MIB].

With arguments, the test also stalls a base for three increments, and checks each node's share of the bytes."""
# Covers: storage/backup/** deploy/admin/backup/** frontend/s3

import contextlib
import itertools
import pathlib
import re
import sys
import time

from polling import eventually
from sites_rig import CTL, MIB, CountingBucket, Sites

NODES = 5
MANIFEST = r"/manifests/"
MERGE_SPAN = 16


def memory_contains(pid, secrets):
    with open(f"/proc/{pid}/smaps") as maps, open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for first, end in re.findall(r"(?m)^(\w+)-(\w+) rw-p 0+ 00:00 .*\n(?:[A-Z].*\n){3}Rss: +[1-9]", maps.read()):
            size = int(end, 16) - int(first, 16)
            with contextlib.suppress(OSError):  # The stack of a thread that has ended is gone.
                memory.seek(int(first, 16))
                content = memory.read(min(size, 256 * MIB))
                if any(secret in content for secret in secrets):
                    return True
    return False


class Test(Sites):
    def __init__(self, shards=15, mail_mib=15):
        super().__init__()
        self.mail, self.is_large = mail_mib * MIB, mail_mib > 100
        self.primary = self.site("primary", NODES, shards)
        self.standby = self.site("standby", NODES if self.is_large else 3, 2, nth=1)

    def prepare(self):
        self.users = self.primary.found().add_a_user_to_each_shard()
        for _ in range(4):
            self.primary.deliver(self.users, self.mail // len(self.users) // 4)
        self.standby.found(is_empty=True)

    def must_be_shared(self, site):
        shares = self.bucket.shares()
        print({owner: f"{share:.0%}" for owner, share in shares.items()}, flush=True)
        assert not self.is_large or shares.get(CTL, 0) < 0.05, shares
        assert shares.pop(CTL, 0) < 0.5 and len(shares) > 1, shares  # ctl samples whole objects, which are few here
        assert not self.is_large or max(shares.values()) <= 0.3, shares
        secrets = [self.key.encode(), bytes.fromhex(self.key), self.bucket.secret.encode()]
        for node in range(1, site.nodes + 1):
            assert memory_contains(site.pid(f"node-{node}"), [b"example.test"])
            assert not memory_contains(site.pid(f"node-{node}"), secrets), f"node {node} has the key or the credentials"

    def measured(self, what, site, work):
        begun, cpu_s = time.monotonic(), site.cpu_s()
        work()
        print(f"{what} of {self.mail // MIB} MiB: {time.monotonic() - begun:.1f} s, and {site.cpu_s() - cpu_s:.1f} CPU s of the nodes", flush=True)

    def the_nodes_upload(self):
        self.measured("backup", self.primary, self.primary.rotate)
        self.must_be_shared(self.primary)

    def the_nodes_upload_with_a_large_ca_bundle(self):
        with contextlib.closing(CountingBucket(self.folder.name)) as bucket:
            bucket.sites = self.bucket.sites
            credentials = pathlib.Path(bucket.credentials(self.credentials)).read_text()
            bundle = pathlib.Path(re.search(r"ca_bundle = (.*)", credentials)[1])
            bundle.write_text(pathlib.Path("/etc/ssl/certs/ca-certificates.crt").read_text() * 2 + bundle.read_text())
            said = self.primary.says("backup", "rotate", bucket.url("tls"))
            assert "could not upload" not in said and bucket.shares().get(CTL, 0) < 0.5, (said, bucket.shares())
        self.bucket.credentials(self.credentials)

    def the_standby_nodes_download(self):
        self.measured("first load", self.standby, self.standby.follow)
        self.must_be_shared(self.standby)

    def an_increment_has_one_object_for_each_node(self):
        self.primary.deliver(self.users)
        self.primary.rotate()
        assert len(self.bucket.keys("PUT")) <= NODES + 2, self.bucket.keys("PUT")

    def objects_that_are_not_listed_yet_are_not_missing(self):
        self.primary.deliver(self.users)
        self.bucket.unlisted = "/data/"
        said = self.primary.rotate()
        self.bucket.unlisted = ""
        assert not self.bucket.uploaded_bases() and "missing" not in said, said

    def a_merge_downloads_no_older_log(self):
        for i in range(MERGE_SPAN):
            self.primary.deliver(self.users[:2])
            older = set(self.bucket.objects)
            self.bucket.forget()
            self.primary.rotate()
            assert not older & set(self.bucket.keys("GET", "/logs/"))
            if len(self.bucket.keys("PUT", MANIFEST)) > 2:
                return
        raise AssertionError("no run has merged logs")

    def a_killed_run_keeps_its_bases(self):
        finished = len(self.users) // 2
        stalled = self.stall_bases(finished)
        run = self.primary.begin("backup", "rotate", self.url, "--full-every", "0")
        eventually(lambda: len(self.bucket.keys("PUT", "/checkpoints/")) >= finished and stalled, "half of the bases")
        self.primary.deliver(self.users)
        if self.is_large:
            self.bucket.forget()
            eventually(lambda: len(self.bucket.keys("PUT", MANIFEST)) >= 6, "three increments", deadline_s=150, pause_s=1)
        run.kill()
        run.wait()
        self.unstall()
        time.sleep(1)
        assert "loaded again" not in self.standby.follow()
        self.bucket.forget()
        self.primary.rotate()
        assert len(self.bucket.uploaded_bases()) <= len(self.users) + 1 - finished + NODES, self.bucket.uploaded_bases()

    def a_new_chain_causes_no_reload(self):
        self.primary.deliver(self.users)
        self.primary.rotate("--full-every", "0")
        self.bucket.forget()
        assert "loaded again" not in self.standby.follow()
        assert not self.bucket.keys("GET", r"/data/\w+/\d{5}/")

    def two_nodes_are_down(self):
        voters = [{server["node"] for server in group["servers"] if server["voter"]} for group in self.primary.groups()]

        def lost_with(down):
            return {shard for shard, nodes in enumerate(voters) if len(nodes - down) <= len(nodes) // 2}
        pairs = map(set, itertools.combinations(range(2, NODES + 1), 2))
        down = next(pair for pair in pairs if lost_with(pair) and 0 not in lost_with(pair))
        lost = lost_with(down)
        self.primary.deliver(self.users)
        self.primary.kill(down)
        run = self.primary.begin("backup", "rotate", self.url)
        eventually(lambda: "keeps taking increments" in run.said() or run.poll() is not None, "an increment without some shards", pause_s=0.5)
        said = self.primary.says("backup", "verify", self.url)
        assert set(map(int, re.findall(r"shard (\d+) lags", said))) == lost, (lost, said)
        self.standby.follow()
        drill = self.site("drill", 1, 2, nth=2).found(is_empty=True)
        drill.follow()
        said = drill.says("cluster", "promote", "--drill")  # It does not read the bucket.
        assert set(map(int, re.findall(r"shard (\d+) lags", said))) == lost, (lost, said)
        drill.abandon()
        for node in down:
            self.primary.run("start-node", str(node))
        assert run.wait(300) == 0, run.said()
        self.primary.wait_settled()

    def ctl_stands_in_for_nodes_without_access(self):
        self.bucket.is_closed_to_nodes = True
        self.primary.deliver(self.users)
        assert "could not upload its own data" in self.primary.rotate()
        assert "could not upload its own data" in self.primary.rotate("--full-every", "0")
        self.standby.follow()
        assert set(self.bucket.shares()) == {CTL}, self.bucket.shares()

    def verifiers_share_the_shards(self):
        self.primary.says("backup", "verify", self.url)
        whole = set(self.bucket.keys("GET", r"/data/\w+/\d{5}/"))
        parts = []
        for part in ("1/3", "2/3", "3/3"):
            self.bucket.forget()
            self.primary.says("backup", "verify", self.url, "--part", part)
            parts.append(set(self.bucket.keys("GET", r"/data/\w+/\d{5}/")))
        assert set.union(*parts) == whole and all(0 < len(part) < len(whole) / 2 for part in parts), parts

    def the_promoted_site_has_all_mail(self):
        self.standby.says("cluster", "promote", "--from", self.url, "--force")
        assert self.standby.inboxes(self.users) == self.primary.inboxes(self.users)

    def run(self):
        self.tell(self.prepare, self.the_nodes_upload, self.the_standby_nodes_download, self.an_increment_has_one_object_for_each_node,
                  self.objects_that_are_not_listed_yet_are_not_missing,
                  self.a_merge_downloads_no_older_log, self.a_killed_run_keeps_its_bases, self.a_new_chain_causes_no_reload,
                  self.two_nodes_are_down, self.ctl_stands_in_for_nodes_without_access, self.verifiers_share_the_shards,
                  self.the_promoted_site_has_all_mail, self.the_nodes_upload_with_a_large_ca_bundle)


if __name__ == "__main__":
    Test(*map(int, sys.argv[1:])).run()
