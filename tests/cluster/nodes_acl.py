#!/usr/bin/env python3
"""The tests of shared mailboxes (tests/e2e/acl_e2e.py) on three storage nodes: owners use one frontend, and guests the other."""
# Covers: frontend/imap frontend/imap/mailboxes frontend/imap/selected frontend/imap/session frontend/backend

import os
import sys

import case
import pillarbox
from nodes_rig import Cluster
from wire import Imap

sys.path.insert(0, os.path.join(pillarbox.ROOT, "tests", "e2e"))
import acl_e2e  # noqa: E402


class ClusterServer(pillarbox.Server):
    """What the tests want of a server."""

    def __init__(self, cluster: Cluster):
        self.cluster, self.passwords, self.program = cluster, {}, pillarbox.binary()
        self.ports, self.guest_ports = (frontend.ports for frontend in cluster.frontends())

    def ctl(self, *argv, stdin="", check=True):
        return self.cluster.run("ctl", "--", *argv, stdin=stdin, check=check)


class Shares(acl_e2e.Shares, acl_e2e.Owners):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(pillarbox.binary(), settings=[f"{key}={value}" for key, value in cls.settings.items()])
        cls.addClassCleanup(cls.cluster.abandon)
        cls.cluster.first += ["--users", "1"]
        cls.cluster.start()
        cls.cluster.wait_settled()
        cls.server = ClusterServer(cls.cluster)
        for user in cls.users:
            cls.server.add_user(user)

    @classmethod
    def tearDownClass(cls):
        assert not cls.cluster.defects(), cls.cluster.logs()

    def guest(self, user: str = "bob", mailbox: str | None = None) -> Imap:
        client = Imap(self.server.guest_ports["imap"])
        self.closing(client, client.close)
        client.login(self.address(user), self.password(user))
        if mailbox is not None:
            client.must(f'SELECT "{mailbox}"')
        return client


if __name__ == "__main__":
    case.main()
