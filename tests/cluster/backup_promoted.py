#!/usr/bin/env python3
"""A promoted site continues the chain that it has followed: backup_promoted.py."""
# Covers: storage/backup/** deploy/admin/backup/** storage/apply/failover

import re
import time

from polling import eventually
from sites_rig import Sites
from wire import Imap

BASE = r"/data/\w+/(\d{5})/"


class Test(Sites):
    def chains(self):
        return sorted({key.split("/")[1] for key in self.bucket.objects if "/manifests/" in key})

    def chain_objects(self, chain):
        return {key: content for key, content in self.bucket.objects.items() if f"/{chain}/" in key}

    def prepare(self):
        self.first = self.site("first", 1, 4).found()
        self.second = self.site("second", 1, 2, nth=1).found(is_empty=True)
        self.users = self.first.add_a_user_to_each_shard()
        for options in ([], ["--full-every", "0"]):
            self.first.deliver(self.users, 100_000)
            self.first.rotate(*options)
        self.second.follow()

    def the_old_site_stops_deleting_at_the_promotion(self):
        """The promotion comes while the old site deletes the first object of a chain."""
        oldest = self.chains()[0]
        before = set(self.chain_objects(oldest))

        def promote(method, key):
            if method == "DELETE" and oldest in key:
                self.bucket.before = None
                self.second.says("cluster", "promote", "--from", self.url, "--force")
        self.bucket.before = promote
        assert "may need this cluster's backup chains" in self.first.rotate("--full-every", "0")
        assert len(before - set(self.bucket.objects)) == 1

    def expunge_a_new_message(self):
        """The entries name a UID that follows the promotion's skip."""
        with Imap(self.second.ports["imap"]) as c:
            c.login(self.users[0], "password")
            c.must("SELECT INBOX")
            c.must("STORE 3 +FLAGS (\\Deleted)")
            c.must("EXPUNGE")

    def the_first_run_copies_only_the_directory(self):
        self.old_chain = self.chains()[-1]
        self.second.deliver(self.users[:1] * 2, 3_000_000)  # A single server without a backup would trim this log.
        self.second.deliver(self.users)
        self.expunge_a_new_message()
        self.first.abandon()
        self.second.run("kill", "1")  # The first turns after a start must not trim the log either.
        self.second.run("start-node", "1")
        self.second.wait_settled()
        stalled = self.stall_bases(1)
        run = self.second.begin("backup", "rotate", self.url)
        eventually(lambda: stalled, "the copies of the account shards")
        assert "can now be restored" in run.said() and f"{self.old_chain}: do not delete" in run.said(), run.said()
        assert {re.search(BASE, key)[1] for key in self.bucket.keys("PUT", BASE)} == {"00000"}
        run.kill()
        run.wait()
        self.unstall()
        self.expected = self.second.inboxes(self.users)

    def must_restore(self, name, *options):
        restored = self.site(name, 1, 2, nth=2).found(is_empty=True)
        restored.says("restore", "--from", self.url, "--nodes", "1", *options)
        assert restored.inboxes(self.users) == self.expected
        assert not restored.defects(), restored.defects()
        restored.abandon()

    def it_is_restored_from_both_chains(self):
        assert "still needs the previous chain" in self.second.says("backup", "verify", self.url)
        self.must_restore("restored")
        said = self.second.says("restore", "--from", self.url, "--account", self.users[0])
        assert f"INBOX\t{len(self.expected[self.users[0]])} restored" in said, said

    def run_until(self, is_reached, *options, bases=0):
        """Kills a run once is_reached(its output) is true and an upload to the newest chain is stalled.

        A stalled upload alone proves nothing, because a node may still be uploading for the previous run."""
        stalled = self.stall_bases(bases)
        run = self.second.begin("backup", "rotate", self.url, *options)
        eventually(lambda: is_reached(run.said()) and any(f"/{self.chains()[-1]}/" in key for key in set(stalled)),
                   lambda: f"the run's progress; it said: {run.said()}")
        run.kill()
        run.wait()
        self.unstall()

    def must_be_unrestorable(self):
        self.run_until(lambda said: "cannot be restored until its full backup is finished" in said)

    def start_an_incomplete_chain(self):
        chains = self.chains()
        self.run_until(lambda said: self.chains()[:-1] == chains, "--full-every", "0")

    def a_damaged_predecessor_is_reported(self):
        saved = self.chain_objects(self.old_chain)
        for lost in (list(saved), [max(key for key in saved if re.search(BASE, key))]):
            for key in lost:
                del self.bucket.objects[key]
            self.must_be_unrestorable()
            self.bucket.objects.update(saved)

    def a_predecessor_in_cold_storage_is_reported(self):
        self.bucket.classes.update({key: "GLACIER" for key in self.chain_objects(self.old_chain) if re.search(BASE, key)})
        self.must_be_unrestorable()
        self.bucket.classes.clear()

    def a_damaged_copy_is_found_and_replaced(self):
        self.run_until(lambda said: self.bucket.keys("PUT", "/checkpoints/"), bases=1)
        run = self.bucket.keys("PUT", "/checkpoints/")[0].split("/")[-1].split("-")[0]
        key = next(key for key in self.bucket.objects if f"/data/{run}/" in key and re.search(BASE, key))
        self.bucket.objects[key] = self.bucket.objects[key][:-1] + bytes([self.bucket.objects[key][-1] ^ 1])
        assert key.split("/")[-1] in self.second.says("backup", "verify", self.url, status=1)
        self.start_an_incomplete_chain()

    def at_most_four_incomplete_chains_pile_up(self):
        for _ in range(2):  # Two chains are incomplete already.
            self.start_an_incomplete_chain()
        chains = self.chains()
        self.run_until(lambda said: "no new chain is started" in said, "--full-every", "0")
        assert self.chains() == chains

    def a_new_standby_site_follows_it_at_once(self):
        self.third = self.site("third", 1, 2).found(is_empty=True)
        self.third.follow()
        assert "full backup, verified" in self.second.rotate()
        assert "loaded again" not in self.third.follow()

    def its_complete_chain_needs_no_other(self):
        for chain in self.chains()[:-1]:
            for key in self.chain_objects(chain):
                del self.bucket.objects[key]
        time.sleep(1)
        until = int(time.time())
        time.sleep(1)
        self.second.deliver(self.users)
        assert "do not delete" not in self.second.rotate()
        self.must_restore("alone", "--until", f"@{until}")

    def another_location_gets_a_full_backup(self):
        self.third.says("cluster", "promote", "--from", self.url, "--force")
        assert self.third.inboxes(self.users) == self.second.inboxes(self.users)
        said = self.third.says("backup", "rotate", self.bucket.url("other"))
        assert "full backup, verified" in said and "replaced site" not in said, said


if __name__ == "__main__":
    test = Test()
    test.tell(test.prepare, test.the_old_site_stops_deleting_at_the_promotion, test.the_first_run_copies_only_the_directory,
              test.it_is_restored_from_both_chains, test.a_damaged_predecessor_is_reported, test.a_predecessor_in_cold_storage_is_reported,
              test.a_damaged_copy_is_found_and_replaced, test.at_most_four_incomplete_chains_pile_up,
              test.a_new_standby_site_follows_it_at_once, test.its_complete_chain_needs_no_other, test.another_location_gets_a_full_backup)
