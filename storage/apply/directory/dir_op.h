/* Shared by the operations that add accounts to the directory, or remove them. */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/directory/cluster.h"
#include "storage/directory/counts.h"
#include "storage/directory/ledger.h"

/* Parses a name and sees that its domain is ours: ERR_INVAL, ERR_NOTFOUND. */
MUST_CHECK enum err dir_op_name(struct op_context *ox, const char *name, struct dir_name *out);

/* An empty one, for prepare. */
struct dir_ledger dir_op_ledger(struct op_context *ox);

/* What gives new accounts their ids and shards. */
struct dir_op_assigner {
    uint32_t shard; /* the one that is asked for; 0: one of 1..shards */
    uint32_t shards;
    struct dir_counts counts;
    struct dir_cluster cluster;
};
/* ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err dir_op_assigner_init(struct op_context *ox, uint32_t shard, uint32_t shards,
                                         struct dir_op_assigner *out);
/* Gives the name the next account id. The caller stores the counts. */
MUST_CHECK enum err dir_op_assign(struct op_context *ox, struct dir_op_assigner *by, const struct dir_name *n,
                                  struct dir_account *out);

/* Fills the answer for a name, with the quota that is reserved for it. */
MUST_CHECK enum err dir_op_assigned(struct op_context *ox, const struct dir_name *n, const struct dir_account *a,
                                    Pb__OpDirAccountAddResult *io);

/* ERR_EXISTS: a user who has not moved yet has the name in both domains of a rename. */
MUST_CHECK enum err dir_op_check_namesake(struct op_context *ox, const struct dir_name *n);
/* Nothing has the name yet: ERR_EXISTS. */
MUST_CHECK enum err dir_op_check_free(struct op_context *ox, const struct dir_name *n);
/* Deletes a user's name, forward, settings and reserved quota. The caller stores the counts, which then have one
 * account less, and its ledger. */
MUST_CHECK enum err dir_op_name_del(struct op_context *ox, const struct dir_name *n, const struct dir_account *a,
                                    struct dir_counts *io_counts);
