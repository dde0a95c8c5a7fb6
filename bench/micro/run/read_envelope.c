#include "bench/micro/micro.h"
#include "bench/micro/read.h"
#include "proto/mail/flags.h"

static void *read_open_envelope(void)
{
    return read_open(FETCH_COL_ENVELOPE | FETCH_COL_WHOLE);
}

MICRO(read_envelope) = {
    .name = "read_envelope",
    .op = "storage's first page (128 KiB) of FETCH 1:* (UID ENVELOPE)",
    .iterations = 5,
    .open = read_open_envelope,
    .run = read_fetch,
    .close = read_close,
};
