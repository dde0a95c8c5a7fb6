/* The interface that each kind of filter implements. filter.c connects to the filter, and decides what its failures
 * mean. */
#pragma once

#include "frontend/filter/filter.h"
#include "frontend/net/dial.h"

struct filter_call {
    const struct filter_mail *mail;
    struct dial *dial;       /* connected */
    const char *server;      /* host:port, or the path of a socket */
    const char *path;        /* of the URL, without a final slash */
    uint64_t until_ms;       /* on the system's monotonic clock */
    const char *client_name; /* confirmed by DNS; "": it has none */
    bool marks_only;         /* as in struct filter_config */
};

/* What is left of the call's time; at least 1. */
uint64_t filter_call_left_ms(const struct filter_call *call);
/* Makes a text of an outcome: cut to its size, with a space for each control character and '?' for what is not ASCII.
 */
void filter_text_set(char out[FILTER_TEXT_BYTES], struct slice text);

/* Both block the fiber. `out` comes as ACCEPT with empty texts. An error has its reason in why, and leaves the message
 * as it was. If the filter has answered, but cannot be obeyed, the action is then DEFER. */
MUST_CHECK enum err milter_scan(const struct filter_call *call, struct filter_outcome *out, struct buf *why);
MUST_CHECK enum err rspamd_scan(const struct filter_call *call, struct filter_outcome *out, struct buf *why);
