"""The package on a plain Debian with systemd: an operator's first day, by the commands of the pages as they stand.

Each test has a new container. README.md in this folder says what they are made of."""
# Covers: deploy/package/** deploy/program/service deploy/program/setup

import json
import os
import re
import textwrap
import unittest

import container
import debian
import older
from container import Container, read
from pillarbox import ROOT
from polling import eventually

INSTALL = "deploy/docs/operating/install.md"
UPGRADING = "deploy/docs/operating/upgrading.md"
CONFIG = "/etc/pillarbox/pillarbox.yaml"
BACKUP_ENV, TIMER = "/etc/pillarbox/backup.env", "pillarbox-backup.timer"
HOST = "mail.example.org"
CERTIFICATE = f"/etc/pillarbox/self-signed-{HOST}.pem"
ALICE, PASSWORD = "alice@example.org", "correct-horse-battery"
CURL = f"curl -sS --max-time 60 --cacert {CERTIFICATE} --ssl-reqd --user {ALICE}:{PASSWORD}"
# Three senders note the subject of each message that the server has acknowledged.
LOAD = f"""for sender in 1 2 3; do
  for i in $(seq 5000); do
    printf 'Subject: %s\\r\\n\\r\\nText.\\r\\n' load-$sender-$i |
      curl -sv --max-time 60 smtp://localhost/localhost --mail-from friend@elsewhere.example --mail-rcpt {ALICE} -T - 2>>load.log &&
      echo load-$sender-$i >>acknowledged
    sleep 0.1
  done &
done
wait
"""


def block(page, words):
    """The first block of commands on the page that has these words."""
    return next(textwrap.dedent(lines) for lines in re.findall(r"(?:^    .*\n)+", read(os.path.join(ROOT, page)), re.M) if words in lines)


def setUpModule():
    global DEB, BASE
    DEB = debian.package()
    BASE = debian.base(DEB)


class Case(unittest.TestCase):
    def setUp(self):
        self.box = Container(BASE, self.id())
        self.addCleanup(self.box.destroy)
        self.box.boot()
        self.sh = self.box.run
        self.box.put(DEB, "build/package")
        self.sh("""echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes""")

    def install(self):
        return self.sh("apt-get install ./build/package/*.deb")

    def set_up(self, options=""):
        self.sh(f"pillarbox setup example.org {options} --user alice --passwords -", input=PASSWORD + "\n")

    def unit(self, key, name="pillarbox"):
        return self.sh(f"systemctl show --value --property {key} {name}").strip()

    def deliver(self, subject, client="curl -sS --max-time 60", url="smtp://localhost:25", sender="friend@elsewhere.example", check=True):
        return self.sh(f"{client} {url} --mail-from {sender} --mail-rcpt {ALICE} --crlf --upload-file -", check=check,
                       input=f"From: {sender}\nSubject: {subject}\n\nText.\n")

    def subjects(self):
        return re.findall(r'ENVELOPE \((?:NIL|"[^"]*") "([^"]*)"', self.sh(f"{CURL} imaps://{HOST}:993/INBOX -X 'FETCH 1:* ENVELOPE'"))

    def owner(self, port):
        pid = re.search(r"pid=(\d+)", self.sh(f"ss -Hltnp sport = :{port}"))[1]
        return self.sh(f"id -nu $(awk '/^Uid/ {{print $2}}' /proc/{pid}/status)").strip()

    def api_is_restricted(self):
        token = re.search(r"pb_\S+", self.sh("pillarbox ctl token add test --role operator"))[0]
        curl = f"curl -sk -o /dev/null -w '%{{http_code}}' -H 'Authorization: Bearer {token}' https://127.0.0.1:8443/v1"
        eventually(lambda: self.sh(curl + "/cluster", check=False) == "200", "the API answers")
        self.assertEqual(self.sh(curl + "/scrub/start -X POST"), "403")
        seen = f"/proc/{self.unit('MainPID', 'pillarbox@api')}/root"
        self.sh(f"test -S {seen}/run/pillarbox-api/rpc")
        for socket in "/var/lib/pillarbox/ctl.sock", "/run/pillarbox-mx/rpc", "/run/pillarbox-relay/rpc":
            self.sh(f"test ! -e {seen}{socket}")

    def events(self, priority):
        lines = self.sh(f"journalctl --sync; journalctl --identifier pillarbox --priority {priority}..{priority} --output cat").splitlines()
        return [json.loads(line)["event"] for line in lines if line.startswith("{")]


