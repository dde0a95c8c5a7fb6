/* Serves the members that have a mailbox here, through their lists of senders and their scripts. The members are taken
 * shard by shard, so that those of one step share a stored body. */
#include <stdio.h>
#include <stdlib.h>

#include "frontend/backend/folders.h"
#include "frontend/mail/forward_owner.h"
#include "frontend/mail/local_count.h"
#include "frontend/relay/lists/list_expansion.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/list_pause.h"
#include "proto/mail/outcome.h"

#define STEP_ROWS_MAX 180             /* One request takes this many recipients whatever the size of its record. */
#define STEP_HANDOFFS_MAX 32          /* This bounds how long other mail waits behind the handoffs of one step. */
#define STEP_MS_MAX 5000              /* Slow scripts end a step early, long before pending deliveries expire. */
#define MEMBER_ROOM_BYTES (16 * 1024) /* A step takes another member only while this much room is left. */
#define MEMBER_JOURNALS_MAX 2         /* A member is covered by its own journal, and by that of its domain. */
#define ROW_BYTES_MAX 7168            /* The longest row of a recipient, without its outcome. */

struct mailbox_step {
    struct list_step step;
    Pb__Recipient rows[STEP_ROWS_MAX];
    struct script_decision decisions[STEP_ROWS_MAX];
    Pb__Recipient *here[STEP_ROWS_MAX];
    Pb__Recipient *away[STEP_ROWS_MAX]; /* The recipients of all handoffs, one handoff after the other. */
    size_t n_away;
    uint32_t wait[STEP_ROWS_MAX];
    Pb__Handoff handoffs[STEP_HANDOFFS_MAX];
    Pb__Handoff *handoff_list[STEP_HANDOFFS_MAX];
    size_t n_pending;
    struct local_count count; /* Its `cfg` is NULL if no member counts. */
    uint32_t n_counted;       /* Members that count towards the sender's limits. */
    uint64_t deadline_ms;
};

struct mailbox_cursor {
    size_t next;
    uint32_t silent_shard; /* A shard that has not answered in this attempt. 0: there is none. */
};

static int mailbox_compare(const void *a, const void *b)
{
    const uint32_t x = ((const struct list_member *)a)->target->shard;
    const uint32_t y = ((const struct list_member *)b)->target->shard;
    return (x > y) - (x < y);
}

/* --- one member --- */

static enum err mailbox_describe(const struct list_expansion *x, const Pb__ResolvedTarget *t,
                                 struct script_recipient *out)
{
    Pb__JunkCause junk;
    TRY(screen_user(&x->screen, t, &junk));
    *out = (struct script_recipient){.account = {.id = {t->account}, .shard = {t->shard}},
                                     .address = x->address,
                                     .mailbox = "",
                                     .junk = junk,
                                     .commit_shard = list_commit_shard(x),
                                     .pending_max = SCRIPT_PENDING_MAX,
                                     .has_vacation = t->has_vacation};
    (void)snprintf(out->account.name, sizeof(out->account.name), "%s", t->name);
    return OK;
}

static enum err mailbox_find_folder(const struct list_expansion *x, const char *detail,
                                    const struct script_recipient *r, struct arena *arena, Pb__Recipient *io)
{
    struct folder folder = {.name = ""};
    SCOPED_ARENA(scratch, LIST_STEP_ARENA_BYTES);
    if (r->junk != PB__JUNK_CAUSE__JUNK_NONE) {
        screen_describe(x->screen.cfg, r->junk, io);
        io->special_use = SPECIAL_USE_JUNK;
        TRY(folders_name_for_use(x->backend, &r->account, SPECIAL_USE_JUNK, &scratch, &folder.name));
    } else if (x->mail.cfg->detail_folders && detail[0] != '\0') {
        const enum err e = folders_find_for_detail(x->backend, &r->account, detail, &scratch, &folder);
        if (e == ERR_NOTFOUND || e == ERR_INVAL) {
            return OK;
        }
        TRY(e);
    }
    io->mailbox = arena_strdup(arena, folder.name);
    TRY_ALLOC(io->mailbox);
    return OK;
}

/* A user must not be able to keep a message out of the journal by blocking its sender. */
static enum err mailbox_journals_add(const struct list_expansion *x, struct mailbox_step *s,
                                     const Pb__ResolvedTarget *t, const struct script_recipient *r)
{
    const bool junk = r->junk == PB__JUNK_CAUSE__JUNK_BLOCKED ? x->screen.spam : r->junk != PB__JUNK_CAUSE__JUNK_NONE;
    const struct journal_rcpt to = {.address = x->address, .junk = junk};
    return journals_add_user(&s->step.journals, to, x->domain, t);
}

