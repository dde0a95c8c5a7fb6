"""Where mail goes: by MX records, by relay.smarthost and by the operator's routes."""
# Covers: frontend/route frontend/dns frontend/relay frontend/relay/sending

import json
import pathlib

import pillarbox
from polling import eventually
from queue_case import send
from remote import Rule, Stall
from routing_case import RoutingCase, main

BUSY = Rule("banner", "421 4.3.2 busy")


class MxRecords(RoutingCase):
    settings = {"cluster.mx_hosts": "mx1.example.test, mx2.example.test"}

    def test_the_best_host_that_works_gets_the_mail(self):
        first, second, third = self.remote(BUSY), self.remote(), self.remote()
        self.lab.publish(f"""order.test MX 30 a.order.test
                             order.test MX 20 b.order.test
                             order.test MX 10 c.order.test
                             order.test MX 5 host.bogus.test
                             a.order.test A {third.host}
                             b.order.test A {second.host}
                             c.order.test A {first.host}""")
        self.assertEqual(self.arrives("order.test", second)["host"], "b.order.test")
        self.assertEqual((len(first.connections), len(third.connections)), (1, 0))
        self.assertEqual(second.connections[0].helo, "mail.example.test")

    def test_equal_hosts_share_the_mail(self):
        hosts = [self.remote(), self.remote()]
        self.lab.publish("".join(f"equal.test MX 10 mx{i}.equal.test\nmx{i}.equal.test A {h.host}\n" for i, h in enumerate(hosts)))

        def both_have_mail():
            self.assertEqual(self.send("equal.test")["event"], "relay.delivered")
            for host in hosts:
                host.hang_up()
            return all(host.messages for host in hosts)
        eventually(both_have_mail, "mail at both hosts", pause_s=0.05)

    def test_an_address_an_alias_or_a_literal_stands_in_for_mx(self):
        remote = self.remote()
        self.lab.publish(f"bare.test A {remote.host}\nalias.test CNAME real.test\nreal.test MX 1 bare.test\nxn--kln-sna.test MX 1 bare.test")
        sites = {self.arrives(domain, remote)["site"] for domain in ("bare.test", "Alias.Test")}
        self.assertEqual(sites, {"bare.test"})
        self.arrives("köln.test", remote, options=["SMTPUTF8"])
        self.arrives(f"[{remote.host}]", remote)

    def test_ipv6_is_tried_after_ipv4(self):
        try:
            v6 = self.remote(host="::1")
        except OSError:
            self.skipTest("no IPv6 on loopback")
        v4 = self.remote(BUSY)
        self.lab.publish(f"dual.test A {v4.host}\ndual.test AAAA ::1")
        self.arrives("dual.test", v6)
        self.assertEqual(len(v4.connections), 1)
        self.arrives("[IPv6:::1]", v6)

    def test_an_mx_record_may_hold_an_address(self):
        remote = self.remote()
        self.lab.publish(f"numeric.test MX 10 {remote.host}.")
        self.assertEqual(self.arrives("numeric.test", remote)["host"], remote.host)

    def test_a_refusal_of_one_address_family_does_not_overrule_the_other(self):
        try:
            v6 = self.remote(host="::1")
        except OSError:
            self.skipTest("no IPv6 on loopback")
        no_ptr, later = Rule("dot", "550 5.7.25 no PTR record"), Rule("dot", "451 4.3.0 later")
        table = [([later], no_ptr, "4.3.0"), ([BUSY], no_ptr, "4.3.2"), ([later], Rule("RCPT", "550 your reverse DNS is missing"), "4.3.0"),
                 ([later], Rule("RCPT", "550 5.1.1 who"), "5.1.1"), ([Rule("dot", "550 5.7.1 spam")], later, "5.7.1")]
        for i, (v4_rules, v6_rule, status) in enumerate(table):
            v6.rules = [v6_rule]
            self.lab.publish(f"family{i}.test A {self.remote(*v4_rules).host}\nfamily{i}.test AAAA ::1")
            self.ends(f"family{i}.test", status)
        v4, v6.rules = self.remote(), [no_ptr]
        self.lab.publish(f"""six-first.test MX 10 six.six-first.test
                             six-first.test MX 20 four.six-first.test
                             six.six-first.test AAAA ::1
                             four.six-first.test A {v4.host}""")
        self.arrives("six-first.test", v4)
        self.ends("six.six-first.test", "5.7.25")

    def test_a_host_that_asks_us_to_slow_down_does_not_pause_its_providers_other_hosts(self):
        busy, calm = self.remote(Rule("MAIL", "421 4.7.0 slow down")), self.remote()
        self.lab.publish("".join(f"{name}.test MX 0 {name}.mx.microsoft\n{name}.mx.microsoft A {remote.host}\n"
                                 for name, remote in (("busy", busy), ("calm", calm))))
        self.ends("busy.test", "4.7.0", "421")
        self.ends("busy.test", "4.7.0", "has asked us to slow down")
        self.assertEqual(self.arrives("calm.test", calm)["site"], "microsoft-365")
        self.assertEqual(len(busy.connections), 1)

    def test_an_attempt_tries_five_addresses(self):
        hosts = [self.remote(BUSY) for _ in range(7)]
        self.lab.publish("".join(f"many.test A {host.host}\n" for host in hosts))
        self.ends("many.test", "4.3.2")
        self.assertEqual(sorted(len(host.connections) for host in hosts), [0, 0, 1, 1, 1, 1, 1])

    def test_an_answer_too_large_for_udp_comes_by_tcp(self):
        remote = self.site("small.test")
        self.lab.publish("large.test MX 1 mx.small.test\n" + "".join(f"large.test MX 9 {i:060}.test\n" for i in range(100)))
        self.arrives("large.test", remote)

    def test_domains_that_cannot_be_reached_say_why(self):
        remote = self.site("forged.bogus.test")
        self.lab.publish(f"""null.test MX 0 .
                             null.test A {remote.host}
                             empty.test TXT "no mail"
                             dangling.test MX 1 nowhere.test
                             broken.test MX 1 mx.forged.bogus.test
                             loop.test MX 10 mail.example.test
                             loop.test MX 20 null.test""")
        for domain, status in (("null.test", "5.1.10"), ("nowhere.test", "5.1.2"), ("empty.test", "5.4.4"), ("dangling.test", "5.4.4"),
                               ("loop.test", "5.4.6"), ("forged.bogus.test", "4.4.3"), ("broken.test", "4.4.3")):
            with self.subTest(domain):
                self.ends(domain, status)
        self.assertEqual(remote.connections, [])
        self.assertIn(". SOA", self.lab.questions())
        self.assertEqual(self.logged("dns.validation"), [])  # these faults are the domains'

    def test_a_host_that_greets_with_our_name_is_a_loop(self):
        better, we, worse = self.site("better.test", BUSY), self.site("we.test", name="Mail.example.test"), self.site("worse.test")
        self.lab.publish("""best.test MX 2 mx.we.test
                            best.test MX 3 mx.worse.test
                            backup.test MX 1 mx.better.test
                            backup.test MX 2 mx.we.test
                            backup.test MX 3 mx.worse.test""")
        self.ends("best.test", "5.4.6", "mx.we.test leads back")
        self.ends("backup.test", "4.3.2")
        self.assertEqual((len(better.connections), we.commands("MAIL"), worse.connections), (1, [], []))

    def test_our_mx_frontends_are_known_by_their_records_and_greetings(self):
        primary, we = self.site("primary.test", BUSY), self.site("ours.test", name="MX1.example.test")
        self.lab.publish(f"""secondary.test MX 1 mx.primary.test
                             secondary.test MX 2 mx2.example.test
                             mx2.example.test A {we.host}""")
        self.ends("secondary.test", "4.3.2")
        self.assertEqual((len(primary.connections), we.connections), (1, []))
        self.ends("ours.test", "5.4.6", "mx.ours.test leads back")

    def test_a_backup_mx_passes_mail_only_to_better_hosts(self):
        first, last = self.site("first.test", BUSY), self.site("last.test")
        self.lab.publish("""backed.test MX 1 mx.first.test
                            backed.test MX 2 mail.example.test
                            backed.test MX 3 mx.last.test""")
        self.server.ctl("domain", "add", "backed.test", "--no-dkim")
        self.server.ctl("domain", "relay", "backed.test", "--all")
        self.smtp().sendmail("stranger@outside.test", ["waits@backed.test"], "Subject: s\r\n\r\nHello.\r\n")
        self.assertEqual((self.attempt("waits@")["event"], len(first.connections), last.connections), ("relay.deferred", 1, []))

    def test_a_host_that_never_takes_mail_is_not_asked_again(self):
        self.site("never.test", Rule("banner", "521 5.3.2 no mail here"))
        self.ends("never.test", "5.3.2")

    def test_mail_that_one_host_cannot_take_waits_for_a_host_that_dns_hides(self):
        self.site("unfit.test", Rule("banner", "521 5.3.2 no mail here"))
        self.lab.publish("hidden.test MX 1 host.bogus.test\nhidden.test MX 2 mx.unfit.test")
        self.ends("hidden.test", "4.4.3")

    def test_a_newsletter_to_many_domains_of_one_site_shares_its_connections(self):
        remote, domains = self.site("hoster.test"), [f"customer{i}.signed.test" for i in range(100)]
        self.lab.publish("".join(f"{domain} MX 1 mx.hoster.test\n" for domain in domains))
        send(self.submission("alice"), *(f"info@{domain}" for domain in domains))
        remote.wait_messages(len(domains))
        self.assertLessEqual(remote.open_most, 20)
        self.assertLess(len(remote.connections), len(domains))

    def test_answers_are_kept_for_their_ttl(self):
        old, new = self.site("moving.test"), self.remote()
        self.lab.publish("moving.test 3600 MX 10 mx.moving.test")
        self.arrives("moving.test", old)
        self.lab.publish(f"mx.moving.test A {new.host}")
        eventually(lambda: self.send("moving.test") and new.messages, "mail at the new address")
        self.assertEqual(self.lab.questions().count("moving.test. MX"), 1)


