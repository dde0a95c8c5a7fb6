/* The recipients of a message, as the queue takes them. Texts lie in the arena. */
#pragma once

#include "frontend/mail/policy/submit_config.h"

struct journals;

#define SUBMIT_RCPTS_MAX 400 /* of a list: as many as one address can lead to */

/* The user whose forward or redirect has a recipient as its private target. All zero: the recipient is not private. */
struct submit_owner {
    Pb__ForwardPrivacy privacy;
    uint64_t account;
    uint32_t shard;
};

/* supported: the cluster has FEATURE_PRIVATE_FORWARDS. */
static inline struct submit_owner submit_owner_of(const Pb__ResolvedTarget *t, bool supported)
{
    struct submit_owner owner = {PB__FORWARD_PRIVACY__FORWARD_OPEN, 0, 0};
    if (supported && t->account == 0 && t->privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN) {
        owner.privacy = t->privacy;
        owner.account = t->forwarder;
        owner.shard = t->shard;
    }
    return owner;
}

struct submit_rcpt {
    char *address;
    char *domain; /* in lower case, as DNS spells it */
    char *orcpt;
    uint32_t notify;           /* QUEUE_NOTIFY_* */
    uint32_t ret;              /* QUEUE_FLAG_RET_*, where a script has asked for it */
    bool originator_is_sender; /* the script's owner wants the notices */
    bool local;                /* one of our users, whose scripts run when a relay delivers it */
    bool list;                 /* With `local`: the address is a large list, which a relay expands. */
    /* The local recipient was reached through a catch-all, and gets a copy for each original address. */
    bool caught;
    uint64_t account; /* The account of a local recipient that submit_rcpts_add has found. */
    struct submit_owner owner;
    char *alias;           /* The alias or forward that names a recipient at another server. It may be NULL or empty. */
    uint64_t alias_tenant; /* The tenant of `alias` if the row must record it, or 0. submit_add sets it. */
    bool alias_held;       /* The tenant of `alias` is on hold. submit_add sets it. */
    char *foreign_alias;   /* The alias that names the recipient, if another customer has chosen it. Otherwise NULL. */
    bool uncounted;        /* The domain of `foreign_alias` is charged for the recipient, instead of the sender. */
    bool quarantined;      /* A milter has stopped the message for this recipient, so its row is held. */
    bool counted;          /* With `local`: the recipient counts towards the sending limits (local_count.h). */
};

/* Sets address and domain, and clears the rest. ERR_INVAL: no mail can be sent to such an address. ERR_NOMEM. */
MUST_CHECK enum err submit_rcpt_remote(const char *address, struct arena *arena, struct submit_rcpt *out);
/* The same for a large list. `name` is an address as the directory takes it, and `domain` is its domain there. */
MUST_CHECK enum err submit_rcpt_list(const char *name, const char *domain, struct arena *arena,
                                     struct submit_rcpt *out);

/* Whether the sender's own customer has chosen a remote target: it owns both `domain`, to which the sender has written,
 * and the alias that names the target. Blocks the fiber, and fails as backend_call does. */
MUST_CHECK enum err submit_target_is_own(struct backend *b, const char *sender, const char *domain,
                                         const Pb__ResolvedTarget *t, bool *out);

/* Recipients for mail that does not come by RCPT. */
struct submit_rcpts {
    struct submit_rcpt *all;
    size_t n;
    struct journals *journals; /* If this is set, submit_rcpts_add also adds the journals of the recipients. */
};

/* Whether one of them is at another server. */
bool submit_rcpts_leave(const struct submit_rcpts *list);
/* If some of them are large lists, returns the others as in QueueMail.served, and otherwise nothing. ERR_NOMEM. */
MUST_CHECK enum err submit_rcpts_served(const struct submit_rcpts *list, struct arena *arena, uint64_t **out_served,
                                        size_t *out_n);

struct submit_address {
    const char *address;
    const char *originator; /* as in submit_mail: only its customer's pending domains are local */
    uint32_t notify;        /* this and the next two as in submit_rcpt */
    uint32_t ret;
    bool originator_is_sender;
    bool may_leave;   /* false: it must lead to our own users, and a forward to another server is not followed */
    bool stays;       /* no forward is followed */
    bool remote_only; /* no mail can go to it if its domain is hosted here */
    bool automatic;   /* a DSN or a reply, which an SRS address passes back, and an alias to those who can get it */
    const struct screen *screen; /* It stops the forwards of users who have blocked the sender. May be NULL. */
    const struct submit_config *counts_local; /* If it is set, it decides which local recipients are `counted`. */
};

/* Adds those behind an address, expanded as that of a RCPT is. Nobody is added twice. Blocks the fiber.
 * ERR_NOTFOUND: no mail can go to the address. ERR_PERM: it would have to leave. ERR_LIMIT: there are too many
 * recipients. Also fails as backend_call does. Nothing is added then. */
MUST_CHECK enum err submit_rcpts_add(struct submit_rcpts *list, struct backend *b, const struct submit_address *to,
                                     struct arena *arena);
