/* The removal of a user. A run that ends early is finished by the next one. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_removal {
    bool erase;                /* keep no account that has had the address */
    struct account_id account; /* not 0: ERR_NOTFOUND if the address is another account's */
    uint64_t before_modseq;    /* as in OpAccountRemove. This and the next need FEATURE_LEAVERS */
    bool keep_forward;         /* as in OpDirAccountRemove */
    bool with_domain;          /* The user's domain is being removed. */

    /* Results. */
    bool kept;
    uint64_t queued; /* recipients of the outgoing mail that stays in the queue */
    uint64_t held;   /* those of them that are held */
    size_t erased;   /* accounts that were removed earlier */
};

/* Fails if verb_user_remove would be refused. A command calls it before its other writes. */
MUST_CHECK enum err verb_user_removal_check(struct verb *v, const char *param, const char *address);

/* Counts `queued` and `held`. */
MUST_CHECK enum err verb_removal_queued(struct verb *v, struct shard_id shard, struct account_id account,
                                        struct verb_removal *io);
/* Warns of that mail, if there is any. */
void verb_removal_queued_warn(struct verb *v, const char *address, const struct verb_removal *r);

/* Warns of the outgoing mail that stays in the queue. ERR_NOTFOUND. */
MUST_CHECK enum err verb_user_remove(struct verb *v, const char *address, struct verb_removal *io);
