/* The algorithms of THREAD (RFC 5256, and draft-ietf-morg-inthread for REFS) over a table of SORT_KEY_THREAD. The time
 * is linear in the messages and their references, whatever these say, and nothing recurses. No I/O; on a fiber it
 * yields. */
#pragma once

#include "frontend/imap/sort/sort_table.h"

enum thread_algorithm { THREAD_ORDEREDSUBJECT, THREAD_REFERENCES, THREAD_REFS };

struct thread_request {
    enum thread_algorithm algorithm;
    const struct sort_table *table;
    const struct uidset *messages;
    const struct uidset *numbered; /* the answer names messages by their places in this set; NULL: by their UIDs */
    uint32_t nodes_max;            /* room for messages, and for the absent ones that they refer to */
};

/* The most memory that thread_write takes, with its text. */
size_t thread_bytes(const struct thread_request *r);
/* Appends *thread-list, such as "(2)(3 6 (4 23)(44 7 96))". ERR_FULL: nodes_max is too small. ERR_NOMEM. */
MUST_CHECK enum err thread_write(const struct thread_request *r, struct buf *out);
