#!/usr/bin/env python3
"""Three storage nodes and a frontend, without root: what was acknowledged outlasts its leader, and a single node refuses."""
# Covers: replication replication/group replication/raft replication/reads storage/node/writer frontend/backend

import concurrent.futures
import itertools
import json
import re
import smtplib
import threading

import case
import mail
import pillarbox
from members_e2e import NodesCase
from polling import eventually
from wire import Imap, Smtp

USER, PASSWORD = "alice@" + pillarbox.DOMAIN, "password"
SENDER = "sender@example.org"
SENDERS = 3
BATCH = 15


class Majority(NodesCase):
    def setUp(self):
        super().setUp()
        a = self.founder()
        self.joined(a, "b")
        self.joined(a, "c")
        a.ctl("domain", "add", pillarbox.DOMAIN)
        a.ctl("user", "add", USER, stdin=PASSWORD + "\n")
        eventually(lambda: {sum(s["voter"] for s in group["servers"]) for group in self.groups(a)} == {3}, "three voters in each group")
        eventually(lambda: all(n.probe("readyz") == 200 for n in self.nodes), "all are ready")
        settings = {"frontend.storage": ",".join(n.rpc for n in self.nodes), "frontend.rpc_timeout": "15 s"}
        self.frontend = pillarbox.Server(settings, split=False)
        self.frontend.processes.append(pillarbox.Process("frontend", [self.frontend.program, "frontend", *self.frontend.options()], self.frontend.folder))
        self.addCleanup(self.frontend.stop)
        self.frontend.wait_ready()
        self.acknowledged = []

    def groups(self, node):
        return json.loads(node.ctl("shard", "status", "--json", check=False).stdout or "[]")

    def leader(self):
        """The node that leads the user's shard."""
        shard = json.loads(self.nodes[0].ctl("user", "show", USER, "--json").stdout)["shard"]
        number = eventually(lambda: next((group["leader"] for group in self.groups(self.nodes[0]) if group["shard"] == shard), None), "a leader")
        return next(n for n in self.nodes if int(n.identity()["node"]) == number)

    def deliver(self, numbers, ending):
        with smtplib.LMTP("127.0.0.1", self.frontend.ports["lmtp"], "client.example.test") as client:
            while not ending.is_set():
                number = next(numbers)
                client.sendmail(SENDER, [USER], mail.made(number))
                self.acknowledged.append(number)

    def kill_under_load(self, node):
        numbers, ending = itertools.count(), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
            senders = [pool.submit(self.deliver, numbers, ending) for _ in range(SENDERS)]

            def await_more():
                wanted = len(self.acknowledged) + BATCH
                eventually(lambda: len(self.acknowledged) >= wanted or any(s.done() for s in senders), "mail is accepted")
            try:
                await_more()
                node.process.kill()
                await_more()
            finally:
                ending.set()
        for sender in senders:
            sender.result()

    @staticmethod
    def status(client):
        items = client.must("STATUS INBOX (MESSAGES UIDNEXT UIDVALIDITY SIZE)")[0].decode()
        return {name: int(n) for name, n in re.findall(r"([A-Z]+) (\d+)", items)}

    def test_acknowledged_mail_outlasts_its_leader_whole_and_a_single_node_refuses(self):
        reader = self.enterContext(Imap(self.frontend.ports["imap"]))
        reader.login(USER, PASSWORD)
        validity = self.status(reader)["UIDVALIDITY"]
        leader = self.leader()
        self.kill_under_load(leader)

        status = self.status(reader)
        reader.must("EXAMINE INBOX")
        bodies = [response.partition(b"}\r\n")[2][:-1] for response in reader.must("FETCH 1:* (BODY.PEEK[])")]
        numbers = [int(re.search(rb"X-Marker: m-(\d+)", body)[1]) for body in bodies]
        self.assertEqual(sorted(numbers), sorted(self.acknowledged))
        self.assertTrue(all(body.endswith(mail.made(number)) for number, body in zip(numbers, bodies)))
        self.assertEqual(status, {"MESSAGES": len(bodies), "UIDNEXT": len(bodies) + 1, "UIDVALIDITY": validity, "SIZE": sum(map(len, bodies))})
        leader.ctl("check")  # no entry is half applied on the disk of the dead node

        second, last = (n for n in self.nodes if n is not leader)
        second.process.kill()
        eventually(lambda: last.probe("readyz") == 503, "the last node knows that it is alone")
        with Smtp.greeted(self.frontend.ports["lmtp"], "LHLO") as writer:
            writer.send(f"MAIL FROM:<{SENDER}>\r\nRCPT TO:<nobody-asked-for@{pillarbox.DOMAIN}>\r\n")
            result, text, _ = reader.ask("STATUS Sent (MESSAGES)")
            self.assertEqual((result, text.split()[0]), ("NO", "[UNAVAILABLE]"))
            self.assertEqual([writer.reply()[0], writer.reply()[0]], [250, 451])


if __name__ == "__main__":
    case.main()
