/* The index of referrers: the aliases that have an address as a target, and the users who have a grant for it. A user
 * with grants also refers to its own address. storage/FORMAT.md has the keys.
 *
 * The index begins at LEVEL_REFERRERS, and is filled in steps. From the first step on, entries of every level keep it
 * exact. Reads use it only when it is whole.
 *
 * Apply knows nothing of IDNA. So all addresses whose domain is not written in ASCII are indexed as if they were in one
 * domain, and every search reads that one too. */
#pragma once

#include "proto/schema/setting.pb-c.h"
#include "storage/directory/directory.h"

/* A referrer is the key of its row, from behind the table or the setting's kind to its final 0. */
#define DIR_REFERRER_BYTES_MAX (DIR_DOMAIN_BYTES_MAX + DIR_LOCAL_BYTES_MAX + 2)
#define DIR_REFERRERS_OTHER_DOMAINS 0 /* in place of the hash of a domain that is not ASCII */
#define DIR_REFERRERS_STEP_ROWS 2000

/* In the order in which they are indexed. */
enum dir_referrer_kind { DIR_REFERRER_ALIAS = 'a', DIR_REFERRER_GRANTS = 'g' };

/* Each does nothing until the index has begun. A referrer is deleted here before its own rows are. */
MUST_CHECK enum err dir_referrers_put_alias(const struct store *s, const struct dir_name *n,
                                            const struct dir_targets *t);
MUST_CHECK enum err dir_referrers_del_alias(const struct store *s, const struct dir_name *n);
MUST_CHECK enum err dir_referrers_put_grants(const struct store *s, const Pb__Setting *setting);
MUST_CHECK enum err dir_referrers_del_grants(const struct store *s, const Pb__Setting *setting);

/* Writes only the rows in which two lists of targets differ. The index must be whole. */
MUST_CHECK enum err dir_referrers_change_alias(const struct store *s, const struct dir_name *n,
                                               const struct dir_targets *old, const struct dir_targets *made);

enum dir_referrers_state { DIR_REFERRERS_NONE, DIR_REFERRERS_FILLING, DIR_REFERRERS_WHOLE };
/* ERR_CORRUPT. */
MUST_CHECK enum err dir_referrers_state_get(const struct store *s, enum dir_referrers_state *out);
/* Indexes about DIR_REFERRERS_STEP_ROWS more addresses. */
MUST_CHECK enum err dir_referrers_step(const struct store *s);

/* Visits the key of each row that the whole index has, some more than once. */
typedef enum err (*dir_referrers_row)(const struct store *s, const struct key *k, void *ctx);
MUST_CHECK enum err dir_referrers_derive(const struct store *s, dir_referrers_row visit, void *ctx);

/* The beginning of the keys for a domain, and for the addresses in it whose folded local part begins so. */
void dir_referrers_key(struct key *k, const struct store *s, enum dir_referrer_kind kind, uint64_t domain_hash,
                       struct slice local);
