/* `account import` after the file is read: compares its entries with the cluster, then makes the changes. */
#pragma once

#include <pthread.h>

#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/account_files/import.h"
#include "frontend/auth/credentials_digest.h"
#include "deploy/admin/verbs/aliases/targets.h"

enum verb_import_change {
    CHANGE_USER_NEW = 1 << 0,
    CHANGE_PASSWORD = 1 << 1,
    CHANGE_HASH = 1 << 2,         /* the user has our Argon2id and the file another hash: it may be the same password */
    CHANGE_PROPERTY = 1 << 3,     /* some `differ` */
    CHANGE_PROPERTY_NEW = 1 << 4, /* some are `lacking`, besides those that are merged */
    CHANGE_ALIAS_NEW = 1 << 5,
    CHANGE_TARGETS = 1 << 6,
    CHANGE_DIGEST = 1 << 7,         /* the password is the same, and the next run is to know that without a hash */
    CHANGE_SOURCE = 1 << 8,         /* a user who exists becomes remote */
    CHANGE_ID_NEW = 1 << 9,         /* the user has no id, and adopts the file's */
    CHANGE_ID = 1 << 10,            /* the user forgets its id or that it was missing, or a reserved name gets an id */
    CHANGE_ORIGIN = 1 << 11,        /* the alias is as the file says, and counts as imported from then on */
    CHANGE_HOLDER = 1 << 12,        /* the user may be another person, and is not displaced: nothing is changed */
    CHANGE_NETWORKS_NEW = 1 << 13,  /* The user gets a restriction to the entry's networks. */
    CHANGE_NETWORKS = 1 << 14,      /* The user is restricted to other networks than the entry's. */
    CHANGE_RULES_NEW = 1 << 15,     /* The entry has `rules_lacking`. */
    CHANGE_RULES = 1 << 16,         /* The entry has `rules_differ`. */
    CHANGE_NAME_RESERVED = 1 << 17, /* A rule needs the new user's name before the account is created. */
};
#define CHANGES_OF_NETWORKS (CHANGE_NETWORKS_NEW | CHANGE_NETWORKS)
#define CHANGES_OF_RULES (CHANGE_RULES_NEW | CHANGE_RULES)
#define CHANGES_OF_USER                                                                                                \
    (CHANGE_PASSWORD | CHANGE_HASH | CHANGE_SOURCE | CHANGE_PROPERTY | CHANGE_PROPERTY_NEW | CHANGES_OF_NETWORKS |     \
     CHANGES_OF_RULES)

#define IMPORT_HAS_MAIL "has already had mail here, so it is not linked to the source (the old server)"

/* Who has had an entry's address or first login name before its user. */
enum verb_import_former {
    FORMER_NONE,
    FORMER_REMOVED, /* a removed user, whom the entry is taken for */
    FORMER_OTHER
};

/* What the cluster has for an entry, once the holders that leave are renamed. */
struct verb_import_found {
    struct shard_id shard;
    struct account_id account; /* 0: the directory has no such user */
    bool is_user;              /* and the account was made too */
    bool is_alias;
    bool is_alias_domain;
    unsigned changes;                /* that would make it what the entry says */
    unsigned stored;                 /* sets of properties: the entry's settings that the user has too, */
    unsigned lacking;                /* its other ones, and those that are merged, */
    unsigned differ;                 /* and what only `update` replaces */
    struct verb_targets old_targets; /* with CHANGE_TARGETS */
    bool only_shrinks;               /* the stored alias has all targets of the entry */
    bool unreachable;                /* a target is elsewhere, and SMTP cannot name it */
    const char *nobody;              /* a target that no one has */
    uint64_t version;                /* of the credentials that were compared */
    bool has_source;
    bool lacks_source; /* the run has one that the user has not had */
    bool has_mail;     /* so it cannot get that */
    enum verb_import_former former;
    bool login_was_anothers;
    bool has_networks;                /* The entry has networks, and the caller's rule for the user has some too. */
    bool named_by_rule;               /* A rule in the file names this user, as a journal names its target. */
    uint32_t rules_lacking;           /* The entry's rules that are not stored, with a bit for each enum state_kind. */
    uint32_t rules_differ;            /* The entry's rules that are stored with other values. */
    bool has_left;                    /* A staff list names a leaver. */
    bool is_other_person;             /* A staff list would let somebody else into the mailbox. */
    bool unrecognised;                /* the user was missing, and the entry's password is not known to be its own */
    const char *login_owner;          /* another user who has one of the entry's login names */
    struct verb_import_holder *comes; /* the user who is renamed to this address */
    const char *replaced;             /* the targets of the alias that gives way to the user */
    bool alias_stays;                 /* although the entry is a user */
    bool left_by_rename;              /* that alias is what `domain rename` leaves */
    bool cut;                         /* the entry's last value is the beginning of the stored one */
    bool renaming;                    /* an earlier run has renamed its user only in the directory */
    bool refused;                     /* a write for it has met a conflict */
    bool invited;                     /* the user gets an invitation */
    const char *url;                  /* of that, if it is made and not mailed */
};

