#!/usr/bin/env python3
"""Mail comes in by SMTP and goes out by IMAP, byte for byte. run.py sets PB_BIN to the program under qemu."""

import case
import mail


class FirstMail(case.ServerCase):
    users = ("alice",)

    def test_a_small_and_a_staged_mail_are_read_and_found_after_a_crash(self):
        sent = [mail.made(1) + "Grüße aus Köln\r\n".encode(), mail.dense(2, 400_000)]
        smtp = self.smtp()
        smtp.starttls(context=self.tls())
        for octets in sent:
            self.assertEqual(smtp.sendmail("sender@example.test", [self.address("alice")], octets), {})
        self.server.kill9()
        self.server.start()
        imap = self.imap("alice", "INBOX")
        self.assertEqual([mail.without_trace(self.body_of(imap, uid)) for uid in self.uids(imap)], sent)
        self.assertEqual(self.uids(imap, "BODY", '"aus K"'), [1])


if __name__ == "__main__":
    case.main()
