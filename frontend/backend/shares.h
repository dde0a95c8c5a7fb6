/* Folders that users share (RFC 4314): finding their owners, and reading and changing the rights. Calls wait and fail
 * as backend_call does, and results lie in the arena. Without FEATURE_SHARES nobody shares. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/mail/rights.h"
#include "proto/schema/rights.pb-c.h"

/* --- owners. Their references have the guest as the actor, which must outlive them. --- */

/* The other accounts that may share something with the guest, by today's addresses and in their order.
 * has_pointers: as the guest's own ReadMailboxesResult says, or true if that is not known. Without pointers, and in a
 * domain where nobody shares with anyone, the answer comes from a cache. */
MUST_CHECK enum err shares_owners(struct backend *b, const struct account_ref *guest, bool has_pointers,
                                  struct arena *arena, struct account_ref **out, size_t *out_n);
/* The user of the guest's domain who has this address, sharing or not. It may be the guest itself, which has
 * no actor. ERR_NOTFOUND. */
MUST_CHECK enum err shares_owner(struct backend *b, const struct account_ref *guest, struct slice address,
                                 struct arena *arena, struct account_ref *out);
/* The guest under today's address, if it has come into another domain since its name was looked up. ERR_NOTFOUND. */
MUST_CHECK enum err shares_guest_renamed(struct backend *b, const struct account_ref *guest, struct arena *arena,
                                         struct account_ref **out);
/* One of shares_owners has answered ReadMailboxes with ERR_NOTFOUND: drops its pointers if they lead to nothing. */
void shares_prune(struct backend *b, const struct account_ref *owner, struct arena *arena);

/* Checks that `owner` can share with the guest. Fails with ERR_LIMIT if SHARE_POINTERS_MAX other owners already do.
 * `owner` is 0 for an account that does not exist yet. */
MUST_CHECK enum err shares_room_check(struct backend *b, const struct account_ref *guest, struct account_id owner);

/* --- anyone --- */

/* How many owners of the domain may share with anyone; 0: it is forbidden. It comes from a cache. */
MUST_CHECK enum err shares_anyone_limit(struct backend *b, const char *domain, struct arena *arena, uint32_t *out);
/* The users that the domain's pointers name, without an actor. Some may be in another domain by now. */
MUST_CHECK enum err shares_anyone_owners(struct backend *b, const char *domain, struct arena *arena,
                                         struct account_ref **out, size_t *out_n);
/* For an owner who has come into a domain: if it shares with anyone, the domain gets the pointer. ERR_LIMIT and
 * ERR_LOCKED as below. */
MUST_CHECK enum err shares_announce(struct backend *b, const struct account_ref *owner, struct arena *arena);

/* --- rights (shares.c). `owner` may have an actor, who then needs RIGHT_ADMIN on the folder. --- */

struct share_change {
    const char *folder;     /* with `subtree`, "" is the whole account */
    bool subtree;           /* also all folders below; never with an actor */
    const char *identifier; /* an address, the part of one before the @, or "anyone" */
    Pb__OpRightsSet__Mode mode;
    uint32_t rights; /* DELETEACL replaces them by 0 */
};

/* SETACL and DELETEACL. It writes the grantee's pointer first, and then the right.
 *   ERR_NOTFOUND, ERR_PERM   the folder, as for any request with an actor
 *   ERR_NOPARENT             the owner's domain has no such user; the same for each address of another domain
 *   ERR_EXISTS               the identifier is the owner, who always has all rights
 *   ERR_LOCKED               the operator has forbidden `anyone`
 *   ERR_LIMIT                a bound of proto/mail/rights.h, or the domain's limit on `anyone`
 * Taking rights from a user who does not exist succeeds. A domain's first share with anyone takes two seconds, until
 * all frontends can know of it. */
MUST_CHECK enum err shares_set(struct backend *b, struct account_ref *owner, const struct share_change *change,
                               struct arena *arena);

struct share_right {
    const char *folder;     /* "": new folders at the top */
    const char *identifier; /* today's address, or "anyone" */
    uint32_t rights;
};

/* GETACL, by folder and identifier, without the owner's own entry. Users who are removed or in another domain by now
 * are left out. folder NULL: of all folders, without an actor only. */
MUST_CHECK enum err shares_get(struct backend *b, struct account_ref *owner, const char *folder, struct arena *arena,
                               struct share_right **out, size_t *out_n);
