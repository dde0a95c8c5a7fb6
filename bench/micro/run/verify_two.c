#include "bench/micro/verify.h"
#include "bench/micro/micro.h"

static void *open_two(void)
{
    return verify_open((struct verify_mail){.signatures = 2});
}

MICRO(verify_two) = {
    .name = "verify_two",
    .op = "all checks of 50 KiB of text with two signatures",
    .iterations = 10,
    .open = open_two,
    .run = verify_run,
    .close = verify_close,
};
