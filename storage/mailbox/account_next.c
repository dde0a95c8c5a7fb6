#include "storage/mailbox/account_next.h"

#include "proto/base/scope.h"

enum err account_next(const struct store *s, uint64_t from, struct account_id *out, struct account_row *out_row)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_ACCOUNTS);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n >= 9) {
        out->v = get_be64(rest.p);
    }
    if (rest.n != 9 || rest.p[8] != ACCOUNT_ROW || value.n != sizeof(*out_row)) { /* its own row is the first */
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out_row, value.p, sizeof(*out_row));
    return OK;
}
