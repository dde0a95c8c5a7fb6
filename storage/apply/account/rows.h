/* The messages that an operation meets: at most OP_UIDS_MAX rows of a mailbox with their flags, and the results that
 * name them. */
#pragma once

#include "storage/apply/context/op.h"

struct op_row {
    uint32_t uid;
    struct message_row row;
    struct flagset flags;
};

struct op_rows {
    struct op_row *list; /* in UID order, arena memory */
    size_t n;
};

/* Those of `uids` that exist. ERR_LIMIT when they are more than OP_UIDS_MAX. */
MUST_CHECK enum err op_rows_collect(struct op_context *ox, const struct op_mailbox *m, const struct uidset *uids,
                                    struct op_rows *out);
/* Keeps the rows that have all of these flags. */
void op_rows_keep(struct op_rows *rows, uint64_t flags);
uint64_t op_rows_bytes(const struct op_rows *rows);
MUST_CHECK enum err op_rows_uids(struct op_context *ox, const struct op_rows *rows, struct uidset **out);

/* What becomes of the emails of messages that leave a mailbox. */
enum op_disposal {
    OP_DISPOSAL_DROP,
    OP_DISPOSAL_MOVE,         /* moved: another message refers to them */
    OP_DISPOSAL_KEEP,         /* they can be brought back: lazy_expunge.h */
    OP_DISPOSAL_KEEP_REMOVED, /* They are kept, but only administrators can bring them back. */
};

/* Removes the rows and records the expunge. */
MUST_CHECK enum err op_rows_expunge(struct op_context *ox, struct op_mailbox *m, const struct op_rows *rows,
                                    enum op_disposal disposal);
