#include "bench/load/work.h"

static const struct step steps[] = {
    {REPLY_TAG "STORE $q $f (\\Flagged)\r\n", REPLY_TAGGED},
    {REPLY_TAG "FETCH $q (FLAGS ENVELOPE)\r\n", REPLY_TAGGED},
    {0},
};

WORK(store_fetch) = {
    .name = "store_fetch",
    .doc = "STORE of one flag, then FETCH of that message: a read that follows a write",
    .setup = steps_imap_select,
    .op = steps,
};
