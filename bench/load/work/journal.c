#include "bench/load/work.h"

WORK(journal) = {
    .name = "journal",
    .doc = "LMTP delivery to one of the users in turn, in a domain whose journal goes to the sink",
    .setup = steps_lmtp,
    .op = steps_mail_in,
    .to_sink = true,
};
