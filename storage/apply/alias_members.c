#include "storage/apply/alias_members.h"

static bool have_same_alias(const Pb__Recipient *a, const Pb__Recipient *b)
{
    return strcmp(a->address, b->address) == 0;
}

/* Whether another member has the message, or is still to get it. */
static bool has_other_member(const Pb__OpDeliver *req, const uint32_t *errs, const Pb__Recipient *r)
{
    for (size_t i = 0; i < req->n_recipients; i++) {
        if (errs[i] == OK && have_same_alias(req->recipients[i], r)) {
            return true;
        }
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        for (size_t k = 0; k < req->handoffs[i]->n_recipients; k++) {
            if (have_same_alias(req->handoffs[i]->recipients[k], r)) {
                return true;
            }
        }
    }
    return false;
}

void alias_members_mark_removed(const Pb__OpDeliver *req, const uint32_t *errs)
{
    for (size_t i = 0; i < req->n_recipients; i++) {
        Pb__Recipient *r = req->recipients[i];
        if (r->member && !r->alias_served && errs[i] == ERR_NOTFOUND) {
            r->alias_served = has_other_member(req, errs, r);
        }
    }
}

/* For a member of this shard whose copy has to wait, or follows its account. */
static void mark_if_stored(const struct delivery *d, Pb__Recipient *r)
{
    for (size_t i = 0; i < d->req->n_recipients && r->member && !r->alias_served; i++) {
        r->alias_served = d->statuses[i]->err == OK && d->away[i] == 0 && have_same_alias(d->req->recipients[i], r);
    }
}

/* For a member in another shard. One of this shard that was not refused answers for the alias, also if it waits. */
static void mark_if_taken(const struct delivery *d, Pb__Recipient *r)
{
    for (size_t i = 0; i < d->req->n_recipients && r->member && !r->alias_served; i++) {
        r->alias_served = d->statuses[i]->err == OK && have_same_alias(d->req->recipients[i], r);
    }
}

void alias_members_mark(const struct op_context *ox, const struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    uint32_t errs[OP_RECIPIENTS_MAX];
    if (ox->head.level < LEVEL_REMOVED_TARGETS) {
        return;
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        errs[i] = d->statuses[i]->err;
        if (d->away[i] != 0) {
            mark_if_stored(d, req->recipients[i]);
        }
    }
    alias_members_mark_removed(req, errs);
    for (size_t i = 0; i < req->n_handoffs; i++) {
        for (size_t k = 0; k < req->handoffs[i]->n_recipients; k++) {
            mark_if_taken(d, req->handoffs[i]->recipients[k]);
        }
    }
}

bool alias_member_is_skipped(const Pb__Recipient *r, uint32_t err)
{
    if (r->failure != NULL) {
        return r->failure->skipped[0] != '\0';
    }
    return err == ERR_NOTFOUND && r->member && r->alias_served;
}
