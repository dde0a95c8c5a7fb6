/* Client records: both orders have the same records, and the head has their number. */
#include "storage/abuse/abuse_rows.h"
#include "storage/check/check_internal.h"

struct abuse_walk {
    struct check_run *run;
    struct abuse_head heads[CLIENT_RECORD_KINDS]; /* as they are stored */
    uint64_t keys[CLIENT_RECORD_KINDS];
    uint64_t times[CLIENT_RECORD_KINDS];
};

static enum err time_row_check(struct abuse_walk *w, enum client_record_kind kind, struct slice rest,
                               struct slice value)
{
    struct stored_client_record record;
    struct stored_client_record by_key;
    w->times[kind]++;
    TRY(abuse_rows_decode(rest, value, &record));
    TRY(store_required(abuse_rows_get(&w->run->store, kind, record.key, &by_key)));
    if (by_key.at_ms != record.at_ms || record.at_ms > w->heads[kind].last_ms) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err abuse_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct abuse_walk *w = ctx;
    uint8_t table = rest.n >= 2 && rest.p[0] < CLIENT_RECORD_KINDS ? rest.p[1] : 0;
    if (table == ABUSE_TABLE_TIMES) {
        return time_row_check(w, (enum client_record_kind)rest.p[0], slice_sub(rest, 2, rest.n), value);
    }
    if (table == ABUSE_TABLE_HEAD && rest.n == 2 && value.n == sizeof(struct abuse_head)) {
        memcpy(&w->heads[rest.p[0]], value.p, value.n); /* it comes before the other rows of its kind */
    } else if (table == ABUSE_TABLE_KEYS) {
        w->keys[rest.p[0]]++;
    } else {
        check_problem_row(w->run, prefix, rest, "an allowlist or greylist row has an unknown format");
    }
    return OK;
}

enum err check_abuse(struct check_run *r)
{
    struct abuse_walk w = {.run = r};
    struct key k;
    key_shard(&k, &r->store, SHARD_ABUSE);
    TRY(check_walk(r, &k, &w, abuse_row_check));
    for (enum client_record_kind kind = 0; kind < CLIENT_RECORD_KINDS; kind++) {
        if (w.keys[kind] != w.heads[kind].records || w.times[kind] != w.heads[kind].records) {
            abuse_rows_key(&k, &r->store, kind, ABUSE_TABLE_HEAD);
            check_problem(r, &k, "the stored number of allowlist or greylist records differs from the actual number");
        }
    }
    return OK;
}
