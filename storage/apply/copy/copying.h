/* Copies of messages in another mailbox, or the same: what OpCopy, OpMove and OpCrossCopyEnd share. Keywords go by
 * name. */
#pragma once

#include "storage/apply/account/rows.h"

struct op_copying {
    /* Set by the caller: the messages leave the source, whose references to emails become the copies'. */
    bool moving;
    struct op_mailbox *from; /* NULL: it is in another account */
    struct op_mailbox *to;
    uint32_t rights; /* on `to`: the copies have only the flags that these may set */
    struct op_rows rows;
    struct op_keywords keywords; /* to be known in `to` */
    uint16_t map[KEYWORDS_MAX];  /* number in `from` -> in `to` */
};

/* c: zero but for `moving`. ERR_NOTFOUND (destination), ERR_STALE (source), ERR_QUOTA (not of a move), ERR_LIMIT,
 * ERR_INVAL. */
MUST_CHECK enum err op_copying_plan(struct op_context *ox, struct op_account *a, uint64_t mailbox,
                                    ProtobufCBinaryData uids, const char *to, struct op_copying *c);
/* The same for rows from another account, which the caller has put into c with `to` and `rights`. table: their
 * keywords. It does not check the quota. ERR_LIMIT, ERR_INVAL. */
MUST_CHECK enum err op_copying_plan_rows(struct op_context *ox, const struct keyword_table *table,
                                         struct op_copying *c);
/* Maps the rows' keywords to numbers in `to`. `given` is the source's table, or NULL if it is to be read from `from`.
 * ERR_LIMIT, ERR_INVAL. */
MUST_CHECK enum err op_copying_plan_keywords(struct op_context *ox, const struct keyword_table *given,
                                             struct op_copying *c);
/* Stores the rows through `w`, under the UIDs from reserved_uid on, or under new UIDs if that is 0. The caller
 * has committed the keywords. */
MUST_CHECK enum err op_copying_store(struct op_context *ox, const struct op_copying *c, struct mailbox_work *w,
                                     uint32_t reserved_uid);
/* Adds the rows to the destination. out_first: the first UID given; they are consecutive. */
MUST_CHECK enum err op_copying_commit(struct op_context *ox, struct op_copying *c, uint32_t *out_first);
/* Sets the result's fields about the destination. The copies have its UIDs from `first` on; 0 means that it got none.
 */
MUST_CHECK enum err op_copying_describe(struct op_context *ox, const struct op_mailbox *to, uint32_t rights,
                                        uint32_t first, Pb__OpCopyResult *io);
/* Builds the whole result in the arena. `first` is as for op_copying_describe. */
MUST_CHECK enum err op_copying_answer(struct op_context *ox, const struct op_copying *c, uint32_t first,
                                      Pb__OpCopyResult *out);
/* Appends that, packed. */
MUST_CHECK enum err op_copying_result(struct op_context *ox, const struct op_copying *c, uint32_t first,
                                      struct buf *result);
