/* `account import` after the file is read: compares its entries with the cluster, then makes the changes. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H
#define DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H

#include "deploy/program/verbs/parallel.h"
#include "deploy/program/verbs/users/quota.h"
#include "deploy/program/import/import.h"

enum verb_import_change {
    CHANGE_USER_NEW = 1 << 0,
    CHANGE_PASSWORD = 1 << 1,
    CHANGE_HASH = 1 << 2, /* the user has our Argon2id and the file another hash: it may be the same password */
    CHANGE_QUOTA = 1 << 3,
    CHANGE_DISABLED = 1 << 4,
    CHANGE_ALIAS_NEW = 1 << 5,
    CHANGE_TARGETS = 1 << 6,
    CHANGE_SENDERS = 1 << 7, /* the file has lists, and what is missing of them is added */
};
#define CHANGES_OF_USER (CHANGE_PASSWORD | CHANGE_HASH | CHANGE_QUOTA | CHANGE_DISABLED)

/* What the cluster has for an entry. */
struct verb_import_found {
    struct shard_id shard;
    struct account_id account; /* 0: the directory has no such user */
    bool is_user;              /* and the account was made too */
    bool is_alias;
    unsigned changes;        /* that would make it what the entry says */
    const char *old_targets; /* with CHANGE_TARGETS */
    bool unreachable;        /* a target is elsewhere, and SMTP cannot name it */
    const char *nobody;      /* a target that no one has */
};

struct verb_import_domain {
    const char *stored; /* its spelling in the directory; NULL: it is not ours */
    bool create;
    size_t n_wanted; /* entries that say something */
    struct verb_quota quota;
};

struct verb_import {
    bool update, create_domains;
    struct import_set set;
    struct verb_import_found *found;    /* by the index of the entry */
    struct verb_import_domain *domains; /* and of the domain; both in the set's arena */
    struct verb_progress progress;
};

/* Changes nothing. What cannot be done becomes the set's messages, and those entries are bad. */
MUST_CHECK enum err verb_import_plan(struct verb *v, struct verb_import *job);
/* The first part of that: finds the domains, and decides which are made. */
MUST_CHECK enum err verb_import_plan_domains(struct verb *v, struct verb_import *job);
/* The changes that are made for an entry: none for a bad one, and without `update` only what is new. */
unsigned verb_import_changes(const struct verb_import *job, size_t i);
/* Threads for steps that call the node and may hash a password. */
uint32_t verb_import_threads(const struct verb_import *job);
/* Domains, then users, then aliases and lists. Each write is whole, so another run goes on where this one stopped. */
MUST_CHECK enum err verb_import_apply(struct verb *v, struct verb_import *job);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_IMPORT_H */
