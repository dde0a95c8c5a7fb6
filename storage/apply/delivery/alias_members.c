#include "storage/apply/delivery/alias_members.h"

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

static void served_mark(const struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    uint32_t errs[OP_RECIPIENTS_MAX];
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

/* --- one member answers for the alias --- */

/* A recipient of the request, and the shard to which a handoff takes its copy. 0: none does. */
struct placed_recipient {
    Pb__Recipient *r;
    uint32_t shard;
};

static bool is_unserved(const Pb__Recipient *r)
{
    return r->member && !r->alias_served;
}

static enum err recipients_place(struct op_context *ox, const struct delivery *d, struct placed_recipient **out,
                                 size_t *out_n)
{
    const Pb__OpDeliver *req = d->req;
    size_t n = req->n_recipients;
    for (size_t i = 0; i < req->n_handoffs; i++) {
        n += req->handoffs[i]->n_recipients;
    }
    struct placed_recipient *all = arena_calloc(ox->arena, n + 1, sizeof(*all));
    TRY_ALLOC(all);
    for (n = 0; n < req->n_recipients; n++) {
        all[n] = (struct placed_recipient){req->recipients[n], d->away[n]};
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        for (size_t k = 0; k < req->handoffs[i]->n_recipients; k++) {
            all[n++] = (struct placed_recipient){req->handoffs[i]->recipients[k], req->handoffs[i]->shard};
        }
    }
    *out = all;
    *out_n = n;
    return OK;
}

static bool is_answered_for(const struct placed_recipient *p, const Pb__Recipient *answering)
{
    return p->r != answering && is_unserved(p->r) && have_same_alias(p->r, answering);
}

/* Adds the alias's members whose copies leave in handoffs to the `other_members` of the one that answers. */
static enum err others_list(struct op_context *ox, const struct placed_recipient *all, size_t n,
                            Pb__Recipient *answering)
{
    size_t n_others = answering->n_other_members;
    size_t room = n_others;
    for (size_t i = 0; i < n; i++) {
        room += is_answered_for(&all[i], answering);
    }
    Pb__AliasMember **list = arena_calloc(ox->arena, room + 1, sizeof(*list));
    Pb__AliasMember *members = arena_calloc(ox->arena, room + 1, sizeof(*members));
    if (list == NULL || members == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n_others; i++) {
        list[i] = answering->other_members[i];
    }
    for (size_t i = 0; i < n; i++) {
        if (!is_answered_for(&all[i], answering)) {
            continue;
        }
        all[i].r->alias_served = true;
        if (all[i].shard != 0) {
            Pb__AliasMember *m = &members[n_others];
            pb__alias_member__init(m);
            m->account = all[i].r->account;
            m->shard = all[i].shard;
            list[n_others++] = m;
        }
    }
    answering->other_members = list;
    answering->n_other_members = n_others;
    return OK;
}

static enum err answering_choose(struct op_context *ox, const struct delivery *d)
{
    struct placed_recipient *all;
    size_t n;
    TRY(recipients_place(ox, d, &all, &n));
    for (size_t i = 0; i < n; i++) {
        mark_if_stored(d, all[i].r);
    }
    for (size_t i = 0; i < n; i++) {
        if (all[i].shard != 0 && is_unserved(all[i].r)) {
            TRY(others_list(ox, all, n, all[i].r));
        }
    }
    return OK;
}

/* Marks the recipient if this shard has one of its other members. It keeps those that may be in another shard. */
static enum err others_look_up(struct op_context *ox, Pb__Recipient *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->n_other_members; i++) {
        Pb__AliasMember *m = r->other_members[i];
        struct account_row row;
        if (m->shard == ox->head.shard.v) {
            enum err e = account_get(&ox->store, (struct account_id){m->account}, &row);
            TRY(store_optional(e));
            if (e == ERR_NOTFOUND || account_readable(row.state) == ERR_NOTFOUND) {
                continue;
            }
            r->alias_served = r->alias_served || !account_is_away(row.state);
            m->shard = account_is_away(row.state) ? row.inbox : 0;
        }
        if (m->shard != 0 && m->shard != ox->head.shard.v) {
            r->other_members[kept++] = m;
        }
    }
    r->n_other_members = kept;
    return OK;
}

/* A removed member that answers for its alias goes on to the next shard that may have another member. Only a handoff
 * passes it on: the handoffs of a first entry may have no room for one more recipient. */
static enum err removed_pass_on(struct op_context *ox, struct delivery *d, size_t recipient)
{
    Pb__Recipient *r = d->req->recipients[recipient];
    Pb__DeliverStatus *status = d->statuses[recipient];
    if (status->err != ERR_NOTFOUND || !is_unserved(r)) {
        return OK;
    }
    TRY(others_look_up(ox, r));
    status->skipped = r->alias_served;
    if (status->skipped && d->req->handoff && ox->head.method == METHOD_DELIVER) {
        status->err = OK; /* the handoff's source would report a refusal */
    }
    if (!r->alias_served && r->n_other_members > 0 && d->req->handoff) {
        r->account = 0; /* a shard in which it has lived before would send it back */
        status->err = OK;
        d->away[recipient] = r->other_members[0]->shard;
        d->any_away = true;
    }
    return OK;
}

enum err alias_members_mark(struct op_context *ox, struct delivery *d)
{
    if (ox->head.level < LEVEL_REMOVED_TARGETS) {
        return OK;
    }
    if (d->any_away || d->req->n_handoffs > 0) {
        TRY(answering_choose(ox, d));
    }
    for (size_t i = 0; i < d->req->n_recipients; i++) {
        TRY(removed_pass_on(ox, d, i));
    }
    served_mark(d);
    return OK;
}

bool alias_member_is_skipped(const Pb__Recipient *r, uint32_t err)
{
    if (r->failure != NULL) {
        return r->failure->skipped[0] != '\0';
    }
    return err == ERR_NOTFOUND && r->member && r->alias_served;
}
