#include "bench/micro/verify.h"
#include "bench/micro/micro.h"

static void *open_base64(void)
{
    return verify_open((struct verify_mail){.base64 = true, .signatures = 1});
}

MICRO(verify_base64) = {
    .name = "verify_base64",
    .op = "all checks of 50 KiB of base64 with one signature",
    .iterations = 10,
    .open = open_base64,
    .run = verify_run,
    .close = verify_close,
};
