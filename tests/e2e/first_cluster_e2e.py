"""deploy/docs/operating/first-cluster.md, followed as it stands. Its five machines share a loopback, with a DNS and an ACME authority."""
# Covers: deploy/scripts

import glob
import json
import os
import re
import shutil

import machine
import pillarbox
from acme_lab import Pebble
from dns_lab import DnsLab
from machine import CONFIG, sh
from polling import eventually

NODES = ("node-1", "node-2", "node-3")
FRONTEND, MX = "frontend-1", "mx-1"
# apt-get lays out what the package has. A unit runs as the package's user, and keeps the name and the folders of its machine.
STAND_INS = f"""
cd /run/home
apt-get() {{
    systemd-sysusers {pillarbox.ROOT}/deploy/package/sysusers.conf
    chown pillarbox: /var/lib/pillarbox
    cp {pillarbox.ROOT}/deploy/package/pillarbox.yaml /etc/pillarbox
    cp {pillarbox.ROOT}/deploy/scripts/make_certs.sh /usr/share/pillarbox
}}
systemctl() {{
    [ "$1" = enable ] || return 0
    local unit=${{@: -1}}
    unshare --mount --uts setsid --fork setpriv --reuid pillarbox --regid pillarbox --init-groups --inh-caps +net_bind_service --ambient-caps +net_bind_service \\
        pillarbox "${{unit#*@}}" --config {CONFIG} </dev/null &>>"/run/$(hostname).log"
}}
"""


def findings():
    return [found["id"] for found in json.loads(sh("pillarbox ctl health --json 2>/dev/null", check=False))["findings"] if found["severity"] != "note"]


class FirstCluster(machine.PageCase):
    page = "first-cluster.md"
    packages = ("pebble", "knot", "unbound")

    @classmethod
    def setUpClass(cls):
        machine.boot()
        shutil.copy(pillarbox.binary(), "/run/stand-ins/pillarbox")
        cls.add_addresses("10.0.0.1", "10.0.0.2", "10.0.0.3", "192.0.2.25", "192.0.2.26")
        machine.add_lines("/etc/hosts", "192.0.2.25 mail.example.org\n192.0.2.26 mx.example.org\n")
        cls.dns = DnsLab("mail.example.org A 192.0.2.25\nmx.example.org A 192.0.2.26")
        cls.pebble = Pebble(cls.dns.settings()["dns.servers"], 80)
        cls.addClassCleanup(cls.dns.close)
        cls.addClassCleanup(cls.pebble.close)
        del os.environ["PILLARBOX_RELAY_ENABLED"], os.environ["STATE_DIRECTORY"], os.environ["XDG_STATE_HOME"]  # no mail can leave here
        os.environ.update(PILLARBOX_DNS_SERVERS=cls.dns.settings()["dns.servers"], CURL_CA_BUNDLE=cls.pebble.root)
        os.mkdir("/run/home")

    def tearDown(self):
        logs = sh("cat /dev/null " + " ".join(glob.glob("/run/*.log")))
        print(logs[-20000:], sh("pillarbox ctl health", check=False))
        self.assertNotRegex(logs, pillarbox.DEFECT)

    def log_in(self, name):
        sh(f"""hostname {name}
            for folder in /etc/pillarbox /var/lib/pillarbox; do mkdir -p /run/{name}$folder && mount --bind /run/{name}$folder $folder; done""")

    def follow(self, heading, check=True, edit=str):
        """The node's number and address, and the authority, are changed as the page asks. The backup stays in memory."""
        return super().follow(heading, check, lambda block: STAND_INS + edit(block).replace(" /backup", " /run/backup"))

    def as_node(self, number, block):
        sh(f"sed -i 's/node-1/node-{number}/; /# this node/s/10.0.0.1/10.0.0.{number}/' {CONFIG}")
        return block.replace("node-1", f"node-{number}")

    def with_pebble(self, block):
        if "systemctl" in block:
            settings = self.pebble.settings(80)
            ca = shutil.copy(settings["acme.ca_file"], "/etc/pillarbox/pebble.pem")
            os.chmod(ca, 0o644)
            machine.add_lines(CONFIG, f"acme.directory: {settings['acme.directory']}\nacme.ca_file: {ca}\nacme.private_addresses: true\n")
        return block

    def as_frontend(self, block):
        machine.add_lines(CONFIG, "acme.listen: 192.0.2.25:80\n")
        return self.with_pebble(block)

    def as_mx(self, block):
        machine.add_lines(CONFIG, "acme.listen: 192.0.2.26:80\nadmin.listen: 127.0.0.1:2082\n")  # the machines share their ports
        return self.with_pebble(block)

    def log_in_at_frontend(self, name):
        """The page has the whole configuration of a frontend, so the package's file is emptied first."""
        self.log_in(name)
        os.truncate(CONFIG, 0)

    def test_five_empty_machines_become_a_healthy_cluster_with_a_customer(self):
        for name in (*NODES, FRONTEND, MX):
            self.log_in(name)
            self.follow("1. Install")
        for number, name in enumerate(NODES, 1):
            self.log_in(name)
            self.follow("2. Start the storage nodes", edit=lambda block: self.as_node(number, block))
        self.log_in_at_frontend(MX)
        self.follow("On the MX frontend", edit=self.as_mx)
        eventually(lambda: sh("curl -fs 127.0.0.1:2082/readyz", check=False), "the MX frontend")
        self.log_in_at_frontend(FRONTEND)
        self.follow("On the frontend", edit=self.as_frontend)
        self.log_in(NODES[1])

        def ready():
            said = self.follow("4. Check the cluster", check=False)
            return said.count("member") == 3 and len(re.findall(r"example.org\s+valid", said)) == 2 and said
        print(eventually(ready, "three members and two certificates"))
        eventually(lambda: "handshake" not in sh("curl -sS imaps://mail.example.org", check=False), "the frontend to load it")
        eventually(lambda: "250 " in sh("curl -sS --ssl-reqd -X NOOP smtp://mx.example.org", check=False), "the MX frontend to load its own")
        records = self.follow("5. Add a customer")
        self.assertRegex(records, r"(?s)v=DMARC1.*rua=mailto:postmaster@acme.example.*v=TLSRPTv1")
        sh(r"printf 'Subject: Hello\r\n\r\n' | curl -sS -T - smtp://mx.example.org/localhost --mail-rcpt postmaster")
        self.dns.publish("\n".join(line for line in records.splitlines() if " IN " in line))
        self.assertIn("It works.", self.follow("6. Receive the first mail"))
        os.mkdir("/run/backup")
        eventually(lambda: findings() == ["backup_missing"], "all replicas")

        def once_noticed(block):
            if "ctl health" in block:
                eventually(lambda: not findings(), "the nodes to learn of the backup")
            return block
        self.assertRegex(self.follow("7. Back up, and check", edit=once_noticed), r"status\s+ok")
        sh("pillarbox ctl backup verify /run/backup/2*")
        sh("curl -fsS http://10.0.0.2:2081/metrics http://10.0.0.2:2081/readyz")
        self.assertIn("http://127.0.0.1:2088/", self.follow("8. Open the console"))
        machine.wait_port(2088)
        sh("curl -fsS http://127.0.0.1:2088/")


if __name__ == "__main__":
    machine.main(FirstCluster)
