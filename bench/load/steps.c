#include "bench/load/work.h"

const struct step steps_lmtp[] = {
    {"", REPLY_SMTP},
    {"LHLO load.example.test\r\n", REPLY_SMTP},
    {0},
};

const struct step steps_smtp[] = {
    {"", REPLY_SMTP},
    {"EHLO load.example.test\r\n", REPLY_SMTP},
    {0},
};

const struct step steps_mail_in[] = {
    {"MAIL FROM:<sender@sender.example>\r\nRCPT TO:<$r>\r\nDATA\r\n", REPLY_SMTP, 3},
    {"", REPLY_SMTP, .message = MESSAGE_DOT},
    {0},
};

const struct step steps_mail_out[] = {
    {"MAIL FROM:<$u>\r\nRCPT TO:<friend$k@far.test>\r\nDATA\r\n", REPLY_SMTP, 3},
    {"", REPLY_SMTP, .message = MESSAGE_DOT},
    {0},
};

const struct step steps_imap_login[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {0},
};

const struct step steps_imap_select[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {REPLY_TAG "SELECT $m\r\n", REPLY_TAGGED},
    {0},
};

const struct step steps_imap_idle[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {REPLY_TAG "SELECT $m\r\n", REPLY_TAGGED},
    {REPLY_TAG "IDLE\r\n", REPLY_PLUS},
    {0},
};

const struct step steps_imap_noop[] = {
    {REPLY_TAG "NOOP\r\n", REPLY_TAGGED},
    {0},
};

/* The INBOX, whatever --mailbox says. */
const struct step steps_imap_inbox[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {REPLY_TAG "SELECT INBOX\r\n", REPLY_TAGGED},
    {0},
};
