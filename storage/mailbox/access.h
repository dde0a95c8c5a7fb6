/* What a guest may do in another user's account (RFC 4314). The descriptor of each read and operation has a rule, which
 * is checked in the snapshot or the entry of the work, before that begins. A descriptor without one is the owner's
 * alone. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/rights.h"
#include "proto/schema/rights.pb-c.h"
#include "storage/mailbox/key.h"

#define ACCESS_NEEDS_MAX 2

/* The rights that a request needs on one folder. `id` and `name` are names of the request's fields. */
struct access_need {
    const char *id;   /* has the mailbox's id */
    const char *name; /* has its path, and counts if there is no id, or that is 0 */
    uint32_t all;
    uint32_t any;     /* at least one of these too, unless it is 0 */
    enum err missing; /* the answer for a folder that is missing, or hidden from the guest; OK: ERR_NOTFOUND */
};

/* A request with a rule has a field `account`. */
struct access_rule {
    struct access_need needs[ACCESS_NEEDS_MAX];
    bool filters;       /* it is open to a guest with some right in the account, and asks guest_rights itself */
    bool strangers;     /* with `filters`: also to one without any right, and in an account that is missing */
    const char *unless; /* a bool field with which the request needs no right at all */
};

struct guest {
    const Pb__Actor *actor;
    struct account_id owner;
    bool in_domain;                    /* of the owner; the two names of a domain that is renamed count as one */
    bool anyone_counts;                /* the rights of anyone would be the guest's */
    bool by_name;                      /* some folder has rights for this user */
    bool as_anyone;                    /* some folder has rights for anyone, and they count */
    uint32_t rights[ACCESS_NEEDS_MAX]; /* on the folders of the rule's needs */
};

/* Whether a guest may ever make such a request. */
bool access_is_open(const struct access_rule *rule);
/* *out lies in the arena, and is NULL for a request of the owner. A guest is refused with ERR_PERM if the request is
 * the owner's alone, or if it can see a folder on which it lacks a right. Otherwise it learns as much as about a folder
 * that is missing. ERR_INVAL, ERR_LIMIT: a bad name. ERR_MOVED, ERR_UNAVAILABLE: as account_get_live. */
MUST_CHECK enum err access_check(const struct store *s, const struct access_rule *rule, const ProtobufCMessage *request,
                                 struct arena *arena, const struct guest **out);

/* For an actor that a row or a field carries. *out is NULL if that is the owner. An actor of another domain, and any
 * actor in an account that is remote or does not exist, is a guest without rights. */
MUST_CHECK enum err guest_new(const struct store *s, struct account_id owner, const Pb__Actor *actor,
                              struct arena *arena, const struct guest **out);
/* The same for a packed Actor. An empty one is the owner. */
MUST_CHECK enum err guest_unpack(const struct store *s, struct account_id owner, struct slice actor,
                                 struct arena *arena, const struct guest **out);
/* A user's own rights on a folder replace those of anyone. NULL is the owner, who has all. */
MUST_CHECK enum err guest_rights(const struct store *s, const struct guest *g, uint32_t node, uint32_t *out);
