"""deploy/docs/operating/spam.md, followed as it stands, with the stock configuration of Debian's Rspamd."""
# Covers: frontend/filter deploy/integrations/rspamd/**

import machine
from machine import add_lines, sh
from polling import eventually
from postfix_e2e import RSPAMD, wait_rspamd


class Stock(machine.PageCase):
    page = "spam.md"
    packages = ("rspamd", "swaks")

    def test_it_refuses_spam_and_takes_our_verdicts(self):
        for name in ("options.inc", "tlds"):
            add_lines("/etc/rspamd/local.d/" + name, RSPAMD[name])
        self.follow("Set it up")
        self.add_users("alice")
        wait_rspamd()
        self.assertIn("554 5.7.1 Gtube pattern", self.follow("Try it", check=False))
        sh("swaks --server 127.0.0.1 --from friend@example.org --to alice@example.test", check=False)
        eventually(lambda: "R_DKIM_NA(0.00){http header;}" in sh("cat /var/log/rspamd/rspamd.log"), "our verdict in its log")
        self.assertIn("greylist", sh("rspamadm configdump --modules-state | grep 'disabled (explicitly)'"))


if __name__ == "__main__":
    machine.main(Stock)