struct verb_import_domain {
    const char *stored; /* its spelling in the directory; NULL: it is not ours */
    bool foreign;       /* it lies outside the caller's scope, and counts as not ours */
    bool create;
    bool walked;       /* its users were read for `has_remote` */
    bool has_remote;   /* some of them wait for their switch */
    size_t n_optional; /* Number of a staff list's entries that are only aliases or inactive people. */
    size_t n_wanted;   /* entries that say something */
    struct verb_quota quota;
    const struct import_entry *rules; /* The entry "@domain" if it has rules, and else NULL. */
};

/* A user of the file's domains whom the file does not have at that address. */
struct verb_import_holder {
    struct hmap_node by_address, by_id;
    const char *address; /* as an entry would have it */
    const char *name;    /* as it is stored */
    const char *id;      /* "": none */
    const struct import_domain *domain;
    struct shard_id shard;
    struct account_id account;
    struct import_entry *successor; /* gives the address to another person, or makes it an alias; may be NULL */
    struct import_entry *moves_to;  /* has the id at another address; may be NULL */
    size_t n_claims;                /* entries that have the id, and other holders who do */
    bool becomes_alias;
    bool was_missing;             /* in an earlier run */
    bool exists, enabled, remote; /* its account */
    bool renaming;                /* an earlier run has renamed it only in the directory */
    bool leaves;                  /* it is renamed: to `moves_to`, or else it is displaced */
    bool refused;                 /* the caller may not change it */
};

struct verb_import_holders {
    struct buf list; /* pointers */
    size_t n;
    struct hmap by_address, by_id;
};

/* What a cut file would cause too, and how many there are to compare it with. */
struct verb_import_counts {
    size_t users, users_missing, users_to_alias, ids_changed;
    size_t aliases_imported, aliases_missing;
    size_t users_disabled, users_renamed, users_displaced, aliases_removed;
};

struct verb_import {
    bool update, create_domains, pending, disable_missing, prune, invite, dry_run;
    bool prunes_aliases; /* Imported aliases that the file lacks are removed. `prune` implies this. */
    bool follows;        /* the file is the whole state of a panel's domains */
    bool trusts_ids;     /* The ids are followed even if they may be row numbers. */
    bool has_ids;        /* the cluster keeps ids, and the origins of aliases */
    bool renames_done;   /* this is the comparison after them, so no holder leaves */
    const char *source;  /* NULL: none */
    bool reused_names;   /* it is also for users whose names others have had */
    bool digests;        /* the cluster keeps them */
    struct digest_key key;
    struct import_set set;
    pthread_mutex_t messages_lock;
    struct verb_import_found *found;    /* by the index of the entry */
    struct verb_import_domain *domains; /* and of the domain; both in the set's arena */
    struct verb_progress progress;
    struct verb_import_holders holders;
    struct buf missing;  /* The imported aliases that the file lacks, as Pb__DirectoryItem. */
    struct buf removals; /* of aliases */
    struct verb_import_counts counts;
};

