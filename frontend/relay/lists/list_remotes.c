/* Queues the mail for the members at other servers, and for the targets of members' forwards. */
#include <stdlib.h>

#include "frontend/relay/lists/list_expansion.h"
#include "proto/base/compare.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define STEP_MAILS_MAX 100
#define MAIL_RCPT_BYTES_MAX (16 * 1024) /* The limit for the recipients of one mail. */
#define MAIL_BYTES_MAX (MAIL_RCPT_BYTES_MAX + QUEUE_PREFIX_BYTES_MAX)
#define RCPT_BYTES 48 /* What a recipient takes beside its texts, if it needs a parcel of its own. */

struct remote_cursor {
    size_t next;
    size_t members_max;  /* The limit for the next step. It shrinks when the domain's limit is near. */
    bool sender_counted; /* The sender has been charged one recipient for all that the list passes on. */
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
    m->rcpt.notify = queue_notify_without_success(list->rcpts[0]->notify);
    m->rcpt.owner = submit_owner_of(t, true);
    if (m->rcpt.owner.account == 0 && list->privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN) {
        m->rcpt.owner = (struct submit_owner){list->privacy, list->owner, list->owner_shard};
    }
    m->originator = x->submit.kind == SUBMIT_USER ? user->name : t->alias;
    m->account = t->forwarder;
    m->shard = t->shard;
    if (user->id.v != 0) {
        m->account = user->id.v;
        m->shard = user->shard.v;
    }
    if (user->id.v != 0 && t->forwarder == 0) {
        TRY(submit_target_is_own(x->backend, user->name, x->domain, t, &own));
    }
    m->passed_on = !own;
    return OK;
}

/* Returns 0 for members that can share a mail. */
static int remote_compare_mails(const struct list_member *a, const struct list_member *b)
{
    const uint64_t x[] = {a->passed_on, a->shard, a->account, (uint64_t)a->target->relayed};
    const uint64_t y[] = {b->passed_on, b->shard, b->account, (uint64_t)b->target->relayed};
    for (size_t i = 0; i < sizeof(x) / sizeof(x[0]); i++) {
        if (x[i] != y[i]) {
            return compare_u64s(&x[i], &y[i]);
        }
    }
    const int order = strcmp(a->originator, b->originator);
    if (order != 0) {
        return order;
    }
    return strcmp(mail_address_domain(a->target->alias), mail_address_domain(b->target->alias));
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

/* --- steps --- */

/* Takes the next members that share a mail, and returns their number. */
static size_t remote_mail_take(const struct list_expansion *x, struct list_step *step, struct remote_cursor *at,
                               struct submit_rcpt *out)
{
    const struct list_member *first = &x->remotes[at->next];
    size_t n = 0;
    for (size_t bytes = 0; at->next < x->n_remotes && step->served.n_members < at->members_max &&
                           bytes < MAIL_RCPT_BYTES_MAX && remote_compare_mails(first, &first[n]) == 0;
         at->next++, n++) {
        out[n] = first[n].rcpt;
        step->members[step->served.n_members++] = first[n].key;
        bytes += strlen(out[n].address) + strlen(out[n].domain) + strlen(out[n].orcpt) + RCPT_BYTES;
    }
    return n;
}

/* rcpts is scratch space for a whole step. Adds the recipients that the list's domain is charged for to *io_passed_on.
 */
static enum err remote_mail_add(const struct list_expansion *x, struct list_step *step, struct remote_cursor *at,
                                struct submit_rcpt *rcpts, uint32_t *io_passed_on)
{
    const struct list_member *first = &x->remotes[at->next];
    struct submit_mail mail = {.originator = first->originator,
                               .account = {first->account},
                               .shard = {first->shard},
                               .delivered_to = x->address,
                               .rcpts = rcpts,
                               .passed_on = first->passed_on,
                               .relayed = first->target->relayed && x->submit.kind != SUBMIT_USER};
    mail.n_rcpts = remote_mail_take(x, step, at, rcpts);
    if (mail.passed_on) {
        mail.uncounted = (uint32_t)mail.n_rcpts - !at->sender_counted;
        at->sender_counted = true;
    }
    *io_passed_on += mail.uncounted;
    step->submit.kept = x->submit.kind != SUBMIT_USER && first->target->privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT;
    TRY(submit_add(&step->submit, &mail));
    Pb__QueueMail *row = step->submit.mails[step->submit.n_mails - 1];
    row->message->forwarder = first->target->alias; /* The trace shows the recipients only to this alias's owner. */
    row->message->named = x->address;
    step->bytes += pb__queue_mail__get_packed_size(row);
    return OK;
}

static bool remote_step_is_full(const struct list_step *step, const struct remote_cursor *at)
{
    return step->served.n_members == at->members_max || step->submit.n_mails == STEP_MAILS_MAX ||
           step->bytes + MAIL_BYTES_MAX > LIST_STEP_BYTES_MAX;
}

/* A smaller step may still fit into the limit. The other members wait until the counter has fallen. */
static enum err remote_step_shrink(struct list_expansion *x, size_t members, const char *exceeded,
                                   struct remote_cursor *io)
{
    io->members_max = members / 2;
    if (io->members_max > 0) {
        return OK;
    }
    x->reason = arena_strdup(&x->parcel->arena, exceeded);
    TRY_ALLOC(x->reason);
    x->status = "4.7.1";
    return ERR_THROTTLED;
}

static enum err remote_step_run(struct list_expansion *x, struct remote_cursor *io)
{
    struct remote_cursor at = *io;
    struct send_passed_on passed_on = {.domain = x->domain, .sender = &x->submit.charged};
    const char *exceeded = NULL;
    struct list_step step;
    SCOPED_ARENA(arena, LIST_STEP_ARENA_BYTES);
    struct submit_rcpt *rcpts = arena_alloc(&arena, at.members_max * sizeof(*rcpts));
    TRY_ALLOC(rcpts);
    TRY(list_step_begin(x, &arena, &step));
    while (at.next < x->n_remotes && !remote_step_is_full(&step, &at)) {
        TRY(remote_mail_add(x, &step, &at, rcpts, &passed_on.recipients));
    }
    TRY(send_limits_take_passed_on(x->backend, &x->submit.cfg->limits, passed_on, &arena, &exceeded));
    if (exceeded != NULL) {
        return remote_step_shrink(x, step.served.n_members, exceeded, io);
    }
    *io = at;
    return list_step_commit(x, &step);
}

enum err list_remotes_serve(struct list_expansion *x)
{
    /* A parcel that has a reply was tried before, and that attempt has charged the sender. */
    struct remote_cursor at = {.members_max = LIST_STEP_MEMBERS_MAX,
                               .sender_counted = x->submit.charged.id.v == 0 || x->work->parcel->reply != NULL};
    if (x->n_remotes == 0) {
        return OK;
    }
    remotes_drop_duplicates(x);
    for (size_t i = 0; i < x->n_remotes; i++) {
        TRY(remote_classify(x, &x->remotes[i]));
    }
    qsort(x->remotes, x->n_remotes, sizeof(*x->remotes), remote_compare);
    TRY(submit_content_of_list(x->content, x->mail.content, x->mail.id, x->mail.cfg->hostname));
    while (at.next < x->n_remotes) {
        TRY(remote_step_run(x, &at));
    }
    return OK;
}
