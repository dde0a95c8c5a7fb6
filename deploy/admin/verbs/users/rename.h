/* Renames of a user or a domain. They take many steps, after each of which mail for the old and the new name arrives.
 * A rename that was cut short is finished by running it again. */
#pragma once

#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "storage/directory/directory.h"

/* Holds its names itself, since walks over the directory reset the arena. */
struct verb_rename {
    char from[DIR_ADDRESS_BYTES_MAX + 1]; /* as stored: "user@domain", or "@domain" */
    char to[DIR_ADDRESS_BYTES_MAX + 1];
    bool keep_old;                /* the old addresses stay, as aliases */
    bool merges;                  /* The new domain has users of its own. */
    bool vacates, replaces_alias; /* as in OpDirAccountRename */
    Pb__DomainRename *of_domain;  /* the directory's record of the rename that this is a part of; may be NULL */
};

/* Folds the names as the directory does. ERR_INVAL. */
MUST_CHECK enum err verb_rename_init(struct verb *v, const char *from, const char *to, struct verb_rename *io);
/* What an address or "@domain" is called after the rename, in the arena; itself if that does not change. */
MUST_CHECK enum err verb_rename_address(struct verb *v, const struct verb_rename *r, const char *address,
                                        const char **out);
/* Whether an alias with these targets leads to that address alone. */
bool verb_rename_leads_to(struct verb *v, const struct verb_targets *alias, const char *address);

/* Before a rename. A source is asked for an account by its address, and may have another customer under the new one.
 * So these report a user who is remote, or frozen on the way back, with ERR_LOCKED. The second resets the arena. */
MUST_CHECK enum err verb_rename_check_user(struct verb *v, const char *name, struct shard_id shard,
                                           struct account_id account);
MUST_CHECK enum err verb_rename_check_domain(struct verb *v, const char *domain);

/* Renames a user in the directory, and leaves an alias. ERR_EXISTS: the name is taken. ERR_NOTFOUND. ERR_QUOTA: a
 * tenant's limit, for verb_tenant_refusal. ERR_PERM: the request may not give the user to another owner. ERR_STALE: the
 * directory has no `of_domain` any more. */
MUST_CHECK enum err verb_rename_in_directory(struct verb *v, const struct verb_rename *r, struct shard_id shard,
                                             struct account_id account);
/* Tells the account, if it does not know the name yet. Its sessions end. In another domain it loses the rights of
 * anyone; *out is for verb_unshared_warn, and is empty after a failure. of_domain may be NULL. */
MUST_CHECK enum err verb_rename_in_shard(struct verb *v, const char *name, Pb__DomainRename *of_domain,
                                         struct shard_id shard, struct account_id account, struct verb_unshared *out);
/* Before that, in the rename of a whole domain: an account of the old one comes into the new one with those rights.
 * Needs FEATURE_SHARES. */
MUST_CHECK enum err verb_rename_with_domain(struct verb *v, const struct verb_rename *r, struct shard_id shard,
                                            struct account_id account);
/* Returns true if the server renames a pending domain aside (tenants/yield.h). Other customers' references then stay,
 * since they mean the domain's real owner. */
bool verb_renames_aside(const struct verb *v);
/* The grants of users and the senders of routes follow. A grant does not follow out of its holder's tenant. */
MUST_CHECK enum err verb_rename_senders(struct verb *v, const struct verb_rename *r);
/* The targets of aliases follow, and those two. Resets the arena. */
MUST_CHECK enum err verb_rename_references(struct verb *v, const struct verb_rename *r);
/* Reports the error of a rename that has begun, and how to go on. */
enum err verb_rename_interrupted(struct verb *v, enum err e, const char *subject);