class FirstDay(Case):
    def follow(self, install, setup, send, fetch):
        self.sh(install)
        password = re.search(f"password of {ALICE} is (.*)", self.sh(setup))[1]
        self.sh(send)
        self.assertIn("It works.", self.sh(fetch, input=password + "\n"))

    def test_the_readme_leads_to_the_first_mail(self):
        build, *rest = block("README.md", "pillarbox setup").splitlines()
        self.assertIn(debian.SCRIPT, build)  # which has made the package, outside: the container has no compiler
        self.follow(*rest)

    def test_the_page_leads_to_the_first_mail(self):
        self.follow(*(block(INSTALL, "pillarbox setup") + block(INSTALL, "--mail-rcpt")).splitlines())

    def test_setup_starts_the_console_and_its_link_signs_in(self):
        self.install()
        link = re.search(r"https://mail.example.org:8443/#link=(\S+)", self.sh("pillarbox setup example.org --hostname mail.example.org"))[1]
        me = self.sh("curl -sSk https://127.0.0.1:8443/v1/login -H 'Content-Type: application/json' -d @-", input=json.dumps({"link": link}))
        self.assertEqual(json.loads(me)["role"], "operator")
        self.assertNotIn(link, self.sh("journalctl --sync; journalctl --output cat"))
        self.api_is_restricted()

    def test_a_new_server_defers_mail_and_has_its_manual(self):
        self.assertIn("pillarbox setup", self.install())
        self.assertIn("RCPT failed: 451", self.deliver("too early", check=False))
        self.sh("pillarbox ctl status")
        self.assertEqual(self.sh("stat -c '%U %a' /var/lib/pillarbox; dpkg --verify pillarbox"), "pillarbox 700\n")
        self.assertEqual(self.sh("dpkg-query -Wf '${Package}\n' | grep -E -- '-dev$|^gcc$' || true"), "")
        for page, words in (("pillarbox", "frontend"), ("pillarbox-ctl", "domain add"), ("pillarbox.yaml", "smtp.listen")):
            self.assertIn(words, self.sh("man " + page))
        self.assertEqual(self.sh("cat /usr/share/doc/pillarbox/operating/install.md"), read(os.path.join(ROOT, INSTALL)))
        self.assertIn("smtp.listen", self.sh("cat /usr/share/doc/pillarbox/html/operating/keys.html"))
        self.assertIn("Permission is hereby granted", self.sh("cat /usr/share/doc/pillarbox/copyright.nng"))
        self.assertIn("The OpenLDAP Public License", self.sh("cat /usr/share/doc/pillarbox/copyright.lmdb"))
        offered = self.sh("""set +e; . /usr/share/bash-completion/bash_completion; __load_completion pillarbox
            COMP_LINE='pillarbox ctl doma' COMP_POINT=18 COMP_WORDS=(pillarbox ctl doma) COMP_CWORD=2
            $(complete -p pillarbox | sed 's/.*-F \\([^ ]*\\).*/\\1/') pillarbox doma ctl; echo "${COMPREPLY[@]}" """)
        self.assertEqual(offered.split(), ["domain"])

    def test_the_hardened_service_has_io_uring_and_all_its_ports(self):
        self.install()
        self.set_up()
        self.deliver("25")
        self.deliver("587", CURL, f"smtp://{HOST}:587", ALICE)
        self.deliver("465", CURL, f"smtps://{HOST}:465", ALICE)
        self.assertEqual(self.subjects(), ["25", "587", "465"])
        for url in (f"imap://{HOST}:143/INBOX;UID=1", f"pop3://{HOST}:110/1", f"pop3s://{HOST}:995/1"):
            self.assertIn("Subject: 25", self.sh(f"{CURL} '{url}'"))
        listening = self.sh("ss -Hltn").split()
        self.assertEqual({word for word in listening if re.fullmatch(r"127.*:\d+", word)}, {"127.0.0.1:2080", "127.0.0.1:2082", "127.0.0.1:2083"})
        self.assertEqual({int(word.rpartition(":")[2]) for word in listening if re.fullmatch(r"(\*|0.0.0.0|\[::\]):\d+", word)},
                         {25, 587, 465, 143, 993, 110, 995, 4190, 8443})
        self.assertIn('pillarbox_io_backend{backend="io_uring"} 1', self.sh("curl -sS 127.0.0.1:2080/metrics"))
        self.assertRegex(self.sh(f"cat /proc/{self.unit('MainPID')}/status"), r"(?s)Uid:\t[1-9].*CapEff:\t0*400\n.*Seccomp:\t2")
        loaded = re.findall(r"(\w+)/lib(?:ssl|crypto)\.so", self.sh(f"cat /proc/{self.unit('MainPID')}/maps"))
        self.assertEqual(set(loaded), {"android"})  # BoringSSL, and no OpenSSL
        self.assertEqual(self.sh("systemd-analyze verify pillarbox.service pillarbox@storage.service pillarbox-disk@a.service"), "")
        print(self.sh("systemd-analyze security --threshold 20 pillarbox").splitlines()[-1])


