/* The name and the credentials of an account, in a row of their own that deliveries never write:
 * u64 version | u16 name bytes | name | packed Credentials. */
#pragma once

#include "proto/mail/namespace.h"
#include "storage/mailbox/key.h"

#define SECRET_NAME_BYTES_MAX 320
#define SECRET_PLAIN_BYTES_MAX 2048 /* of credentials without application passwords */
#define SECRET_BYTES_MAX 3700       /* of any; the row fits into KV_CHUNK_BYTES */

struct secret {
    uint64_t version;
    struct slice name;
    struct slice credentials;
};

/* Views: valid until the next write. */
MUST_CHECK enum err secret_get(const struct store *s, struct account_id a, struct secret *out);
/* name and credentials must not lie in the store. */
MUST_CHECK enum err secret_put(const struct store *s, struct account_id a, const struct secret *v);
/* ERR_NOTFOUND: there is no such account. */
MUST_CHECK enum err secret_namespace(const struct store *s, struct account_id a, struct folder_namespace *out);
