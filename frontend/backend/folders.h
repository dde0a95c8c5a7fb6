/* Finds a folder of an account that can take mail. Calls block the fiber, and fail as backend_call does. ERR_NOTFOUND:
 * there is no such folder, or no such account. Its stored name lies in the arena. */
#pragma once

#include "frontend/backend/backend.h"

struct folder {
    char *name;
    uint32_t use;    /* SPECIAL_USE_* */
    uint32_t rights; /* of the account's actor; 0 without one */
};

MUST_CHECK enum err folders_find_named(struct backend *b, const struct account_ref *a, const char *name,
                                       struct arena *arena, struct folder *out);
/* For a subaddress: the one that the account's clients call exactly so, else the only one that differs only in case.
 * Any sender can choose the detail, so special folders and their subfolders are never found. */
MUST_CHECK enum err folders_find_for_detail(struct backend *b, const struct account_ref *a, const char *name,
                                            struct arena *arena, struct folder *out);
/* The best one that is marked for the use (proto/mail/special_use.h). */
MUST_CHECK enum err folders_find_use(struct backend *b, const struct account_ref *a, uint32_t use, struct arena *arena,
                                     struct folder *out);
/* Its name, or without one the usual name, which the use must have. It goes to storage as Recipient.mailbox. */
MUST_CHECK enum err folders_name_for_use(struct backend *b, const struct account_ref *a, uint32_t use,
                                         struct arena *arena, char **out);
/* For Recipient.special_use: the use, or SPECIAL_USE_NONE while the cluster cannot deliver by use. Does not block. */
uint32_t folders_use_to_request(struct backend *b, uint32_t use);
/* objectid: the 16 bytes of its MAILBOXID. */
MUST_CHECK enum err folders_find_id(struct backend *b, const struct account_ref *a, struct slice objectid,
                                    struct arena *arena, struct folder *out);

/* Asks for a message with a header field, among those with an INTERNALDATE from since_s on. */
struct header_search {
    const char *field;
    struct slice value; /* a part of it */
    int64_t since_s;
};

/* The first one that has such a message. */
MUST_CHECK enum err folders_find_message(struct backend *b, const struct account_ref *a,
                                         const struct header_search *header, struct arena *arena, struct folder *out);

/* "\\Junk" (RFC 6154); "" for none. */
const char *folders_use_name(uint32_t use);
/* name: without its backslash, in any case. SPECIAL_USE_NONE if it is unknown. */
uint32_t folders_use_of(struct slice name);
