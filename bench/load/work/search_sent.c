#include "bench/load/work.h"

#define SEARCH REPLY_TAG "SEARCH SENTSINCE 20-May-2024\r\n"

/* The first search fills the server's caches. */
static const struct step setup[] = {
    {"", REPLY_LINE},
    {REPLY_TAG "LOGIN $u $p\r\n", REPLY_TAGGED},
    {REPLY_TAG "SELECT $m\r\n", REPLY_TAGGED},
    {SEARCH, REPLY_TAGGED},
    {0},
};

static const struct step steps[] = {
    {SEARCH, REPLY_TAGGED},
    {0},
};

WORK(search_sent) = {
    .name = "search_sent",
    .doc = "SEARCH by the Date field, which finds one message in 251",
    .setup = setup,
    .op = steps,
};
