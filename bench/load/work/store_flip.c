#include "bench/load/work.h"

static const struct step setup[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {REPLY_TAG "SELECT $m\r\n", REPLY_TAGGED},
    {REPLY_TAG "STORE 1:* -FLAGS.SILENT (\\Flagged)\r\n", REPLY_TAGGED},
    {0},
};

static const struct step steps[] = {
    {REPLY_TAG "STORE $s $t (\\Flagged)\r\n", REPLY_TAGGED},
    {0},
};

WORK(store_flip) = {
    .name = "store_flip",
    .doc = "STORE that flips one flag of a message at random",
    .setup = setup,
    .op = steps,
};
