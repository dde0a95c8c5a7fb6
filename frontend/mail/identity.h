/* Decides which addresses a user may send mail from (deploy/docs/operating/submission.md). */
#pragma once

#include "frontend/backend/backend.h"

enum identity {
    IDENTITY_NONE,
    IDENTITY_SHARED, /* an alias that leads to the account, and to other users too */
    IDENTITY_OWN     /* it leads to no other user, or the operator has granted it */
};

/* Blocks the fiber in the directory, whose answers are cached, and fails as backend_call does. */
MUST_CHECK enum err identity_find(struct backend *b, const struct account_ref *a, const char *address,
                                  enum identity *out);
/* The same for a caller that refuses for good: IDENTITY_NONE does not come from the cache of addresses. */
MUST_CHECK enum err identity_confirm(struct backend *b, const struct account_ref *a, const char *address,
                                     enum identity *out);
/* For this user, to whom another customer's pending domain is not ours. */
MUST_CHECK enum err identity_domain_is_ours(struct backend *b, const char *user, struct slice domain, bool *out);
/* Sets *io if the address is in a pending domain that the user may send from. To other customers the login does not
 * prove such an author. */
MUST_CHECK enum err identity_note_pending(struct backend *b, const struct account_ref *a, const char *address,
                                          bool *io);

#define IDENTITY_AUTHORS_MAX 20 /* each costs look-ups, and so does each label of its domain */
#define IDENTITY_AUTHORS_BYTES_MAX (64 * 1024)

struct identity_authors {
    const char *domain; /* of the first identity, in the arena; NULL: there is none */
    bool foreign;       /* an address is no identity, so the login does not prove it */
    bool pending;       /* an identity is in a pending domain */
};

/* Whether the user may send a message with these From fields: each address is an identity, or in a domain that is not
 * ours. ERR_PERM: one is somebody else's. ERR_INVAL: the fields cannot be read. ERR_LIMIT: they are too long, or have
 * too many addresses. */
MUST_CHECK enum err identity_check_authors(struct backend *b, const struct account_ref *a, struct slice from,
                                           struct arena *arena, struct identity_authors *out);
/* After ERR_PERM: whether the fields name one author, of another customer, for whom neither the user's signature nor
 * SPF of spf_domain would vouch. */
MUST_CHECK enum err identity_is_other_customer(struct backend *b, const struct account_ref *a, struct slice from,
                                               const char *spf_domain, bool *out);
