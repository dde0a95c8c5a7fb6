#include "bench/micro/verify.h"
#include "bench/micro/micro.h"

static void *open_arc(void)
{
    return verify_open((struct verify_mail){.signatures = 1, .arc = true});
}

MICRO(verify_arc) = {
    .name = "verify_arc",
    .op = "all checks of 50 KiB of text with one signature and an ARC set",
    .iterations = 10,
    .open = open_arc,
    .run = verify_run,
    .close = verify_close,
};