class PrivateAddresses(RoutingCase):
    settings = {"relay.private_mx": "false"}

    def test_only_the_operator_can_send_mail_there(self):
        remote = self.site("inside.test")
        self.lab.publish(f"mapped.test AAAA ::ffff:{remote.host}\nnumeric.test MX 10 {remote.host}.")
        self.server.ctl("route", "add", "inside", "--to", "routed.test", "--smarthost", "mx.inside.test", "--tls", "off")
        self.assertEqual(self.lab.questions(), [])
        for domain in ("inside.test", "mapped.test", "numeric.test", f"[{remote.host}]"):
            self.ends(domain, "5.4.4", "private")
        self.assertEqual(remote.connections, [])
        self.arrives("routed.test", remote)


class BrokenResolver(RoutingCase):
    lab_options = {"root_is_bogus": True}

    def test_the_relay_says_once_that_it_cannot_validate_and_what_to_do(self):
        self.site("fine.test")
        self.ends("fine.test", "4.4.3")
        eventually(lambda: self.logged("dns.validation"), "the relay's own line")
        self.ends("other.test", "4.4.3")
        line, = self.logged("dns.validation")
        self.assertIn("cannot validate DNSSEC: it answers only when told not to validate", line["why"])
        self.assertRegex(line["remedy"], "forward-zone.*dns.servers")


