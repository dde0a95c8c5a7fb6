/* Every command that renames, moves, removes, restores or reassigns a user, an alias or a domain goes through these
 * functions. They treat each setting as its descriptor specifies (proto/settings/setting_kind.h), and they end the
 * memberships and rights to send that name the old address. They report their refusals, and leave the caller's arena
 * alone. */
#pragma once

#include "deploy/admin/verbs/tokens/moves.h"
#include "proto/settings/setting_kind.h"

enum verb_transition_kind {
    TRANSITION_USER_RENAME,
    TRANSITION_USER_REMOVAL,
    TRANSITION_USER_RESTORE,
    TRANSITION_USER_DISPLACEMENT, /* An import renames a mailbox, because another person gets its address. */
    TRANSITION_USER_HANDOVER,     /* An invitation may give the mailbox to another person. */
    TRANSITION_ALIAS_REMOVAL,
    TRANSITION_NEW_HOLDER, /* A user or an alias gets an address that was free. */
    TRANSITION_DOMAIN_RENAME,
    TRANSITION_DOMAIN_NEW_TENANT,
    TRANSITION_DOMAIN_REMOVAL,
};

struct verb_transition {
    enum verb_transition_kind kind;
    const char *name;      /* The address or the domain, as it is stored. */
    const char *new_name;  /* Only renames and restores have a new name. */
    const char *param;     /* The parameter that a refusal names. It may be NULL. */
    struct verb_move move; /* The tenants before and after. */
    /* The user who is removed, restored or renamed, or who is the new holder. It is 0 for an alias. */
    uint64_t account;
    struct shard_id shard; /* Only a removal needs the account's shard. */

    bool keeps_name;  /* The old address or domain stays, as an alias. */
    bool merges;      /* The new domain has users of its own. */
    bool with_domain; /* The user is renamed or removed together with its domain. */
    bool force;       /* The caller accepts being locked out by the new domain's access restrictions. */

    struct buf *saved;     /* The `begin` of a user's removal appends a packed UserDirectory to it. */
    struct slice restored; /* The packed UserDirectory that a restore returns. */
    /* The `begin` of a domain's new tenant notes which rows of setting_kinds the domain has. */
    bool present[SETTING_KINDS_MAX];
};

/* Fails if the caller may not make the transition. It writes nothing. */
MUST_CHECK enum err verb_transition_check(struct verb *v, struct verb_transition *t);
/* Runs the steps that come before the command's own write. */
MUST_CHECK enum err verb_transition_begin(struct verb *v, struct verb_transition *t);
/* Runs the steps that come after that write. A user's removal calls it while the directory still has the name, a user's
 * rename before the aliases follow, and a restore before the account comes back. */
MUST_CHECK enum err verb_transition_finish(struct verb *v, struct verb_transition *t);

/* Stands for a user who has no account yet. */
#define VERB_FUTURE_ACCOUNT UINT64_MAX

/* Runs `begin` of an alias's removal. Nothing happens if the alias is a user's forward. */
MUST_CHECK enum err verb_transition_free_alias(struct verb *v, const char *address);
/* Runs `begin` of a new holder. `account` is 0 if that is an alias. */
MUST_CHECK enum err verb_transition_take_address(struct verb *v, const char *address, uint64_t account);
/* Runs `begin` of a new holder for an alias that has just been stored, unless it had targets before or is a forward. */
MUST_CHECK enum err verb_transition_alias_stored(struct verb *v, const char *address, size_t old_targets);
/* Call this before an account is created for a name that the directory has already. It returns ERR_EXISTS if the name
 * has a forward, settings or tokens, which an interrupted removal has left and a new user must not get. `expected` has
 * the `n` kinds of setting that the caller stores before it creates the account. */
MUST_CHECK enum err verb_transition_reservation_check(struct verb *v, const char *name, const Pb__SettingKind *expected,
                                                      size_t n);
/* Returns true if a domain's rename gives the new domain the setting of this kind. */
bool verb_transition_carries(const struct verb_transition *t, const struct setting_kind *kind);
