#include "storage/scheduler/rows.h"

#include "storage/queue/hold.h"

bool rows_before(const struct queue_index_entry *a, const struct queue_index_entry *b)
{
    const uint64_t x[] = {a->site, a->subqueue, a->due_ms, a->id.account.v, a->id.email, a->id.number};
    const uint64_t y[] = {b->site, b->subqueue, b->due_ms, b->id.account.v, b->id.email, b->id.number};
    for (size_t i = 0; i < sizeof(x) / sizeof(x[0]); i++) {
        if (x[i] != y[i]) {
            return x[i] < y[i];
        }
    }
    return false;
}

enum err rows_account_live(const struct store *s, struct account_id a, bool *out)
{
    struct account_row row;
    TRY(store_required(account_get(s, a, &row)));
    *out = queue_account_state(row.state) == OK;
    return OK;
}

enum err rows_stopped(const struct store *s, bool *out)
{
    struct hold stop;
    TRY(hold_get_switch(s, &stop));
    *out = stop.on;
    return OK;
}

Pb__QueueRef rows_ref(const struct parcel *p)
{
    Pb__QueueRef ref = PB__QUEUE_REF__INIT;
    ref.account = p->id.account.v;
    ref.email = p->id.email;
    ref.parcel = p->id.number;
    ref.attempt = p->row.attempt;
    return ref;
}
