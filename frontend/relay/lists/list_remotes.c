/* Queues the mail for the members at other servers, and for the targets of members' forwards. */
#include <stdlib.h>

#include "frontend/relay/lists/list_expansion.h"
#include "proto/base/compare.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define STEP_MAILS_MAX 100
#define MAIL_RCPT_BYTES_MAX (16 * 1024) /* The limit for the recipients of one mail. */
#define MAIL_BYTES_MAX (MAIL_RCPT_BYTES_MAX + QUEUE_PREFIX_BYTES_MAX)
#define RCPT_BYTES 48 /* What a recipient takes beside its texts, if it needs a parcel of its own. */

/* Members that have been charged for, and wait for their step. */
struct remote_batch {
    const struct list_member *members;
    size_t n;
};

/* --- the order --- */

/* A user's message waits in that user's queue, where a hold stops it. But the user is charged only for the addresses
 * that its own customer has put on the list: a sender cannot know how many members forward. */
static enum err remote_classify(const struct list_expansion *x, struct list_member *m)
{
    const struct account_ref *user = &x->submit.charged;
    const Pb__QueueParcel *list = x->work->parcel;
    const Pb__ResolvedTarget *t = m->target;
    bool own = false;
    m->rcpt.orcpt = list->rcpts[0]->orcpt;
    if (list_is_redirect_target(x)) { /* That ORCPT is not the sender's, and may name the redirect's target. */
        m->rcpt.orcpt = "";
    }
    m->rcpt.notify = queue_notify_without_success(list->rcpts[0]->notify);
    m->rcpt.alias = t->alias;
    m->rcpt.owner = submit_owner_of(t, true);
    if (m->rcpt.owner.account == 0 && list->privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN) {
        m->rcpt.owner = (struct submit_owner){list->privacy, list->owner, list->owner_shard};
    }
    m->originator = x->submit.kind == OUTGOING_SUBMISSION ? user->name : t->alias;
    m->account = t->forwarder;
    m->shard = t->shard;
    if (user->id.v != 0) {
        m->account = user->id.v;
        m->shard = user->shard.v;
    }
    if (user->id.v != 0 && t->forwarder == 0) {
        TRY(submit_target_is_own(x->backend, user->name, x->domain, t, &own));
    }
    if (!own) {
        m->rcpt.foreign_alias = t->alias;
        m->rcpt.uncounted = true;
    }
    return OK;
}

static const char *remote_payer(const struct list_member *m)
{
    return mail_address_domain(m->target->alias);
}

/* Returns 0 for members that can share a mail. */
static int remote_compare_mails(const struct list_member *a, const struct list_member *b)
{
    const uint64_t x[] = {a->rcpt.foreign_alias != NULL, a->shard, a->account, (uint64_t)a->target->relayed};
    const uint64_t y[] = {b->rcpt.foreign_alias != NULL, b->shard, b->account, (uint64_t)b->target->relayed};
    int order = strcmp(remote_payer(a), remote_payer(b));
    for (size_t i = 0; i < sizeof(x) / sizeof(x[0]) && order == 0; i++) {
        order = compare_u64s(&x[i], &y[i]);
    }
    if (order != 0) {
        return order;
    }
    return strcmp(a->originator, b->originator);
}

static int remote_compare(const void *a, const void *b)
{
    const struct list_member *x = a;
    const struct list_member *y = b;
    const int order = remote_compare_mails(x, y);
    if (order != 0) {
        return order;
    }
    return strcmp(x->rcpt.domain, y->rcpt.domain);
}

/* The directory does not notice when a list names one address in two spellings. */
static void remotes_drop_duplicates(struct list_expansion *x)
{
    _Static_assert(offsetof(struct list_member, key) == 0, "compare_u64s compares the keys");
    size_t n = 0;
    qsort(x->remotes, x->n_remotes, sizeof(*x->remotes), compare_u64s);
    for (size_t i = 0; i < x->n_remotes; i++) {
        if (n == 0 || x->remotes[n - 1].key != x->remotes[i].key) {
            x->remotes[n++] = x->remotes[i];
        }
    }
    x->n_remotes = n;
}

/* --- charges --- */

/* The sender pays for one of the members that the list passes on. A parcel that has a reply was tried before, and that
 * attempt has charged the sender. */
static void remotes_charge_sender(const struct list_expansion *x)
{
    for (size_t i = 0; i < x->n_remotes && x->submit.charged.id.v != 0 && x->work->parcel->reply == NULL; i++) {
        if (x->remotes[i].rcpt.uncounted) {
            x->remotes[i].rcpt.uncounted = false;
            return;
        }
    }
}

/* Charges the domain for up to *io_n members, and sets *io_n to the number that its limit allows. The other members
 * wait until the counter has fallen. */
