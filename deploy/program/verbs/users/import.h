/* `account import` after the file is read: compares its entries with the cluster, then makes the changes. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H
#define DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H

#include "deploy/program/verbs/parallel.h"
#include "deploy/program/verbs/users/quota.h"
#include "deploy/program/import/import.h"
#include "frontend/auth/credentials_digest.h"

enum verb_import_change {
    CHANGE_USER_NEW = 1 << 0,
    CHANGE_PASSWORD = 1 << 1,
    CHANGE_HASH = 1 << 2, /* the user has our Argon2id and the file another hash: it may be the same password */
    CHANGE_QUOTA = 1 << 3,
    CHANGE_DISABLED = 1 << 4,
    CHANGE_ALIAS_NEW = 1 << 5,
    CHANGE_TARGETS = 1 << 6,
    CHANGE_SENDERS = 1 << 7,     /* the file has lists, and what is missing of them is added */
    CHANGE_DIGEST = 1 << 8,      /* the password is the same, and the next run is to know that without a hash */
    CHANGE_SOURCE = 1 << 9,      /* a user who exists becomes remote */
    CHANGE_LOGINS_NEW = 1 << 10, /* the user has no login names yet */
    CHANGE_LOGINS = 1 << 11,
    CHANGE_VACATION = 1 << 12, /* the file has one. Without --update it is only for users who have none */
};
#define CHANGES_OF_USER                                                                                                \
    (CHANGE_PASSWORD | CHANGE_HASH | CHANGE_QUOTA | CHANGE_DISABLED | CHANGE_SOURCE | CHANGE_LOGINS_NEW | CHANGE_LOGINS)

#define IMPORT_HAS_MAIL "has had mail here, and does not get the source"

/* What the cluster has for an entry. */
struct verb_import_found {
    struct shard_id shard;
    struct account_id account; /* 0: the directory has no such user */
    bool is_user;              /* and the account was made too */
    bool is_alias;
    bool is_alias_domain;
    unsigned changes;        /* that would make it what the entry says */
    const char *old_targets; /* with CHANGE_TARGETS */
    bool unreachable;        /* a target is elsewhere, and SMTP cannot name it */
    const char *nobody;      /* a target that no one has */
    uint64_t version;        /* of the credentials that were compared */
    bool has_mail;           /* so it cannot get a source */
    bool has_logins;
    const char *login_owner; /* another user who has one of the entry's login names */
};

struct verb_import_domain {
    const char *stored; /* its spelling in the directory; NULL: it is not ours */
    bool foreign;       /* it lies outside the caller's scope, and counts as not ours */
    bool create;
    size_t n_wanted; /* entries that say something */
    struct verb_quota quota;
};

/* The users of the file's domains that the file does not have. */
struct verb_import_missing {
    size_t n_users;      /* of those domains, missing or not */
    struct buf accounts; /* struct verb_batch_item */
    size_t n_enabled;    /* after the plan: the first so many are to be disabled */
};

struct verb_import {
    bool update, create_domains, pending, disable_missing, dry_run;
    const char *source; /* NULL: none */
    bool digests;       /* the cluster keeps them */
    struct digest_key key;
    struct import_set set;
    struct verb_import_found *found;    /* by the index of the entry */
    struct verb_import_domain *domains; /* and of the domain; both in the set's arena */
    struct verb_progress progress;
    struct verb_import_missing missing;
};

/* Changes nothing. What cannot be done becomes the set's messages, and those entries are bad. */
MUST_CHECK enum err verb_import_plan(struct verb *v, struct verb_import *job);
/* The first part of that: finds the domains, and decides which are made. */
MUST_CHECK enum err verb_import_plan_domains(struct verb *v, struct verb_import *job);
/* The changes that are made for an entry: none for a bad one, and without `update` only what is new. */
unsigned verb_import_changes(const struct verb_import *job, size_t i);
/* Threads for steps that call the node and may hash a password. */
uint32_t verb_import_threads(const struct verb_import *job);
/* What the entry's user gets if it is new. */
struct verb_quota verb_import_new_quota(const struct verb_import *job, const struct import_entry *e);
/* Domains, then users, then aliases and lists. Each write is whole, so another run goes on where this one stopped. */
MUST_CHECK enum err verb_import_apply(struct verb *v, struct verb_import *job);

/* --- import_password.c --- */

/* Finds out whether digests can be made, and with which key. */
MUST_CHECK enum err verb_import_key(struct verb *v, struct verb_import *job);
/* Adds the change that gives the account the entry's password. Any thread. */
MUST_CHECK enum err verb_import_password_compare(struct verb *v, const struct verb_import *job,
                                                 const struct import_entry *e, const Pb__Credentials *has,
                                                 unsigned *io_changes);
/* What is stored for the entry. hash: of its clear password, if that is known already. In the arena. */
MUST_CHECK enum err verb_import_credentials(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                            const char *hash, Pb__Credentials **out);
MUST_CHECK enum err verb_import_password_update(struct verb *v, const struct verb_import *job,
                                                const struct import_entry *e, const Pb__ReadAccountResult *has);

/* --- import_scope.c --- */

/* Makes the entries bad that ask for more than the caller may do. It comes before anything is looked up for them. */
MUST_CHECK enum err verb_import_scope_check(struct verb *v, struct verb_import *job);

/* --- import_logins.c --- */

/* Compares the file's login names with those of all users. */
MUST_CHECK enum err verb_import_logins_compare(struct verb *v, struct verb_import *job);

/* --- import_missing.c --- */

/* Takes note of a user of one of the file's domains. e: its entry, or NULL. */
MUST_CHECK enum err verb_import_missing_note(struct verb_import *job, const Pb__DirectoryItem *user,
                                             const struct import_entry *e);
/* Finds those of the missing users who are enabled. */
MUST_CHECK enum err verb_import_missing_plan(struct verb *v, struct verb_import *job);
MUST_CHECK enum err verb_import_missing_disable(struct verb *v, struct verb_import *job);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H */