class Service(Case):
    def setUp(self):
        super().setUp()
        self.install()
        self.set_up("--single-process")
        self.deliver("kept")

    def test_reload_counts_at_once_and_a_refused_file_harms_nothing(self):
        pid = self.unit("MainPID")
        self.assertIn("all.ready", self.events("info"))
        self.assertIn("frontend.no_tls", self.events("warning"))
        self.sh(f"echo 'log_level: warn' >>{CONFIG}; systemctl reload pillarbox")
        self.deliver("not logged")
        self.assertEqual(self.events("info").count("smtp.message"), 1)
        self.sh(f"echo 'no_such_key: 1' >>{CONFIG}; ! systemctl reload pillarbox")
        self.assertEqual((self.unit("MainPID"), self.subjects()), (pid, ["kept", "not logged"]))
        self.sh("! systemctl restart pillarbox")
        self.assertEqual(self.unit("ActiveState"), "failed")  # and not tried again and again
        self.assertIn("no_such_key", self.sh("journalctl --sync; journalctl --unit pillarbox --priority err"))

    def test_it_comes_back_after_a_hang_and_after_a_reboot(self):
        self.assertEqual(self.unit("WatchdogUSec"), "1min")
        self.sh("mkdir /run/systemd/system/pillarbox.service.d; cat >$_/short.conf; systemctl daemon-reload; systemctl restart pillarbox",
                input="[Service]\nWatchdogSec=5\n")
        pid = self.unit("MainPID")
        self.sh("kill -STOP " + pid)
        eventually(lambda: self.unit("MainPID") not in (pid, "0") and self.unit("ActiveState") == "active", "another process serves")
        self.assertIn("Watchdog timeout", self.sh("journalctl --sync; journalctl --unit pillarbox"))
        self.box.reboot()
        self.assertEqual(self.subjects(), ["kept"])

    def test_remove_and_purge_keep_the_mail(self):
        remove, purge = block(INSTALL, "apt purge").splitlines()
        self.sh(remove)
        self.assertEqual(self.sh("ss -Hltn"), "")
        self.install()
        self.assertEqual(self.subjects(), ["kept"])
        self.assertRegex(self.sh(purge), "mail .* left in /var/lib/pillarbox")
        self.assertEqual(self.sh(f"test ! -e {CONFIG}; find /etc/systemd /var/lib/systemd -name 'pillarbox*'"), "")
        self.install()
        self.sh("pillarbox setup example.org")
        self.assertEqual(self.subjects(), ["kept"])

    def test_other_roles_are_units_that_the_package_restarts_and_stops(self):
        self.sh(block(INSTALL, "pillarbox@storage"))
        units = ("pillarbox@storage", "pillarbox@frontend")
        before = {self.unit("MainPID", name) for name in units}
        self.sh("dpkg --install build/package/*.deb")
        self.assertFalse({self.unit("MainPID", name) for name in units} & (before | {"0"}))
        self.assertEqual((self.unit("ActiveState"), self.unit("UnitFileState")), ("inactive", "disabled"))
        self.sh("systemctl reload " + " ".join(units))
        self.deliver("two processes")
        self.assertEqual(self.subjects(), ["kept", "two processes"])
        self.sh("apt-get purge pillarbox")
        self.assertEqual(self.sh("ss -Hltn; find /etc/systemd -name 'pillarbox*'"), "")


