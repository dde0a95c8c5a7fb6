#include "bench/micro/verify.h"
#include "bench/micro/micro.h"

static void *open_text(void)
{
    return verify_open((struct verify_mail){.signatures = 1});
}

MICRO(verify_text) = {
    .name = "verify_text",
    .op = "all checks of 50 KiB of text with one signature",
    .iterations = 10,
    .open = open_text,
    .run = verify_run,
    .close = verify_close,
};
