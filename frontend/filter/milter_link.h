/* A connection to a milter: what has been agreed on it, and packets in both directions. Calls block the fiber. */
#pragma once

#include "frontend/filter/milter_packet.h"

enum milter_step {
    MILTER_STEP_CONNECT,
    MILTER_STEP_HELO,
    MILTER_STEP_MAIL,
    MILTER_STEP_RCPT,
    MILTER_STEP_DATA,
    MILTER_STEP_FIELD,
    MILTER_STEP_HEADER_END,
    MILTER_STEP_BODY,
    MILTER_STEP_END
};

/* Begins with call and why set, and the rest zeroed. */
struct milter_link {
    const struct filter_call *call;
    struct buf *why; /* gets the reason of a failure */
    uint32_t steps;  /* what the milter has asked for */
    size_t unsent_bytes;
    size_t taken_bytes; /* of the last packet, which still lies in the input */
};

MUST_CHECK enum err milter_link_negotiate(struct milter_link *l);
bool milter_link_wants(const struct milter_link *l, enum milter_step step);
/* Whether values of fields keep the space behind the colon. */
bool milter_link_wants_space(const struct milter_link *l);

/* macros: names and values in turn, each with its NUL. They go before their step, also if that is left out. */
MUST_CHECK enum err milter_link_define(struct milter_link *l, enum milter_step step, struct slice macros);
/* Gives CONTINUE for a step that the milter does not want, or does not answer. */
MUST_CHECK enum err milter_link_request(struct milter_link *l, enum milter_step step, struct slice data,
                                        struct milter_packet *out);
/* The next packet that is not PROGRESS. It is valid until the next call. */
MUST_CHECK enum err milter_link_read(struct milter_link *l, struct milter_packet *out);
void milter_link_quit(struct milter_link *l);