class Separate(Case):
    UNITS = ("pillarbox", "pillarbox-mx", "pillarbox-relay")
    SWITCH = block(INSTALL, "example.org --mx")

    def setUp(self):
        super().setUp()
        self.install()

    def serving(self):
        eventually(lambda: {self.unit("ActiveState", name) for name in self.UNITS} == {"active"}, "all three serve")
        return {self.unit("MainPID", name) for name in self.UNITS}

    def test_each_user_reads_only_its_own_secrets(self):
        self.set_up()
        self.assertRegex(self.sh("pillarbox ctl service list"), r"lmtp\s+retired")
        self.sh("pillarbox setup example.org --smarthost 127.0.0.1:9 --smarthost-user us --smarthost-password -", input="secret\n")
        self.assertEqual([self.owner(port) for port in (993, 25, 2083)], list(self.UNITS))
        readers = {"/var/lib/pillarbox/volume.mdb": ["pillarbox"], CERTIFICATE[:-3] + "key": ["pillarbox"], "/etc/pillarbox/mx.key": ["pillarbox-mx"],
                   "/etc/pillarbox/smarthost.password": ["pillarbox", "pillarbox-relay"],
                   "/run/pillarbox-mx/rpc": ["pillarbox", "pillarbox-mx"], "/run/pillarbox-relay/rpc": ["pillarbox", "pillarbox-relay"]}
        for path, users in readers.items():
            self.assertEqual(self.sh(f"for u in {' '.join(self.UNITS)}; do sudo -u $u test ! -r {path} || echo $u; done").split(), users, path)
        self.assertEqual(self.sh("ss -Hltn sport = :2424; systemd-analyze verify " + " ".join(name + ".service" for name in self.UNITS)), "")
        for name in self.UNITS:
            self.assertIn("confine.ready", self.sh("journalctl --sync; journalctl --unit " + name))
        self.deliver("25", "curl -sS --ssl-reqd --cacert /etc/pillarbox/mx.pem --resolve mx.example.org:25:127.0.0.1", "smtp://mx.example.org:25")
        self.assertEqual(self.subjects(), ["25"])
        self.assertRegex(self.sh("grep authserv_id /etc/pillarbox/pillarbox.yaml"), HOST)
        self.assertIn("MX 10 mx.example.org.", self.sh("pillarbox ctl domain dns example.org"))
        self.sh(f"{CURL} smtps://{HOST} --mail-from {ALICE} --mail-rcpt bob@elsewhere.example --crlf -T -", input=f"From: {ALICE}\n\nText.\n")
        eventually(lambda: "bob@elsewhere.example" in self.sh("journalctl --sync; journalctl --unit pillarbox-relay"), "the relay tries the smarthost")
        self.sh("pillarbox setup example.org --acme me@example.org --acme-directory https://127.0.0.1:9/directory")
        self.assertIn('acme.hosts: "mx.example.org"', self.sh("cat " + CONFIG))
        self.assertEqual((self.owner(80), self.owner(25)), ("pillarbox", "pillarbox-mx"))
        self.assertNotIn("confine.refused", self.events("err"))
        self.api_is_restricted()

    def test_a_server_is_switched_upgraded_rebooted_and_switched_back(self):
        self.set_up("--single-process")
        self.deliver("one")
        self.assertIn("MX 10 mx.example.org.", self.sh(self.SWITCH))
        before = self.serving()
        self.sh("systemctl reload pillarbox; dpkg --install build/package/*.deb")
        self.assertFalse(self.serving() & before)
        self.box.reboot()
        self.serving()
        self.deliver("three")
        self.sh(block(INSTALL, "example.org --single-process"))
        self.deliver("one again")
        self.assertEqual((self.owner(25), self.subjects()), ("pillarbox", ["one", "three", "one again"]))
        self.sh(self.SWITCH + "apt-get purge pillarbox")
        self.assertEqual(self.sh("ss -Hltn; find /etc/systemd -name 'pillarbox*'"), "")

    def test_a_switch_that_cannot_work_leaves_the_server_as_it_was(self):
        self.set_up("--single-process")
        self.sh(f"pillarbox setup example.org --certificate {CERTIFICATE} --key {CERTIFICATE[:-3]}key")
        before = self.sh("cat " + CONFIG)
        for line, words in (("storage.listen: tcp://127.0.0.1:2100", "needs a server without"), ("relay.enabled: false", "starts a relay"), ("", "needs a certificate")):
            self.assertIn(words, self.sh(f"echo '{line}' >>{CONFIG}; ! {self.SWITCH} sed -i '$d' {CONFIG}"))
        self.assertIn("a systemd unit failed to start", self.sh("echo broken | tee /etc/pillarbox/mx.{pem,key}; ! " + self.SWITCH))
        self.assertEqual((self.sh("cat " + CONFIG), self.owner(25)), (before, "pillarbox"))
        self.assertIn(f"MX 10 {HOST}.", self.sh("pillarbox ctl domain dns example.org"))
        self.deliver("still")


