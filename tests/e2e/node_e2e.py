#!/usr/bin/env python3
"""imapflow and nodemailer against the real program: node_clients.mjs does the talking. The packages are those that
tests/run.sh installed into the build folder (PB_NPM); without node or them it is a skip."""
# Covers: frontend/imap/** frontend/imap_syntax frontend/smtp/**

import json
import os
import shutil
import subprocess
import sys

import case
import pillarbox

HERE = os.path.dirname(os.path.abspath(__file__))
MODULES = os.path.join(os.environ.get("PB_NPM", ""), "node_modules")


class Node(case.ServerCase):
    settings = {"auth.insecure": "false"}

    def test_nodemailer_sends_and_imapflow_reads_it_while_idling(self):
        self.run_clients("bob", rev2=True)

    def test_the_same_in_imap4rev1(self):
        self.run_clients("carol", rev2=False)

    def run_clients(self, reader, rev2):
        users = {role: {"address": self.address(u), "password": self.password(u)} for role, u in (("alice", "alice"), ("bob", reader))}
        setup = {"ca": self.server.ca, "ports": self.server.ports, "modules": MODULES, "users": users, "rev2": rev2}
        r = subprocess.run(["node", os.path.join(HERE, "node_clients.mjs")], input=json.dumps(setup), stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, timeout=270)
        self.assertEqual(r.returncode, 0, r.stdout)
        self.assertIn("all done", r.stdout)


if __name__ == "__main__":
    if shutil.which("node") is None or not os.path.isdir(os.path.join(MODULES, "imapflow")):
        print("skipped: node, imapflow or nodemailer is not installed (tests/run.sh rest installs them)")
        sys.exit(pillarbox.SKIP)
    case.main()
