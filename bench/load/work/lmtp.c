#include "bench/load/work.h"

WORK(lmtp) = {
    .name = "lmtp",
    .doc = "LMTP delivery to one of the users in turn, commands pipelined",
    .setup = steps_lmtp,
    .op = steps_mail_in,
};