static enum err mailbox_decide(const struct list_expansion *x, struct mailbox_step *s, const Pb__ResolvedTarget *t,
                               Pb__Recipient *io)
{
    struct script_decision *decision = &s->decisions[io - s->rows];
    struct arena *arena = s->step.submit.arena;
    struct script_recipient r;
    TRY(mailbox_describe(x, t, &r));
    TRY(mailbox_journals_add(x, s, t, &r));
    TRY(mailbox_find_folder(x, t->detail, &r, arena, io));
    TRY(recipient_fields_choose(t, x->address, "", arena, &r.fields));
    recipient_fields_fill(r.fields, delivery_fields_offset(buf_slice(&x->mail.content->header)), io);
    r.forward_owner = forward_owner_of_mailbox(x->answer, t);
    if (r.forward_owner.account == 0) {
        r.forward_owner = forward_owner_of_parcel(x->work->parcel);
    }
    r.mailbox = io->mailbox;
    r.room_bytes = LIST_STEP_BYTES_MAX - ROW_BYTES_MAX - s->step.bytes - s->step.journals.bytes;
    if (t->has_sieve) {
        TRY(script_decide(&x->mail, &r, arena, decision));
    }
    io->account = t->account;
    io->late_digest = (ProtobufCBinaryData){x->late_digest.n, (uint8_t *)(uintptr_t)x->late_digest.p};
    io->expendable = screen_is_expendable(r.junk, x->submit.user_spam);
    io->member = io->alias_served = x->answer->n_targets > 1; /* A member who was just removed causes no bounce. */
    script_decision_fill(decision, io);
    s->step.op.outcomes = s->step.op.outcomes || decision->ran;
    s->step.bytes += decision->room_bytes;
    s->n_pending += decision->n_pending_ids;
    return OK;
}

static void mailbox_place(const struct list_expansion *x, struct mailbox_step *s, uint32_t shard, Pb__Recipient *row)
{
    Pb__OpSend *op = &s->step.op;
    if (row->failure != NULL || shard == x->work->shard) {
        op->wait[op->n_wait++] = (uint32_t)op->n_recipients;
        op->recipients[op->n_recipients++] = row;
        return;
    }
    if (op->n_handoffs == 0 || op->handoffs[op->n_handoffs - 1]->shard != shard) {
        Pb__Handoff *h = &s->handoffs[op->n_handoffs];
        pb__handoff__init(h);
        h->shard = shard;
        h->recipients = &s->away[s->n_away];
        op->handoffs[op->n_handoffs++] = h;
    }
    s->away[s->n_away++] = row;
    op->handoffs[op->n_handoffs - 1]->n_recipients++;
}

static enum err mailbox_is_counted(struct mailbox_step *s, const Pb__ResolvedTarget *t, bool *out)
{
    *out = false;
    if (s->count.cfg == NULL) {
        return OK;
    }
    return local_count_take(&s->count, t, out);
}

/* The row has the list's address, so a DSN does not show who the members are. */
static enum err mailbox_add(const struct list_expansion *x, struct mailbox_step *s, const struct list_member *m)
{
    const Pb__QueueRcpt *list = x->work->parcel->rcpts[0];
    Pb__Recipient *row = &s->rows[s->step.served.n_members];
    pb__recipient__init(row);
    row->address = x->address;
    row->orcpt = list->orcpt;
    row->notify = queue_notify_without_success(list->notify);
    row->failure = m->failure;
    if (m->failure == NULL) {
        bool counted;
        TRY(mailbox_is_counted(s, m->target, &counted));
        TRY(mailbox_decide(x, s, m->target, row));
        s->n_counted += counted;
    }
    mailbox_place(x, s, m->target->shard, row);
    s->step.bytes += pb__recipient__get_packed_size(row) - row->outcome.len + 2 * sizeof(m->key);
    s->step.members[s->step.served.n_members++] = m->key;
    return OK;
}

static enum err mailbox_add_journal_only(const struct list_expansion *x, struct mailbox_step *s,
                                         const struct list_member *m)
{
    struct journal_rcpt to = {.address = x->address, .junk = x->screen.spam};
    if (m->journal_address != NULL) {
        to.address = m->journal_address;
        TRY(journals_add_passed(&s->step.journals, to));
    } else {
        TRY(journals_add_user(&s->step.journals, to, x->domain, m->target));
    }
    s->step.bytes += sizeof(m->key);
    s->step.members[s->step.served.n_members++] = m->key;
    return OK;
}

/* A member that is left for the next attempt gets its journal copies then. */
static enum err mailbox_add_member(const struct list_expansion *x, struct mailbox_step *s, const struct list_member *m)
{
    const struct journals before = s->step.journals;
    enum err e;
    if (m->journal_only) {
        e = mailbox_add_journal_only(x, s, m);
    } else {
        e = mailbox_add(x, s, m);
    }
    if (e != OK) {
        s->step.journals = before;
    }
    return e;
}

