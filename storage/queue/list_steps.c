#include "storage/queue/list_steps.h"

#include "proto/base/minmax.h"

_Static_assert(8 * LIST_STEP_MEMBERS_MAX <= KV_CHUNK_BYTES, "a step fits into one value");

static void list_step_key(struct key *k, const struct store *s, struct list_step_id id)
{
    key_account(k, s, id.account, ACCOUNT_LIST_STEPS);
    key_u64(k, id.email);
    key_u32(k, id.number);
}

enum err list_step_get(const struct store *s, struct list_step_id id, struct slice *out)
{
    struct key k;
    struct slice members;
    list_step_key(&k, s, id);
    TRY(store_get(s, &k, &members));
    if (members.n % 8 != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = members;
    return OK;
}

enum err list_step_check_next(const struct store *s, struct list_step_id id)
{
    struct slice members;
    enum err e = list_step_get(s, id, &members);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return ERR_STALE;
    }
    if (id.number == 0) {
        return OK;
    }
    id.number--;
    e = list_step_get(s, id, &members);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    return e;
}

enum err list_steps_put(const struct store *s, struct list_step_id id, const uint64_t *members, size_t n)
{
    for (size_t first = 0; first < n; first += LIST_STEP_MEMBERS_MAX, id.number++) {
        uint8_t value[8 * LIST_STEP_MEMBERS_MAX];
        const size_t count = size_min(n - first, LIST_STEP_MEMBERS_MAX);
        struct key k;
        for (size_t i = 0; i < count; i++) {
            put_le64(value + 8 * i, members[first + i]);
        }
        list_step_key(&k, s, id);
        TRY(store_put(s, &k, slice_make(value, 8 * count)));
    }
    return OK;
}

enum err list_steps_del(const struct store *s, struct account_id account, uint64_t email)
{
    struct key prefix;
    uint32_t budget = UINT32_MAX; /* A list of 10,000 members takes about a hundred steps. */
    bool done;
    key_account(&prefix, s, account, ACCOUNT_LIST_STEPS);
    key_u64(&prefix, email);
    return store_del_range(s, &prefix, &budget, &done);
}
