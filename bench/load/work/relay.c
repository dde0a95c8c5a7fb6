#include "bench/load/work.h"

WORK(relay) = {
    .name = "relay",
    .doc = "mail of the connection's user for another domain, without a login",
    .setup = steps_smtp,
    .op = steps_mail_out,
    .to_sink = true,
};