static enum err remotes_charge_domain(struct list_expansion *x, const char *domain, size_t *io_n)
{
    size_t paid = 0;
    for (size_t portion = *io_n; portion > 0; portion = size_min(portion, *io_n - paid)) {
        const struct send_passed_on charge = {domain, &x->submit.charged, (uint32_t)portion};
        const char *exceeded = NULL;
        SCOPED_ARENA(arena, LIST_STEP_ARENA_BYTES);
        TRY(send_limits_take_passed_on(x->backend, &x->submit.cfg->limits, charge, &arena, &exceeded));
        if (exceeded == NULL) {
            paid += portion;
            continue;
        }
        portion /= 2;
        if (portion == 0 && x->status == NULL) {
            x->reason = arena_strdup(&x->parcel->arena, exceeded);
            TRY_ALLOC(x->reason);
            x->status = "4.7.1";
            x->deferred = ERR_THROTTLED;
        }
    }
    *io_n = paid;
    return OK;
}

/* Charges for the members, and moves those that may be served now to the front. */
static enum err remote_batch_charge(struct list_expansion *x, struct list_member *members, size_t n,
                                    struct remote_batch *out)
{
    *out = (struct remote_batch){members, 0};
    for (size_t at = 0, end = 0; at < n; at = end) {
        const struct list_member *first = &members[at];
        while (end < n && members[end].rcpt.uncounted == first->rcpt.uncounted &&
               strcmp(remote_payer(&members[end]), remote_payer(first)) == 0) {
            end++;
        }
        size_t allowed = end - at;
        if (first->rcpt.uncounted) {
            TRY(remotes_charge_domain(x, remote_payer(first), &allowed));
        }
        memmove(&members[out->n], first, allowed * sizeof(*first));
        out->n += allowed;
    }
    return OK;
}

/* --- steps --- */

/* Takes the batch's first members that share a mail, and returns their number. */
static size_t remote_mail_take(struct list_step *step, struct remote_batch *batch, struct submit_rcpt *out)
{
    const struct list_member *first = batch->members;
    size_t n = 0;
    for (size_t bytes = 0; n < batch->n && bytes < MAIL_RCPT_BYTES_MAX && remote_compare_mails(first, &first[n]) == 0;
         n++) {
        out[n] = first[n].rcpt;
        step->members[step->served.n_members++] = first[n].key;
        bytes += strlen(out[n].address) + strlen(out[n].domain) + strlen(out[n].orcpt) + RCPT_BYTES;
    }
    batch->members += n;
    batch->n -= n;
    return n;
}

/* rcpts is scratch space for the whole batch. */
static enum err remote_mail_add(const struct list_expansion *x, struct list_step *step, struct remote_batch *batch,
                                struct submit_rcpt *rcpts)
{
    const struct list_member *first = batch->members;
    struct submit_mail mail = {.originator = first->originator,
                               .account = {first->account},
                               .shard = {first->shard},
                               .delivered_to = x->address,
                               .rcpts = rcpts,
                               .lists_charged = true,
                               .relayed = first->target->relayed && x->submit.kind != OUTGOING_SUBMISSION};
    mail.n_rcpts = remote_mail_take(step, batch, rcpts);
    step->submit.kept =
        x->submit.kind != OUTGOING_SUBMISSION && first->target->privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT;
    const size_t first_row = step->submit.n_mails;
    TRY(submit_add(&step->submit, &mail));
    for (size_t i = first_row; i < step->submit.n_mails; i++) {
        Pb__QueueMail *row = step->submit.mails[i];
        row->message->forwarder = first->target->alias; /* The trace shows the recipients only to this alias's owner. */
        row->message->named = (char *)(uintptr_t)x->given;
        step->bytes += pb__queue_mail__get_packed_size(row);
    }
    return OK;
}

static enum err remote_step_run(struct list_expansion *x, struct remote_batch *batch)
{
    struct list_step step;
    SCOPED_ARENA(arena, LIST_STEP_ARENA_BYTES);
    struct submit_rcpt *rcpts = arena_alloc(&arena, batch->n * sizeof(*rcpts));
    TRY_ALLOC(rcpts);
    TRY(list_step_begin(x, &arena, &step));
    while (batch->n > 0 && step.submit.n_mails < STEP_MAILS_MAX && step.bytes + MAIL_BYTES_MAX <= LIST_STEP_BYTES_MAX) {
        TRY(remote_mail_add(x, &step, batch, rcpts));
    }
    return list_step_commit(x, &step);
}

enum err list_remotes_serve(struct list_expansion *x)
{
    if (x->n_remotes == 0) {
        return OK;
    }
    remotes_drop_duplicates(x);
    for (size_t i = 0; i < x->n_remotes; i++) {
        TRY(remote_classify(x, &x->remotes[i]));
    }
    qsort(x->remotes, x->n_remotes, sizeof(*x->remotes), remote_compare);
    remotes_charge_sender(x);
    TRY(list_content_sign(x));
    for (size_t at = 0; at < x->n_remotes; at += LIST_STEP_MEMBERS_MAX) {
        struct remote_batch batch;
        TRY(remote_batch_charge(x, &x->remotes[at], size_min(x->n_remotes - at, LIST_STEP_MEMBERS_MAX), &batch));
        while (batch.n > 0) {
            TRY(remote_step_run(x, &batch));
        }
    }
    return OK;
}