/* Changes nothing. What cannot be done becomes the set's messages, and those entries are bad. */
MUST_CHECK enum err verb_import_plan(struct verb *v, struct verb_import *job);
/* The second part of that, which may be repeated. */
MUST_CHECK enum err verb_import_compare(struct verb *v, struct verb_import *job);
/* The first part: finds the domains, and decides which are made. */
MUST_CHECK enum err verb_import_plan_domains(struct verb *v, struct verb_import *job);
/* The last part: without a source, notes each new user of a domain that has remote users. */
MUST_CHECK enum err verb_import_local_note(struct verb *v, struct verb_import *job);
/* Threads for steps that call the node and may hash a password. */
uint32_t verb_import_threads(const struct verb_import *job);
/* What the entry's user gets if it is new. */
struct verb_quota verb_import_new_quota(const struct verb_import *job, const struct import_entry *e);
/* Domains, then users, then aliases and lists. Each write is whole, so another run goes on where this one stopped. */
MUST_CHECK enum err verb_import_apply(struct verb *v, struct verb_import *job);
/* For struct verb_declarations. The document is the job, which declares the aliases and forwards of its file. */
bool verb_import_declares(struct verb *v, const void *document, enum verb_declared list, const char *name);

/* --- import_entry.c --- */

/* Whether the file only says that the address is not active, whatever it is here. */
bool verb_import_is_only_inactive(const struct import_entry *e);
/* Whether the entry has its own address among its targets. */
bool verb_import_names_itself(struct verb *v, const struct import_entry *e);
/* The changes that are made for an entry: none for a bad one, and without `update` only what is new. */
unsigned verb_import_changes(const struct verb_import *job, size_t i);
/* The same for its properties. */
unsigned verb_import_properties(const struct verb_import *job, size_t i);
/* Notes that the cluster has another value than the entry. `other` is "other" or "another". */
MUST_CHECK enum err verb_import_difference_note(struct verb_import *job, const struct import_entry *e,
                                                const char *other, const char *what);
/* The entry's address with the domain as the directory spells it, in the verb's arena. */
MUST_CHECK enum err verb_import_stored_name(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                            char **out);
/* The address of a displaced mailbox, in the arena; NULL without memory. */
const char *verb_import_former_name(struct arena *a, const char *name, struct account_id account);
/* The same for a user who makes way for another one. */
const char *verb_import_moving_name(struct arena *a, const char *name, struct account_id account);
/* Whether the account knows itself by another name of the same domain. */
bool verb_import_is_renaming(struct verb *v, const char *name, const Pb__ReadAccountResult *account);

/* --- import_attempt.c --- */

/* Stands around the calls for one address. With `prune`, a refusal that concerns only that address becomes a problem of
 * the set, and the run goes on. Any thread. */
struct verb_import_attempt {
    struct verb_caller caller; /* first, so that the sink finds the attempt */
    struct verb_sink sink;
    struct verb_import *job;
    const struct verb_caller *outer;
    bool reported;
    const char *param;
    struct phrase_buf failure;
};
void verb_import_attempt_begin(struct verb *v, struct verb_import *job, struct verb_import_attempt *out);
/* Returns e, or OK for a refusal, which sets *io_refused. Without an address the refusal adds no problem. */
MUST_CHECK enum err verb_import_attempt_end(struct verb *v, struct verb_import_attempt *a, enum err e, uint32_t line,
                                            const char *address, bool *io_refused);

/* --- import_password.c --- */

/* Finds out whether digests can be made, and with which key. */
MUST_CHECK enum err verb_import_key(struct verb *v, struct verb_import *job);
/* Adds the change that gives the account the entry's password. Any thread. */
MUST_CHECK enum err verb_import_password_compare(struct verb *v, const struct verb_import *job,
                                                 const struct import_entry *e, const Pb__Credentials *has,
                                                 unsigned *io_changes);