/* --- steps --- */

static bool mailbox_step_is_full(const struct list_expansion *x, const struct mailbox_step *s)
{
    return s->step.served.n_members == STEP_ROWS_MAX || s->step.op.n_handoffs == STEP_HANDOFFS_MAX ||
           s->step.bytes + s->step.journals.bytes + MEMBER_ROOM_BYTES > LIST_STEP_BYTES_MAX ||
           s->step.journals.n_copies + MEMBER_JOURNALS_MAX > JOURNAL_COPIES_MAX ||
           s->n_pending + SCRIPT_PENDING_MAX > OUTCOME_REQUEST_PENDING_MAX ||
           relay_mono_ms(x->parcel->relay) > s->deadline_ms;
}

/* A member whose scripts cannot be read waits for the next attempt, and delays nobody in another shard. */
static void mailbox_step_fill(struct list_expansion *x, struct mailbox_step *s, struct mailbox_cursor *at)
{
    for (; at->next < x->n_mailboxes && !mailbox_step_is_full(x, s); at->next++) {
        const struct list_member *m = &x->mailboxes[at->next];
        if (at->silent_shard != 0 && m->target->shard == at->silent_shard) {
            continue;
        }
        const enum err e = mailbox_add_member(x, s, m);
        if (e != OK) {
            x->deferred = e;
        }
        if (e == ERR_UNAVAILABLE || e == ERR_TIMEOUT) {
            at->silent_shard = m->target->shard;
        }
    }
}

/* Storage counts the members for the account of the step's first mail. ERR_THROTTLED: that account or its tenant is on
 * hold. */
static enum err mailbox_step_commit(struct list_expansion *x, struct mailbox_step *s)
{
    Pb__QueueMail *first = s->step.submit.mails[0];
    if (s->n_counted > 0) {
        first->account = x->submit.charged.id.v;
        first->shard = x->submit.charged.shard.v;
        first->message->flags &= ~QUEUE_FLAG_FORWARDED;
        const enum err e = submit_add_counted(&s->step.submit, s->n_counted);
        if (s->step.submit.refusal != NULL) {
            return ERR_THROTTLED;
        }
        TRY(e);
    }
    return list_step_commit(x, &s->step);
}

static enum err mailbox_step_run(struct list_expansion *x, struct mailbox_cursor *at)
{
    SCOPED_ARENA(arena, LIST_STEP_ARENA_BYTES);
    struct mailbox_step *s = arena_zalloc(&arena, sizeof(*s));
    TRY_ALLOC(s);
    TRY(list_step_begin(x, &arena, &s->step));
    s->step.op.recipients = s->here;
    s->step.op.wait = s->wait;
    s->step.op.handoffs = s->handoff_list;
    s->deadline_ms = relay_mono_ms(x->parcel->relay) + STEP_MS_MAX;
    if (x->submit.charged.id.v != 0 && local_count_enabled(x->submit.cfg)) {
        /* RCPT has charged the sender once for a list of another customer. */
        s->count =
            (struct local_count){x->submit.cfg, x->submit.charged.name, x->domain, .paid = true, .list = x->address};
    }
    mailbox_step_fill(x, s, at);
    const enum err e = mailbox_step_commit(x, s);
    if (e == ERR_THROTTLED && s->n_counted > 0) {
        x->status = "4.7.1";
        x->reason = LIST_PAUSE_REASON;
    }
    for (size_t i = 0; i < s->step.served.n_members; i++) {
        send_limits_end_outcomes(x->backend, s->decisions[i].tickets, e);
    }
    return e;
}

/* Sends the vacation replies of members who forward without a copy. Their duplicate records prevent a second reply. */
static enum err mailboxes_answer(const struct list_expansion *x)
{
    for (size_t i = 0; i < x->answer->n_answering; i++) {
        struct script_recipient r;
        if (relay_scheduler_must_release(x->parcel)) {
            return ERR_SHUTDOWN;
        }
        TRY(mailbox_describe(x, x->answer->answering[i], &r));
        if (x->screen.asked != DMARC_POLICY_NONE) { /* An author who may be forged gets no reply. */
            r.junk = PB__JUNK_CAUSE__JUNK_DMARC;
        }
        TRY(script_answer(&x->mail, &r));
    }
    return OK;
}

enum err list_mailboxes_serve(struct list_expansion *x)
{
    struct mailbox_cursor at = {.next = 0};
    qsort(x->mailboxes, x->n_mailboxes, sizeof(*x->mailboxes), mailbox_compare);
    while (at.next < x->n_mailboxes) {
        TRY(mailbox_step_run(x, &at));
    }
    const enum err e = mailboxes_answer(x);
    if (e != OK) {
        x->deferred = e;
    }
    return OK;
}
