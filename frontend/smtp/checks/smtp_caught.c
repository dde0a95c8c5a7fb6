#include "frontend/smtp/checks/smtp_caught.h"

#include "frontend/backend/recipient_fields.h"
#include "proto/base/scope.h"

#define CAUGHT_ARENA_BYTES (256 * 1024)

static bool has_caught_rcpt(const struct smtp_envelope *e)
{
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].catch_all) {
            return true;
        }
    }
    return false;
}

static bool is_account_caught(const struct smtp_envelope *e, uint64_t account)
{
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        for (uint32_t i = 0; r->catch_all && i < r->n; i++) {
            if (e->targets[r->targets[i]].account.v == account) {
                return true;
            }
        }
    }
    return false;
}

/* Returns the account's target if it was added for a different address and `served_here` is not set yet. Otherwise
 * returns NULL. */
static struct smtp_target *find_unchecked_target(struct smtp_envelope *e, uint64_t account, const char *address)
{
    for (struct smtp_target *t = e->targets; t < e->targets + e->n_targets; t++) {
        if (t->account.v == account && !t->served_here && !slice_ieq_str(slice_str(address), t->address)) {
            return t;
        }
    }
    return NULL;
}

static enum err check_served_here(struct smtp_session *s, struct smtp_target *t)
{
    struct account_ref account = {.id = t->account, .shard = t->shard};
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *row = NULL;
    SCOPED_ARENA(arena, CAUGHT_ARENA_BYTES);
    SCOPED_REPLY(reply);
    read.account = t->account.v;
    const enum err e =
        backend_account_call(s->cfg->backend, &account, rpc_account(&read, &row), slice_str(""), &arena, &reply);
    if (e == ERR_NOTFOUND) { /* The delivery will find that the account is gone. */
        return OK;
    }
    TRY(e);
    t->served_here = row->remote == NULL || (!row->remote->remote && !row->remote->frozen);
    if (!t->served_here) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err smtp_caught_check(struct smtp_session *s, const char *address, const Pb__ReadResolveResult *to)
{
    struct smtp_envelope *e = &s->envelope;
    const bool caught = recipient_fields_is_caught(to);
    if (!caught && !has_caught_rcpt(e)) {
        return OK;
    }
    for (size_t i = 0; i < to->n_targets; i++) {
        struct smtp_target *t = find_unchecked_target(e, to->targets[i]->account, address);
        if (t != NULL && (caught || is_account_caught(e, t->account.v))) {
            TRY(check_served_here(s, t));
        }
    }
    return OK;
}

enum err smtp_caught_check_again(struct smtp_session *s)
{
    struct smtp_envelope *e = &s->envelope;
    for (struct smtp_target *t = e->targets; t < e->targets + e->n_targets; t++) {
        if (!t->served_here) {
            continue;
        }
        const enum err err = check_served_here(s, t);
        if (err == ERR_LIMIT) {
            return ERR_LOCKED;
        }
        TRY(err);
    }
    return OK;
}