/* Whether the account's password was imported from the entry's text. DIGEST_SAME also if the entry has none, or the
 * account does not exist. */
MUST_CHECK enum err verb_import_password_match(struct verb *v, const struct verb_import *job,
                                               const struct import_entry *e, struct shard_id shard,
                                               struct account_id account, enum digest_match *out);
/* What is stored for the entry. hash: of its clear password, if that is known already. In the arena. */
MUST_CHECK enum err verb_import_credentials(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                            const char *hash, Pb__Credentials **out);
MUST_CHECK enum err verb_import_password_update(struct verb *v, const struct verb_import *job,
                                                const struct import_entry *e, const Pb__ReadAccountResult *has);

/* --- import_invite.c --- */

/* With `invite`, makes a user of an entry that lacks only a password, and says whether it is invited. */
MUST_CHECK enum err verb_import_invitee_decide(struct verb *v, struct verb_import *job, struct import_entry *e);
/* After all of those: refuses invitations without api.url. */
MUST_CHECK enum err verb_import_invitations_plan(struct verb *v, struct verb_import *job);
/* It comes after verb_import_apply. */
MUST_CHECK enum err verb_import_invite(struct verb *v, struct verb_import *job);
extern const struct verb_cell verb_import_invitation_cells[];
void verb_import_invitation_rows(struct verb *v, const struct verb_import *job);

/* --- import_scope.c --- */

/* Makes the entries bad that ask for more than the caller may do. It comes before anything is looked up for them. */
MUST_CHECK enum err verb_import_scope_check(struct verb *v, struct verb_import *job);

/* --- import_source.c --- */

/* Finds who has had the entries' names. It comes after verb_import_holders_place. */
MUST_CHECK enum err verb_import_formers_find(struct verb *v, struct verb_import *job);
bool verb_import_may_get_source(const struct verb_import *job, const struct import_entry *e);
/* Notes a user who does not get the source, or gets it after a former holder. */
MUST_CHECK enum err verb_import_source_note(struct verb_import *job, const struct import_entry *e);

/* --- import_settings.c --- */

/* One warning for those that the import sets. None is refused, since their users have them on the old server. */
void verb_import_weak_passwords_warn(struct verb *v, struct verb_import *job);
/* Compares PROPERTIES_REPLACED with what is stored, and the file's login names with those of all users. */
MUST_CHECK enum err verb_import_settings_compare(struct verb *v, struct verb_import *job);

/* --- import_holders.c --- */

struct verb_import_holder *verb_import_holder_at(const struct verb_import *job, size_t i);
/* By the address as an entry would have it. NULL: there is none. */
struct verb_import_holder *verb_import_holder_find(const struct verb_import *job, const char *address);
/* Returns the domain's holder who has the id and was, or was not, missing from an earlier import. May return NULL. */
struct verb_import_holder *verb_import_holder_by_id(const struct verb_import *job, const struct import_domain *d,
                                                    const char *id, bool was_missing);
/* Returns the entry that the user at this address has after the import's renames, or NULL. */
const struct import_entry *verb_import_entry_of_user(const struct verb_import *job, const char *address);
/* Finds each entry's user, and the holders. */
MUST_CHECK enum err verb_import_users_find(struct verb *v, struct verb_import *job);
/* The next step: decides which holders go to the address that has their id, and which are displaced. */
MUST_CHECK enum err verb_import_holders_place(struct verb *v, struct verb_import *job);
/* Once it is known which entries are bad: keeps the holders who have nowhere to go, and counts all. */
MUST_CHECK enum err verb_import_holders_decide(struct verb_import *job);
/* Disables the holders who are merely missing from the file, and marks them for later runs. */
MUST_CHECK enum err verb_import_missing_disable(struct verb *v, struct verb_import *job);
MUST_CHECK enum err verb_import_missing_mark(struct verb *v, const struct verb_import_holder *h);
MUST_CHECK enum err verb_import_holder_disable(struct verb *v, const struct verb_import_holder *h);