class Smarthosts(RoutingCase):
    settings = {"relay.smarthost": "first, nowhere.test, localhost"}
    wrapper = ("env", "LOCALDOMAIN=svc.test")  # the search list

    def test_they_are_tried_in_order_unless_a_route_says_direct(self):
        first = self.remote(certificate=self.certificate("other.test"))
        last = self.remote(host="127.0.0.1", name="mail.example.test", certificate=self.certificate("localhost"))
        near = self.site("near.test")
        self.lab.publish(f"first.svc.test A {first.host}")
        self.server.ctl("route", "add", "near", "--to", "near.test", "--direct")
        self.arrives("far.test", last)
        self.assertEqual((len(first.connections), first.commands("MAIL")), (1, []))
        self.assertNotIn("far.test. MX", self.lab.questions())
        self.arrives("near.test", near)

    def test_a_bad_key_stops_the_start_and_is_named(self):
        for key, value in (("relay.smarthost", "localhost:x"), ("relay.user", "me"), ("relay.authorities", "missing.pem"),
                           ("dns.servers", "localhost")):
            with self.subTest(key), self.assertRaisesRegex(pillarbox.ServerError, f'"why":.*{key}'):
                pillarbox.Server({**self.settings, key: value}).start().abandon()


class Routes(RoutingCase):
    users = ("alice", "bob")

    def route(self, line):
        self.server.ctl("route", "add", *line.split())
        self.addCleanup(self.server.ctl, "route", "remove", line.split()[0], check=False)

    def password_file(self):
        path = pathlib.Path(self.server.folder, "password")
        path.write_text("open sesame\r\n", encoding="utf-8-sig")  # as Windows saves it
        return path

    def test_one_providers_domains_go_through_a_relay_and_the_rest_direct(self):
        down = self.remote(BUSY)
        relay = self.remote(port=0, certificate=self.certificate("relay.test"), implicit_tls=True, users={"us": "open sesame"})
        direct = self.site("rest.test")
        self.lab.publish(f"""relay.test A {relay.host}
                             firm.test MX 0 firm-test.mail.protection.outlook.com
                             firm-test.mail.protection.outlook.com A {direct.host}""")
        self.route(f"microsoft --site *.protection.outlook.com --smarthost {down.host},smtps://relay.test:{relay.port} "
                   f"--user us --password-file {self.password_file()}")
        self.restart()
        self.assertEqual(self.arrives("firm.test", relay)["site"], "route:microsoft")
        self.assertEqual(len(down.connections), 1)
        self.arrives("rest.test", direct)
        self.ends("unknown.bogus.test", "4.4.3")
        self.assertNotIn("sesame", self.server.logs())
        self.server.ctl("route", "remove", "microsoft")
        eventually(lambda: self.send("firm.test")["site"] == "microsoft-365", "the route to be gone")
        self.assertEqual(len(direct.messages), 2)

    def test_way_and_source_each_come_from_the_first_route_that_has_them(self):
        partner, everybody, source = self.remote(), self.remote(), self.new_address()
        self.route(f"30-all --from example.test --smarthost {everybody.host} --tls off --helo all.example.test")
        self.route(f"20-partner --to *.partner.test,köln.test --smarthost {partner.host} --tls off")
        self.route(f"10-bob --from Bob@example.test --source {source} --helo bob.example.test")
        self.route("05-others --from other.test,bob@other.test --direct")
        self.restart()
        for user, domain, remote in (("alice", "a.b.partner.test", partner), ("bob", "xn--kln-sna.test", partner),
                                     ("bob", "partner.test", everybody), ("alice", "notpartner.test", everybody)):
            self.arrives(domain, remote, user=user)
            connection = remote.messages[-1].connection
            self.assertEqual((connection.peer, connection.helo),
                             (source, "bob.example.test") if user == "bob" else ("127.0.0.1", "all.example.test"))

    def test_a_sites_limit_holds_for_all_its_domains(self):
        remote = self.site("narrow.test", Rule("dot", Stall(0.3)))
        self.lab.publish("narrow2.test MX 1 mx.narrow.test")
        self.route("narrow --site mx.narrow.test --connections 1")
        self.restart()
        for domain in ("narrow.test", "narrow2.test") * 2:
            self.submit(domain)
        remote.wait_messages(4)
        self.assertEqual(remote.open_most, 1)

    def test_a_domains_limit_leaves_its_neighbours_alone(self):
        remote = self.site("quick.test")
        self.lab.publish("slow.test MX 1 mx.quick.test")
        self.route("slow --to slow.test --messages-minute 1")
        self.restart()
        self.addCleanup(self.server.ctl, "queue", "drop", "--domain", "slow.test", check=False)
        for _ in range(3):
            self.submit("slow.test")
            self.arrives("quick.test", remote)
        self.assertLessEqual(len(remote.messages), 3 + 1)

    def test_the_list_has_all_but_passwords(self):
        line = ("b --from a@x.test,y.test --to *.z.test --smarthost [::1]:587,smtps://s.test:465 --tls require --user \"me\" "
                "--source 127.0.0.9,::1 --helo h.test --connections 3 --messages-minute 60")
        self.route(f"{line} --password-file {self.password_file()}")
        self.route("a --helo h.test")
        self.assertIn("--replace", self.server.ctl("route", "add", "a", "--direct", check=False).stderr)
        self.route("a --direct --replace")
        self.assertEqual(self.server.ctl("route", "list").stdout, f"a --direct\n{line}\n")
        self.assertEqual(json.loads(self.server.ctl("route", "list", "--json").stdout)[1], {
            "name": "b", "from": ["a@x.test", "y.test"], "to": ["*.z.test"], "site": [], "direct": False,
            "smarthosts": [{"server": server, "tls": "require", "user": '"me"'} for server in ("[::1]:587", "smtps://s.test:465")],
            "sources": ["127.0.0.9", "::1"], "helo": "h.test", "connections": 3, "messages_minute": 60, "kinds": [], "source_helos": []})

    def test_mistakes_are_refused_with_a_reason(self):
        login = f"--user me --password-file {self.password_file()}"
        for line, words in (("add x", "must have at least one of"), ("add x --direct --to ", "empty"), ("add x --direct --to a*.test", "--to must be"),
                            ("add x --direct --to", "usage"), ("add x/y --direct", "route's name must consist"), ("add x --source host", "an IP address"),
                            ("add x --helo a\r\nQUIT", "control"), ("add x --direct --smarthost s.test", "cannot be used together"),
                            ("add x --connections 0", "from 1"), ("add x --from a.test --connections 1", "ctl limit"),
                            (f"add x --smarthost s.test --tls off {login}", "without TLS"), (f"add x --direct {login}", "need --smarthost"),
                            ("add x --dkim ed25519", "--dkim must be"), ("add x --smarthost s.test --tls yes", "TLS mode must be"), ("remove x", "no such route")):
            with self.subTest(line):
                result = self.server.ctl("route", *line.split(" "), check=False)
                self.assertTrue(result.returncode in (1, 2) and words in result.stderr, result)
        self.assertEqual(json.loads(self.server.ctl("route", "list", "--json").stdout), [])


if __name__ == "__main__":
    main()
