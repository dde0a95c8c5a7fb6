/* Tells which of an account's expunged messages are only copies. A mail program without MOVE files a message by COPY
 * and EXPUNGE, which leaves a kept row although the message was not lost.
 *
 * The copies that COPY or a script makes share an email, whose references are counted. If an email has more references
 * than kept rows, a folder still has the message, and all its kept rows are copies. Otherwise the last deletion that
 * the request selects restores the message, and the other rows are copies. Nothing is stored, so a row stops being a
 * copy as soon as the message is gone elsewhere. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* The first question about a shared email reads all kept rows of the account, without their headers. Each row that
 * shares its email then takes 40 bytes. */
struct kept_copies {
    struct shard_id shard;
    Pb__ReadKept selection; /* Only the rows that it selects can restore a message. */
    bool is_read;
    struct buf source; /* The cache key of `rows`, made from the filters and the account's state. */
    struct buf rows;
};

/* A row of ReadKeptResult. */
struct kept_reference {
    uint64_t email;
    uint32_t references;
    uint32_t mailbox;
    uint64_t ms;
    uint64_t flags;
};

/* It copies the account and the filters of `selection`, whose name must outlive `c`. */
void kept_copies_init(struct kept_copies *c, struct shard_id shard, const Pb__ReadKept *selection);
void kept_copies_fini(struct kept_copies *c);
/* Moves the rows into a small cache of this process. The request for the next page reuses them if the account has not
 * changed. */
void kept_copies_pass_on(struct kept_copies *c);

/* Takes row i from a page that was read with `with_references`. ERR_CORRUPT. */
MUST_CHECK enum err kept_reference_get(const Pb__ReadKeptResult *page, size_t i, struct kept_reference *out);
/* Sets *out to whether the row is a copy. It may call storage, and does not use the verb's arena. */
MUST_CHECK enum err kept_copies_has(struct verb *v, struct kept_copies *c, struct kept_reference row, bool *out);
