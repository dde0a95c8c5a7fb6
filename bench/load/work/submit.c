#include "bench/load/work.h"

static const struct step setup[] = {
    {"", REPLY_SMTP},
    {"EHLO load.example.test\r\n", REPLY_SMTP},
    {"AUTH PLAIN $a\r\n", REPLY_SMTP},
    {0},
};

WORK(submit) = {
    .name = "submit",
    .doc = "mail of the connection's user for another domain, after a login",
    .setup = setup,
    .op = steps_mail_out,
    .to_sink = true,
};
