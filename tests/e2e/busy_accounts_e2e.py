#!/usr/bin/env python3
"""A storage node delays the commands of a busy account while another account is active, and loses none of them."""
# Covers: storage/node/requests storage/search deploy/program/roles

import contextlib
import re
import socket
import threading

import case
import mail
from polling import eventually


class BusyAccounts(case.ServerCase):
    settings = {"storage.busy_percent": 2}
    users = ("quiet",)

    def delayed(self):
        return int(re.search(r'(?m)^pillarbox_storage_busy_requests_total\{result="delayed"\} (\d+)', self.server.get("/metrics")[1])[1])

    def busy_client(self, name):
        """imaplib sends the end of an APPEND separately, which would otherwise wait for a delayed acknowledgement."""
        client = self.imap(self.new_user(name), "INBOX")
        client.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return client

    @contextlib.contextmanager
    def quiet_client(self):
        client, stop = self.imap("quiet", "INBOX"), threading.Event()

        def poll():
            while not stop.wait(0.02):
                client.status("Sent", "(MESSAGES)")

        thread = threading.Thread(target=poll)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def repeat_until_delayed(self, command):
        """Returns how often the command has run."""
        before, count = self.delayed(), 0

        def burst():
            nonlocal count
            for _ in range(5):
                command(count)
                count += 1
            return self.delayed() >= before + 5

        with self.quiet_client():
            eventually(burst, "delayed commands", deadline_s=120, pause_s=0)
        return count

    def test_delayed_appends_are_all_stored_in_their_order(self):
        client = self.busy_client("uploader")
        count = self.repeat_until_delayed(lambda number: self.ok(client.append("INBOX", None, None, mail.made(number))))
        self.ok(client.noop())
        self.assertEqual([self.body_of(client, uid) for uid in self.uids(client)], [mail.made(number) for number in range(count)])

    def test_the_delayed_chunks_of_a_large_message_keep_their_order(self):
        client = self.busy_client("large")
        self.repeat_until_delayed(lambda number: self.ok(client.append("Drafts", None, None, mail.made(number))))
        before, large = self.delayed(), mail.dense(1, 600_000)
        with self.quiet_client():
            self.ok(client.append("INBOX", None, None, large))
        self.assertGreater(self.delayed(), before)
        self.ok(client.noop())
        self.assertTrue(self.body_of(client, 1) == large)

    def test_a_large_delivery_to_a_busy_account_is_not_delayed(self):
        client = self.busy_client("recipient")
        self.repeat_until_delayed(lambda number: self.ok(client.append("Drafts", None, None, mail.made(number))))
        before = self.delayed()
        with self.quiet_client():
            self.deliver("recipient", mail.dense(1, 2_000_000))
        self.assertEqual(self.delayed(), before)

    def test_delayed_downloads_and_searches_return_the_right_results(self):
        client = self.busy_client("reader")
        messages = [mail.made(number, size=100_000, marker=f"marker{number}x") for number in range(20)]
        for octets in messages:
            self.ok(client.append("INBOX", None, None, octets))
        self.ok(client.noop())
        self.repeat_until_delayed(lambda count: self.assertTrue(self.body_of(client, count % 20 + 1) == messages[count % 20]))
        self.repeat_until_delayed(lambda count: self.assertEqual(self.uids(client, "TEXT", f"marker{count % 20}x"), [count % 20 + 1]))

    def test_an_account_that_is_alone_is_not_delayed(self):
        client = self.busy_client("alone")
        for number in range(50):
            self.ok(client.append("INBOX", None, None, mail.made(number)))
        before = self.delayed()
        for number in range(100):
            self.ok(client.append("INBOX", None, None, mail.made(number)))
        self.assertEqual(self.delayed(), before)


if __name__ == "__main__":
    case.main()
