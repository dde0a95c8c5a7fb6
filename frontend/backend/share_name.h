/* The names by which a user reaches other users' folders: PREFIX/ADDRESS/FOLDER (RFC 2342). The prefix is one level. A
 * folder of the user's own that has such a name goes first, so that none becomes unreachable. */
#pragma once

#include "frontend/backend/backend.h"

/* ERR_INVAL, with a sentence for the operator. */
MUST_CHECK enum err share_prefix_check(const char *prefix, struct buf *why);
/* Whether the name is the prefix, or lies below it. */
bool share_prefix_covers(const char *prefix, const char *name);

/* Views of the name that was split. */
struct share_name {
    struct slice owner;
    const char *folder; /* empty: the name ends with the owner */
};

/* False: no address follows the prefix, or the name lacks the prefix. */
bool share_name_split(const char *prefix, const char *name, struct share_name *out);

/* The account that the name leads to, and the folder's name there; the folder need not exist. The account is `user`, or
 * lies in the arena and has `user` as its actor. Storage is asked only about a name that share_name_split takes.
 * ERR_NOTFOUND: no other user of the domain has the address, or the name ends with it. Else as backend_call. */
MUST_CHECK enum err share_name_locate(struct backend *b, struct account_ref *user, const char *prefix, const char *name,
                                      struct arena *arena, struct account_ref **out_account, const char **out_folder);
/* The same for a folder that is to be made: it is also the user's own if its parent is, unless that is the prefix. */
MUST_CHECK enum err share_name_locate_new(struct backend *b, struct account_ref *user, const char *prefix,
                                          const char *name, struct arena *arena, struct account_ref **out_account,
                                          const char **out_folder);
/* For a name that those two have not found: its address may be an alias of one user, such as a renamed owner's old
 * address. A catch-all does not count. */
MUST_CHECK enum err share_name_locate_alias(struct backend *b, const struct account_ref *user, const char *prefix,
                                            const char *name, struct arena *arena, struct account_ref **out_account,
                                            const char **out_folder);