class Backup(Case):
    def setUp(self):
        super().setUp()
        self.install()
        self.set_up("--single-process")
        self.deliver("kept")

    def timer(self):
        return self.unit("UnitFileState", TIMER), self.unit("ActiveState", TIMER)

    def log(self):
        return self.sh("journalctl --sync; journalctl --identifier pillarbox-backup --output cat")

    def test_the_timer_runs_only_once_the_operator_has_enabled_it(self):
        self.sh("dpkg --install build/package/*.deb")
        self.assertEqual(self.timer(), ("disabled", "inactive"))
        self.assertEqual(self.sh(f"systemd-analyze verify pillarbox-backup.service {TIMER}"), "")
        self.sh("systemd-analyze security --threshold 25 pillarbox-backup")
        self.sh("! systemctl start pillarbox-backup")
        self.assertIn(f"Set BACKUP_TO in {BACKUP_ENV}", self.log())
        self.sh(f"echo BACKUP_TO=/var/tmp/lost >>{BACKUP_ENV}; ! systemctl start pillarbox-backup")
        self.sh(block(INSTALL, "BACKUP_TO"))
        self.assertIn("full backup, verified", self.log())
        self.sh(f"mkdir /run/systemd/system/{TIMER}.d; cat >$_/soon.conf; systemctl daemon-reload; systemctl restart {TIMER}",
                input="[Timer]\nOnActiveSec=1\nAccuracySec=1\n")
        eventually(lambda: "increment, verified" in self.log(), "the timer adds an increment")
        self.sh(f"rm -r /run/systemd/system/{TIMER}.d; apt-get remove pillarbox")
        self.assertEqual(self.unit("ActiveState", TIMER), "inactive")
        self.install()
        self.assertEqual(self.timer(), ("enabled", "active"))
        self.sh("apt-get purge pillarbox")
        self.assertEqual(self.sh(f"test ! -e {BACKUP_ENV}; test -d /backup/2*; find /etc/systemd -name 'pillarbox*'"), "")

    def test_the_timer_can_run_every_minute(self):
        self.sh(block(INSTALL, "minutely"))
        self.assertEqual(re.findall(r"OnCalendar=(.*?) ;", self.unit("TimersCalendar", TIMER)), ["*-*-* *:*:00"])
        self.assertEqual((self.unit("AccuracyUSec", TIMER), self.unit("RandomizedDelayUSec", TIMER)), ("1s", "0"))

    def test_a_standby_site_follows_only_once_enabled_and_restarts_after_a_failure(self):
        unit = "pillarbox-standby-site"
        self.sh("dpkg --install build/package/*.deb")
        self.assertEqual((self.unit("UnitFileState", unit), self.unit("ActiveState", unit)), ("disabled", "inactive"))
        self.assertEqual(self.sh(f"systemd-analyze verify {unit}.service"), "")
        self.sh(f"systemd-analyze security --threshold 25 {unit}")
        self.assertIn("Set STANDBY_SITE_FROM", self.sh(f"systemctl start {unit}; journalctl --sync; journalctl --identifier {unit}"))
        self.assertEqual(self.unit("ActiveState", unit), "inactive")
        self.sh(block(INSTALL, "STANDBY_SITE_FROM").replace("s3.example.test", "127.0.0.1:9000"))
        eventually(lambda: self.unit("SubState", unit) == "auto-restart", "it fails without a key, and is to restart")
        self.assertEqual(self.unit("ExecMainStatus", unit), "1")
        self.sh("apt-get purge pillarbox")
        self.assertNotIn(self.unit("ActiveState", unit), ("active", "activating"))
        self.assertEqual(self.sh("find /etc/systemd -name 'pillarbox*'"), "")

    def test_a_storage_node_is_backed_up_with_a_key_that_it_cannot_read(self):
        self.sh(block("deploy/docs/operating/backup.md", "openssl rand"))
        self.sh(f"echo 'backup.key_file: /etc/pillarbox/backup.key' >>{CONFIG}")
        for words in ("pillarbox@storage", "BACKUP_TO"):
            self.sh(block(INSTALL, words))
        group = self.sh("stat -c %g /etc/pillarbox/backup.key").strip()
        self.assertNotIn(group, self.sh(f"grep -E '^(Gid|Groups):' /proc/{self.unit('MainPID', 'pillarbox@storage')}/status").split())
        self.sh("sudo -u pillarbox test ! -r /etc/pillarbox/backup.key")
        self.sh(f"echo 'BACKUP_OPTIONS=--node tcp://127.0.0.1:2100' >>{BACKUP_ENV}; systemctl start pillarbox-backup")
        self.assertIn("increment, verified", self.log())
        self.sh("! pillarbox ctl --config /dev/null backup verify /backup/2*")
        self.sh(f"pillarbox ctl restore --from /backup --account {ALICE}")
        self.assertIn("Subject: kept", self.sh(f"{CURL} 'imaps://{HOST}:993/Restored/INBOX;MAILINDEX=1'"))


