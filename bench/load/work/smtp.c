#include "bench/load/work.h"

WORK(smtp) = {
    .name = "smtp",
    .doc = "SMTP delivery to one of the users in turn, commands pipelined",
    .setup = steps_smtp,
    .op = steps_mail_in,
};
