/* The folder that serves a special use, for operations that must have one. It is made if the account has none. */
#pragma once

#include "storage/apply/context/op.h"

struct special_folder {
    uint32_t use;
    struct op_mailbox *mailbox; /* it may lack the use yet. NULL: it is to be made */
    const char *name;           /* of one that is to be made */
};

/* Changes nothing. name: the folder that the caller expects, which is taken if it has the use, and is the first choice
 * for one that is made; it may be empty. ERR_NOTFOUND: the entry's level is too low, the use has no usual name, or the
 * account has no room for the folder. */
MUST_CHECK enum err special_folder_find(struct op_context *ox, struct op_account *a, uint32_t use, const char *name,
                                        struct special_folder *out);
/* Afterwards the folder exists and has the use. One that is made is subscribed. For commit. */
MUST_CHECK enum err special_folder_open(struct op_context *ox, struct op_account *a, struct special_folder *io);