class Beginnings(Case):
    def test_another_mail_server_keeps_its_port_and_is_named(self):
        self.sh("apt-get install --no-install-recommends exim4-daemon-light")
        eventually(lambda: "exim" in self.sh("ss -Hltnp"), "exim listens")
        self.assertRegex(self.install(), r"port 25 .* exim4 \(pid")
        self.assertEqual(self.sh("dpkg --audit; dpkg-query -Wf '${db:Status-Status} ' pillarbox exim4-daemon-light"), "installed installed ")
        self.assertEqual((self.unit("MainPID"), self.unit("UnitFileState")), ("0", "disabled"))
        self.assertIn("exim", self.sh("ss -Hltnp"))
        self.sh("systemctl stop exim4; " + block(INSTALL, "enable --now pillarbox\n"))
        self.assertIn("RCPT failed: 451", self.deliver("ours", check=False))

    def test_a_masked_service_makes_no_cluster(self):
        self.sh("systemctl mask pillarbox")
        self.install()
        self.assertEqual(self.sh("ls -A /var/lib/pillarbox; ss -Hltn"), "")

    def install_older(self, level):
        program, why = older.build(level)
        if program is None:
            self.skipTest(why)
        self.box.put(debian.older_package(DEB, program), ".")
        self.sh("apt-get install ./pillarbox_older.deb")

    def test_an_upgrade_under_load_loses_no_mail(self):
        self.upgrade_under_load("", "pillarbox")

    def test_an_upgrade_of_separate_processes_under_load_loses_no_mail(self):
        self.upgrade_under_load("--mx mx.example.org", "pillarbox-mx")

    def await_more_deliveries(self):
        wanted = len(self.acknowledged()) + 20
        eventually(lambda: len(self.acknowledged()) >= wanted, "more messages are acknowledged")

    def acknowledged(self):
        return set(self.sh("touch acknowledged; cat acknowledged").split())

    def upgrade_under_load(self, options, owner):
        self.install_older(older.LEVEL)
        self.set_up(options)
        mine, pid = self.sh("cat " + CONFIG), self.unit("MainPID")
        self.sh("cat >load.sh; systemd-run --unit load --working-directory /root bash load.sh", input=LOAD)
        self.await_more_deliveries()
        check = self.sh(re.search(r"\| the package \| `(.* upgrade-check)` \|", read(os.path.join(ROOT, UPGRADING)))[1])
        self.assertRegex(check, r"(?s)No step is required.*\n  affects example.org\n.*\n  affects api.listen: ")
        self.assertEqual(self.unit("MainPID"), pid)
        self.assertIn("1 upgraded", self.sh(block(UPGRADING, "force-confold")))
        self.assertNotEqual(self.unit("MainPID"), pid)
        self.await_more_deliveries()
        self.sh("pillarbox setup example.org")
        self.await_more_deliveries()
        self.sh("systemctl stop load")
        self.sh(f"pillarbox ctl mail export {ALICE} maildir")
        self.assertEqual(self.acknowledged() - set(self.sh("grep -rho 'load-[0-9-]*' maildir").split()), set())
        self.assertNotRegex(self.sh("cat load.log"), r"(?m)^< 5\d\d")
        self.assertEqual((self.sh("cat " + CONFIG), self.owner(25)), (mine, owner))
        self.assertIn("pillarbox_confined 1", self.sh("curl -sS 127.0.0.1:2080/metrics"))
        self.api_is_restricted()

    def test_an_upgrade_from_level_9_keeps_mail_and_configuration(self):
        self.install_older(9)
        self.sh(f"""openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={HOST} -out {CERTIFICATE} -keyout /etc/pillarbox/old.key
            chown pillarbox /etc/pillarbox/old.key
            printf 'tls.certificate: {CERTIFICATE}\\ntls.key: /etc/pillarbox/old.key\\n' >>{CONFIG}
            systemctl restart pillarbox""")
        eventually(lambda: self.sh("curl -fs -o /dev/null -w '%{http_code}' 127.0.0.1:2080/readyz", check=False) == "200",
                   "the older program serves")
        self.sh(f"pillarbox ctl --config {CONFIG} domain add example.org; pillarbox ctl --config {CONFIG} user add {ALICE}", input=PASSWORD + "\n")
        self.deliver("before")
        mine, pid = self.sh("cat " + CONFIG), self.unit("MainPID")
        self.assertIn("1 upgraded", self.sh(block(UPGRADING, "force-confold")))
        self.assertNotEqual(self.unit("MainPID"), pid)
        self.assertEqual((self.unit("Type"), self.sh("cat " + CONFIG)), ("notify", mine))
        self.deliver("after")
        self.assertEqual(self.subjects(), ["before", "after"])
        self.assertEqual(":4190 " in self.sh("ss -Hltn"), "managesieve" in mine)


if __name__ == "__main__":
    container.isolate()
    unittest.main(verbosity=2)
