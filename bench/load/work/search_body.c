#include "bench/load/work.h"

static const struct step steps[] = {
    {REPLY_TAG "SEARCH BODY \"missing$s word$k\"\r\n", REPLY_TAGGED},
    {0},
};

WORK(search_body) = {
    .name = "search_body",
    .doc = "SEARCH for changing words that no message contains",
    .setup = steps_imap_select,
    .op = steps,
};
