#!/usr/bin/env python3
"""The states of invitations, and their sender (deploy/docs/operating/recovery.md)."""
# Covers: deploy/admin/verbs/recovery deploy/admin/verbs/import storage/apply/queue storage/outbox

import json
import os

import api
import case
import pillarbox
import recovery_e2e
from polling import eventually
from recovery_e2e import HOST, NEW, URL, parsed
from tenants_e2e import PASSWORD


class Invitations(recovery_e2e.Case):
    def setUp(self):
        super().setUp()
        self.bob = f"bob@{self.domain}"
        self.admin.put(f"/users/{self.bob}", {})

    def recovery(self, by=None):
        return (by or self.admin).get(f"/users/{self.bob}/recovery")

    def await_undelivered(self):
        eventually(lambda: self.recovery()["invitation"] == "not_delivered", "the invitation to fail")

    def assert_state(self, state):
        by_ctl = json.loads(self.server.ctl("user", "list", self.domain, "--usage", "--json").stdout)
        for users in by_ctl, self.admin.items("/users"), self.admin.items("/users?sort=address&descending=true&limit=1"):
            self.assertEqual({u["user"]: u["invitation"] for u in users}, {self.ann: None, self.bob: state})
        self.assertEqual(self.recovery()["invitation"], state)

    def test_the_state_follows_the_mail_and_the_link(self):
        self.assert_state(None)
        self.invite(user=self.bob, to="gone@home.test")
        self.await_undelivered()
        self.assert_state("not_delivered")
        for caller, want in (self.admin, ["gone@home.test", "550 5.1.1 unknown"]), (self.token("user", self.bob), [None, None]):
            self.assertEqual([self.recovery(caller)[key] for key in ("invited_to", "invitation_failure")], want)
        self.invite(user=self.bob, to=self.home)
        self.assert_state("invited")
        self.server.ctl("recovery", "revoke")
        self.assert_state("ended")
        self.invite(user=self.bob)
        for disabled in True, False:
            self.admin.patch(f"/users/{self.bob}", {"disabled": disabled})
        self.assert_state("ended")
        self.choose(self.invite(user=self.bob))
        self.assert_state(None)

    def test_mail_that_is_dropped_or_cannot_be_queued_is_not_delivered(self):
        self.invite(user=self.bob, to="busy@home.test")
        self.assert_state("invited")
        self.server.ctl("queue", "drop", "--all")
        self.await_undelivered()
        self.admin.post(f"/users/{self.bob}/invitation", {"to": f"nobody@{self.domain}"}, 422)
        self.assert_state("not_delivered")
        self.invite(user=self.bob, to=f"nobody@{self.customer()[1]}")
        self.assert_state("invited")  # The state reveals nothing about another customer's addresses.

    def test_a_list_with_a_corrected_address_invites_again(self):
        def imported(private):
            return self.admin.post("/user-imports", {"file": f"E-mail;Private e-mail\n{self.bob};{private}\n", "invite": True})
        mistyped = self.mailed(f"x{self.home}", lambda: imported(f"x{self.home}"))
        self.assertEqual(len(imported("gone@home.test")["invitations"]), 1)
        self.await_undelivered()
        again = imported("gone@home.test")
        self.assertEqual((again["invitations"], "was not delivered" in str(again["notes"])), ([], True))
        corrected = self.mailed(self.home, lambda: imported(self.home))
        self.assertEqual((imported(self.home.upper())["invitations"], self.works(mistyped, corrected)), ([], [False, True]))

    def test_an_administrator_is_warned_that_a_new_password_ends_her_invitations(self):
        self.promote()
        browser = self.signed_in(self.ann)
        self.invite(by=browser, user=self.bob)
        answer = browser.post(f"{self.at}/password", {"old_password": PASSWORD, "password": NEW})
        self.assertIn("that become invalid: 1;", str(answer.get("warnings")))
        self.assert_state("ended")
        self.assertNotIn("invitations", str(self.provider.patch(self.at, {"password": PASSWORD})))

    def test_the_mail_comes_from_the_host_until_dns_has_the_key(self):
        _, domain, user = self.customer(no_dkim=False)

        def sender():
            self.mailed(self.home, lambda: self.invite(by=self.provider, user=user, to=self.home))
            return parsed(self.remote.messages_to(self.home)[-1].data)["From"].addresses[0].domain
        self.assertEqual(sender(), HOST)
        self.publish_keys(domain)
        self.assertEqual(sender(), domain)


class Outage(case.ServerCase):
    settings = {"api.url": URL}

    def state(self, server, user):
        return next(u["invitation"] for u in json.loads(server.ctl("user", "list", "--usage", "--json").stdout) if u["user"] == user)

    def test_a_failure_outlasts_kill_9_and_a_restore_and_spares_a_later_invitation(self):
        """No relay runs, so the mail stays in the queue. Each start sends the outbox to the directory again."""
        failed, invited_again = (self.server.add_user(name) for name in ("cy", "di"))
        for user in failed, invited_again:
            self.server.ctl("user", "invite", user, "--to", "home@far.test")
        self.server.ctl("queue", "drop", "--all")
        self.server.kill9()
        self.server.start()
        for user in failed, invited_again:
            eventually(lambda: self.state(self.server, user) == "not_delivered", "the failure to be reported")
        self.server.ctl("user", "invite", invited_again, "--to", "home@far.test")
        backup = os.path.join(self.server.folder, "backup")
        self.server.ctl("backup", backup)
        restored = pillarbox.Server(self.settings)
        self.addCleanup(restored.stop)
        os.makedirs(restored.data, exist_ok=True)
        restored.ctl("restore", "--from", backup)
        restored.start()
        # The outbox is sent in order, so the earlier rows have arrived once this failure has.
        last = restored.add_user("ed")
        restored.ctl("user", "invite", last, "--to", "ed@far.test")
        restored.ctl("queue", "drop", "--to", "ed@far.test")
        eventually(lambda: self.state(restored, last) == "not_delivered", "the restored server to report a failure")
        self.assertEqual([self.state(restored, user) for user in (failed, invited_again)], ["not_delivered", "invited"])
        restored.kill9()
        self.assertEqual(restored.check()[0], 0)


class BelowLevel11(api.ApiCase):
    settings = {"cluster.level_max": "10", "api.url": URL}

    def test_invitations_and_leavers_work_without_their_records(self):
        at = "/users/ann@early.test"
        self.provider.put("/domains/early.test", {"no_dkim": True})
        self.provider.put(at, {})
        self.provider.post(f"{at}/invitation", {}, 201)
        self.assertEqual([u["invitation"] for u in self.provider.items("/users?domain=early.test")], ["invited"])
        self.server.ctl("recovery", "revoke")
        self.assertIsNone(self.provider.get(f"{at}/recovery")["invitation"])
        self.assertIn("upgrade all nodes and repeat the operation", str(self.provider.post(f"{at}/leave", {"forward": ["ann@home.test"]})["warnings"]))
        self.provider.patch(at, {"disabled": False})


if __name__ == "__main__":
    case.main()