/* --- import_rename.c --- */

/* Renames the holders who leave, and disables those who cannot. It comes before verb_import_apply. *out_any: the plan
 * is outdated, and needs verb_import_compare. */
MUST_CHECK enum err verb_import_rename(struct verb *v, struct verb_import *job, bool *out_any);

/* --- import_aliases.c --- */

/* Finds each entry's alias or forward, and those that are to be removed. It comes after verb_import_holders_place. */
MUST_CHECK enum err verb_import_aliases_find(struct verb *v, struct verb_import *job);
/* Plans the removal of the imported aliases that the file lacks. Call it once it is known which entries are bad. */
MUST_CHECK enum err verb_import_missing_aliases_end(struct verb *v, struct verb_import *job);
/* Makes the entries bad with which a list would be too large. It comes after the entries' changes are decided. */
MUST_CHECK enum err verb_import_lists_check(struct verb *v, struct verb_import *job);
MUST_CHECK enum err verb_import_aliases_remove(struct verb *v, struct verb_import *job);
/* After the writes, also if they have failed: warns of the removed aliases whose mail goes to shorter names. */
void verb_import_removals_warn(struct verb *v, const struct verb_import *job);

/* --- import_networks.c --- */

/* Compares the entries' networks with the caller's access rules. Call it after verb_import_holders_place. */
MUST_CHECK enum err verb_import_networks_compare(struct verb *v, struct verb_import *job);
/* Waits until the frontends know the restrictions, if the import is about to let a restricted user log in. */
MUST_CHECK enum err verb_import_networks_await(struct verb *v, struct verb_import *job);

/* --- import_rules.c --- */

/* Checks the entries' rules, and compares them with the cluster's. Call it once it is known which users are new. */
MUST_CHECK enum err verb_import_rules_plan(struct verb *v, struct verb_import *job);
/* Writes the rules that the plan has for the entry. `name` is as verb_import_stored_name returns it. Any thread. */
MUST_CHECK enum err verb_import_rules_write(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                            const char *name);
/* Leaves out the new users of each domain whose rules cannot be set. */
void verb_import_rules_enforce(struct verb_import *job);
/* Returns ERR_EXISTS if a new user's reserved name has settings that do not come from the file. Any thread. */
MUST_CHECK enum err verb_import_reservation_check(struct verb *v, const struct verb_import *job,
                                                  const struct import_entry *e, const char *name);

/* --- import_readers.c --- */

/* Warns of each team or shared mailbox that the plan leaves without a reader. Call it before anything is written. */
void verb_import_readers_warn(struct verb *v, const struct verb_import *job);

/* --- import_renumbered.c --- */

/* Fails if a mailbox would be renamed by an id that may be a row number. Call it after verb_import_holders_place.
 * Reports its failure. */
MUST_CHECK enum err verb_import_renumbering_check(struct verb *v, struct verb_import *job);

/* --- import_rows.c --- */

/* Whether the entry is an alias that people's rows in a staff list name. */
bool verb_import_is_row_alias(const struct verb_import *job, const struct import_entry *e);
/* Makes each person in a staff list bad who has a bad alias. */
MUST_CHECK enum err verb_import_rows_leave_out(struct verb_import *job);
/* Changes the targets of such an alias so that it neither gains nor loses a person who is left out. A new alias may be
 * left without targets. Call it once it is known which people are bad. */
MUST_CHECK enum err verb_import_row_alias_trim(struct verb *v, struct verb_import *job, struct import_entry *e);

/* --- import_staff.c: these do nothing unless the file is a staff list --- */

/* Keeps the list from changing leavers, and from putting them back on lists. Call it before the aliases are compared.
 */
MUST_CHECK enum err verb_import_leavers_find(struct verb *v, struct verb_import *job);
/* Leaves a user unchanged whose mail the entry would open to another person. Call it after
 * verb_import_invitee_decide. */
MUST_CHECK enum err verb_import_person_check(struct verb *v, struct verb_import *job, const struct import_entry *e);
