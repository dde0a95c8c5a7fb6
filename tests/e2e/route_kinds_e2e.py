"""Routes that depend on the kind of mail, and a HELO name for each source address."""
# Covers: frontend/route frontend/mail/** proto/mail deploy/admin/verbs/sending

import os

import case
import older
import pillarbox
import ports
from list_case import PROVEN, ListCase
from sending import SendingCase, make_message, transact

OWN, JUNK = ("127.0.0.1", "mail.example.test"), ("127.0.0.9", "out9.example.test")
PASSED, NOTICE = ("127.0.0.7", "out7.example.test"), ("127.0.0.6", "notices.example.test")


def add_routes(server):
    server.ctl("route", "add", "05-junk", "--kind", "junk", "--source", "=".join(JUNK))
    server.ctl("route", "add", "06-passed", "--kind", "forwarded", "--source", "192.0.2.1=elsewhere.example.test," + "=".join(PASSED), "--helo", "unused.test")
    server.ctl("route", "add", "07-notices", "--kind", "notice", "--source", "192.0.2.1=elsewhere.example.test," + NOTICE[0], "--helo", NOTICE[1])


def source_of(message):
    return message.connection.peer, message.connection.helo


class Kinds(ListCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        add_routes(cls.server)

    def test_a_users_own_mail_matches_none_of_the_routes(self):
        user, = self.people("writer", 1)
        self.send("own", "own@far.test", sender=user)
        self.assertEqual(source_of(self.left_for("own@far.test")), OWN)

    def test_forwards_and_forwarded_spam_have_their_addresses(self):
        self.send("ham", self.alias("ham", "ham@far.test"))
        self.send("spam", self.alias("spam", "spam@far.test"), spam=True)
        self.assertEqual([source_of(self.left_for(to)) for to in ("ham@far.test", "spam@far.test")], [PASSED, JUNK])

    def test_a_redirect_of_a_users_own_message_is_forwarded_mail(self):
        user, = self.people("redirecting", 1)
        self.script(user, 'redirect "redirected@far.test";')
        self.send("own", user, sender=user)
        self.assertEqual(source_of(self.left_for("redirected@far.test")), PASSED)

    def test_a_vacation_reply_is_a_notice(self):
        user, = self.people("away", 1)
        self.script(user, 'vacation "Away.";')
        self.send("hello", user)
        self.assertEqual(source_of(self.left_for(PROVEN)), NOTICE)

    def test_the_list_shows_kinds_and_names(self):
        route = self.ask("route", "list")[2]
        self.assertEqual((route["kinds"], route["sources"], route["source_helos"]), (["notice"], ["192.0.2.1", NOTICE[0]], ["elsewhere.example.test", ""]))


class OlderRelay(SendingCase):
    settings = {"relay.enabled": "false"}

    def test_it_sends_no_own_mail_from_the_junk_address(self):
        program, why = older.build(10)
        if program is None:
            self.skipTest(why)
        sockets = os.path.join(self.server.folder, "relay")
        os.mkdir(sockets)
        self.server.settings["storage.relay_sockets"] = sockets
        self.server.kill9()
        self.server.restart()
        add_routes(self.server)
        self.server.ctl("route", "add", "90-rest", "--source", "127.0.0.5=out5.example.test")
        settings = {**self.remote.settings(), "hostname": OWN[1], "frontend.storage": f"ipc://{sockets}/rpc", "frontend.events": f"ipc://{sockets}/events",
                    "admin.listen": f"127.0.0.1:{ports.block()[0]}"}
        relay = pillarbox.Process("relay", [program, "relay", *pillarbox.options_for(program, settings)], self.server.folder)
        self.addCleanup(relay.terminate)
        client = self.sender("alice")
        self.assertRegex(transact(client, client.user, ["own@far.test"], make_message()), "^250 ")
        self.assertEqual(source_of(self.left_for("own@far.test")), ("127.0.0.5", OWN[1]))


if __name__ == "__main__":
    case.main()
