/* What the verbs for shared folders have in common. The changes themselves are those of IMAP's SETACL
 * (frontend/backend/shares.h). The functions for owners who change their domain do not report their failure. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "frontend/backend/shares.h"

#define VERB_RIGHTS_READ (RIGHT_LOOKUP | RIGHT_READ)
#define VERB_RIGHTS_WRITE (RIGHTS_ALL & ~RIGHT_ADMIN)

#define VERB_RIGHTS_PARAM                                                                                              \
    {                                                                                                                  \
        "rights", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,                                                           \
            "Rights to grant: `read`, `write`, `all`, or a combination of the RFC 4314 letters `lrswipkxtea`.",        \
            .check = verb_rights_check                                                                                 \
    }
MUST_CHECK enum err verb_rights_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
uint32_t verb_rights(const struct verb *v, uint32_t otherwise);

/* A user by its own address. ERR_UNSUPPORTED: the cluster's level is too low for shares. */
MUST_CHECK enum err verb_share_user(struct verb *v, const char *address, struct account_ref *out);
/* The domain that is one with that of the address until a rename is finished; "" if there is none. */
MUST_CHECK enum err verb_share_other_domain(struct verb *v, const char *address, const char **out);
/* "anyone", or the address of a user as it is stored. A name without "@" is one of the owner's domain. One outside
 * the caller's view is forbidden. */
MUST_CHECK enum err verb_share_grantee(struct verb *v, const char *param, const char *owner, const char *given,
                                       const char **out);
/* Replaces rights, with a line in the audit log. */
MUST_CHECK enum err verb_share_set(struct verb *v, struct account_ref *owner, const struct share_change *change);
/* For a dry run: fails as verb_share_set would for a missing folder or for the owner's own rights. */
MUST_CHECK enum err verb_share_check(struct verb *v, struct account_ref *owner, const struct share_change *change);
/* Warns if existing subfolders give the grantee more rights than the change sets on their parent. */
MUST_CHECK enum err verb_share_subfolders_warn(struct verb *v, struct account_ref *owner,
                                               const struct share_change *change);
/* Warns if a user whose rights the change removes still has those of `anyone` on one of the folders. */
MUST_CHECK enum err verb_share_anyone_warn(struct verb *v, struct account_ref *owner,
                                           const struct share_change *change);
/* Reports whether the change sets the rights on INBOX, where new mail arrives. */
bool verb_share_covers_inbox(const struct share_change *change);

extern const struct verb_cell verb_share_cells[];
/* Gives a row for each right on the owner's folders; unless `only` is NULL, of those that may count for that user. */
MUST_CHECK enum err verb_share_rows(struct verb *v, struct account_ref owner, const char *only);

/* --- owners who change their domain --- */

/* For a user who is back: lets its domain find what it shares with anyone. A refusal is only a warning. */
MUST_CHECK enum err verb_share_announce(struct verb *v, const struct account_ref *owner);
/* The same for the owners who have come with the rename of their domain. */
MUST_CHECK enum err verb_share_follow(struct verb *v, const char *old_domain, const char *new_domain);

/* The rights of anyone that storage removes when an account gets an address in another domain. */
struct verb_unshared {
    size_t n;     /* folders */
    size_t named; /* those of them that fit into the text */
    char text[400];
};
/* To be called right before the write that gives the account, which may be a removed one, the name in `owner`. That
 * write gets a line in the audit log if it removes rights. */
MUST_CHECK enum err verb_unshared_find(struct verb *v, const struct account_ref *owner, const char *old_address,
                                       struct verb_unshared *out);
/* After that write. It says nothing if there were none. */
void verb_unshared_warn(struct verb *v, const char *address, const struct verb_unshared *u);
