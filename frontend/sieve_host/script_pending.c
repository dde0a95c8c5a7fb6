#include "frontend/sieve_host/script_pending.h"

#include "frontend/backend/settings.h"
#include "frontend/mail/brand.h"
#include "frontend/mail/downgrade.h"
#include "frontend/mail/submit.h"
#include "frontend/mail/upload_whole.h"
#include "frontend/sieve/calls/generated_call.h"
#include "frontend/sieve/sieve_notice.h"
#include "frontend/sieve_host/script_dup_records.h"
#include "frontend/sieve_host/script_log.h"
#include "frontend/sieve_host/script_queue.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"

#define OUTCOME_BYTES_MAX (48 * 1024) /* beside a body and a record in one frame */
#define REQUEST_BYTES_MAX (1024 * 1024)
#define ANSWERED_AUTOMATIC_S (7 * 24 * 3600) /* longer than servers try a message before they bounce it */
#define FALLBACK_S (60 * 24 * 3600)          /* the posts of a message may be refused weeks apart, if a shard is down */

enum err script_pending_pack(const Pb__Outcome *outcome, struct arena *arena, ProtobufCBinaryData *out)
{
    size_t bytes = pb__outcome__get_packed_size(outcome);
    if (bytes > OUTCOME_BYTES_MAX) {
        return ERR_LIMIT;
    }
    uint8_t *packed = arena_alloc(arena, bytes + 1);
    TRY_ALLOC(packed);
    *out = (ProtobufCBinaryData){.len = pb__outcome__pack(outcome, packed), .data = packed};
    return OK;
}

static bool pending_are_used_up(const struct script_pending *pending_ids)
{
    return pending_ids->out != NULL &&
           pending_ids->out->n_pending_ids >= size_min(SCRIPT_PENDING_MAX, pending_ids->plan->recipient->pending_max);
}

static enum err commit_pending(const struct script_pending *pending_ids, struct shard_id shard, Pb__OpDeliver op,
                               const struct spooled_message *content, struct arena *arena)
{
    const struct script_plan *p = pending_ids->plan;
    const Pb__OpDeliverResult *result;
    const struct upload_request req = UPLOAD_REQUEST(deliver, op, &result);
    Pb__Handoff handoff = PB__HANDOFF__INIT;
    SCOPED_REPLY(reply);
    if (pending_are_used_up(pending_ids)) {
        return ERR_LIMIT;
    }
    handoff.shard = shard.v;
    handoff.recipients = op.recipients;
    handoff.n_recipients = op.n_recipients;
    op.n_recipients = 0;
    op.handoffs = (Pb__Handoff *[]){&handoff};
    op.n_handoffs = 1;
    op.pending = true;
    TRY(upload_spooled(p->host->backend, &p->recipient->commit_shard, content, &req, arena, &reply));
    pending_ids->out->pending_ids[pending_ids->out->n_pending_ids++] = result->pending_id;
    return OK;
}

static enum err commit_at_once(const struct script_plan *p, Pb__OpDeliver op, const struct spooled_message *content,
                               struct arena *arena)
{
    const struct upload_request req = UPLOAD_REQUEST(deliver, op, NULL);
    SCOPED_REPLY(reply);
    return upload_spooled(p->host->backend, &p->recipient->commit_shard, content, &req, arena, &reply);
}

/* A copy in another user's shared folder also names the script's owner, to whom the message was delivered. */
static void request_delivery_fields(const struct script_plan *p, const struct spooled_message *content,
                                    Pb__Recipient *io)
{
    struct recipient_fields fields = p->recipient->fields;
    if (fields.delivered_to == NULL) {
        fields.delivered_to = p->host->account->name;
    }
    if (backend_has(p->host->backend, FEATURE_DELIVERED_TO) && p->recipient->long_fields.n == 0) {
        recipient_fields_fill(fields, delivery_fields_offset(buf_slice(&content->header)), io);
    }
}

/* Whose outcome it is. */
struct outcome_owner {
    const struct account_ref *account;
    Pb__Post *post; /* NULL unless that is the owner of a share */
};

static enum err commit_outcome(const struct script_pending *pending_ids, struct outcome_owner owner,
                               Pb__Outcome *outcome, const struct spooled_message *content, enum outgoing_kind kind)
{
    struct script_plan *p = pending_ids->plan;
    const struct account_ref *account = owner.account;
    struct submit from = {.cfg = p->mail->cfg->submit, .kind = kind, .sender_proven = p->mail->vouched};
    Pb__Origin origin;
    Pb__Recipient row = PB__RECIPIENT__INIT;
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    SCOPED_ARENA(arena, REQUEST_BYTES_MAX);
    if (outcome->n_unless == 0 && pending_ids->condition != NULL && account == p->host->account) {
        outcome->unless = pending_ids->condition->unless;
        outcome->n_unless = pending_ids->condition->n_unless;
    }
    outcome->message = pending_ids->run;
    TRY(script_pending_pack(outcome, &arena, &row.outcome));
    row.has_outcome = true;
    row.post = owner.post;
    row.expendable = kind == OUTGOING_REPLY || screen_is_expendable(p->recipient->junk, false);
    row.account = account->id.v;
    row.address = (char *)(uintptr_t)p->recipient->address;
    if (kind != OUTGOING_REPLY) {
        request_delivery_fields(p, content, &row);
        screen_describe(submit_screen_config(from.cfg), p->recipient->junk, &row);
        from.unproven_authors = p->mail->unproven_authors;
    }
    op.recipients = (Pb__Recipient *[]){&row};
    op.n_recipients = 1;
    op.reverse_path = (char *)(uintptr_t)p->mail->reverse_path;
    op.id = (char *)(uintptr_t)p->mail->id;
    op.outcomes = true;
    submit_set_origin(&from, &origin, &op);
    if (pending_ids->out == NULL) {
        return commit_at_once(p, op, content, &arena);
    }
    return commit_pending(pending_ids, account->shard, op, content, &arena);
}

static enum err commit_with_version(const struct script_pending *pending_ids, struct outcome_owner owner,
                                    Pb__Outcome *outcome, const struct script_version *v)
{
    struct spooled_message content;
    SCOPED(spooled_fini) struct spooled_message scratch;
    spooled_init(&scratch, pending_ids->plan->mail->cfg->spool);
    TRY(script_plan_content(pending_ids->plan, v, &scratch, &content));
    return commit_outcome(pending_ids, owner, outcome, &content, OUTGOING_REDIRECT);
}

enum err script_pending_commit_version(const struct script_pending *pending_ids, struct script_version *v)
{
    if (v->outcome.n_copies + v->outcome.n_mails + v->outcome.n_dup_records == 0 && v->outcome.count == NULL) {
        return OK;
    }
    return commit_with_version(pending_ids, (struct outcome_owner){.account = pending_ids->plan->host->account},
                               &v->outcome, v);
}

enum err script_pending_commit_charged(const struct script_pending *pending_ids, struct script_version *v)
{
    Pb__QueueMail *mails[OUTCOME_MAILS_MAX];
    Pb__Outcome theirs = PB__OUTCOME__INIT;
    size_t n_own = 0;
    if (v->charged.id.v == 0 || v->charged.id.v == pending_ids->plan->host->account->id.v) {
        return OK;
    }
    theirs.mails = mails;
    for (size_t i = 0; i < v->outcome.n_mails; i++) {
        Pb__QueueMail *mail = v->outcome.mails[i];
        if (mail->account == v->charged.id.v && theirs.n_mails < OUTCOME_MAILS_MAX) {
            mails[theirs.n_mails++] = mail;
        } else {
            v->outcome.mails[n_own++] = mail;
        }
    }
    v->outcome.n_mails = n_own;
    return commit_with_version(pending_ids, (struct outcome_owner){.account = &v->charged}, &theirs, v);
}

/* --- posts --- */

static const char *or_inbox(const char *mailbox)
{
    return mailbox[0] == '\0' ? "INBOX" : mailbox;
}

static bool plan_keeps(const struct script_plan *p)
{
    for (uint32_t i = 0; i < p->n_versions; i++) {
        const Pb__Outcome *o = &p->versions[i].outcome;
        for (size_t k = 0; k < o->n_copies; k++) {
            if (strcmp(or_inbox(o->copies[k]->mailbox), or_inbox(p->recipient->mailbox)) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* The message is kept once, however many posts are refused: their fallbacks count as duplicates of each other. */
static enum err fallback_pack(const struct script_pending *pending_ids, uint32_t post, ProtobufCBinaryData *out)
{
    struct script_plan *p = pending_ids->plan;
    const struct sieve_dup_record once = {.key = slice_make(&pending_ids->run, sizeof(pending_ids->run)),
                                          .seconds = FALLBACK_S};
    Pb__OutcomeCopy keep = *p->posts[post].copy;
    Pb__Outcome outcome = PB__OUTCOME__INIT;
    script_plan_set_kept(p, &keep);
    outcome.copies = (Pb__OutcomeCopy *[]){&keep};
    outcome.n_copies = plan_keeps(p) ? 0 : 1;
    outcome.message = pending_ids->run + post;
    if (outcome.n_copies > 0 && p->n_posts > 1) {
        TRY(script_plan_dup_records(p, &once, 1, &outcome));
        TRY(script_plan_unless(p, &outcome));
    }
    return script_pending_pack(&outcome, p->host->arena, out);
}

static enum err actor_of(const struct script_host *h, const struct account_ref *owner, ProtobufCBinaryData *out)
{
    Pb__Actor actor = PB__ACTOR__INIT;
    TRY(backend_actor(h->backend, owner->actor, h->arena, &actor));
    out->data = arena_alloc(h->arena, pb__actor__get_packed_size(&actor));
    TRY_ALLOC(out->data);
    out->len = pb__actor__pack(&actor, out->data);
    return OK;
}

enum err script_pending_commit_posts(const struct script_pending *pending_ids)
{
    struct script_plan *p = pending_ids->plan;
    for (uint32_t i = 0; i < p->n_posts; i++) {
        Pb__Outcome outcome = PB__OUTCOME__INIT;
        Pb__Post post = PB__POST__INIT;
        outcome.copies = &p->posts[i].copy;
        outcome.n_copies = 1;
        post.shard = p->host->account->shard.v;
        TRY(actor_of(p->host, p->posts[i].owner, &post.actor));
        TRY(fallback_pack(pending_ids, i, &post.fallback));
        TRY(commit_with_version(pending_ids, (struct outcome_owner){p->posts[i].owner, &post}, &outcome,
                                p->posts[i].version));
    }
    return OK;
}

/* --- generated messages --- */

/* A generated message that leaves is downgraded before it is signed, as a user's own mail is. */
static enum err generated_spool(const struct sieve_generated *generated, const struct submit_rcpts *to,
                                struct spooled_message *io)
{
    const struct downgrade_config config = {
        .write = spooled_append, .user = io, .place = io->body.place, .utf8 = true, .keep_signed = true};
    TRY(spooled_append(io, slice_str("Return-Path: <")));
    TRY(spooled_append(io, slice_str(generated->reverse_path)));
    TRY(spooled_append(io, slice_str(">\r\n")));
    return submit_rcpts_leave(to) ? downgrade_whole(&config, generated->text) : spooled_append(io, generated->text);
}

/* Returns whether a notice goes only to the recipient's mailbox, without following a forward. That applies to the
 * refusal of a private forward, and to a problem notice, which quotes the script, if the owner's text may not leave. */
static bool generated_stays(const struct script_plan *p, enum outgoing_kind kind,
                            const struct sieve_generated *generated)
{
    return (generated->kind == SIEVE_GENERATED_REFUSAL && p->recipient->forward_owner.account != 0) ||
           (generated->kind == SIEVE_GENERATED_PROBLEM && kind == OUTGOING_SYSTEM_REPLY);
}

static enum err generated_address(struct script_plan *p, enum outgoing_kind kind,
                                  const struct sieve_generated *generated, const char *notify,
                                  struct submit_rcpts *io_to, Pb__Outcome *io)
{
    for (uint32_t i = 0; i < generated->n_to; i++) {
        const struct sieve_address to = {.address = generated->to[i], .notify = notify, .ret = ""};
        enum err e = generated_stays(p, kind, generated) ? script_queue_add_mailbox(p, to.address, io_to)
                                                         : script_queue_add(p, OUTGOING_REPLY, &to, io_to);
        if (e == ERR_NOTFOUND || e == ERR_PERM || e == ERR_LIMIT) {
            script_log_unsent(p, to.address, e);
        } else {
            TRY(e);
        }
    }
    enum err e = script_plan_count(p, "letters of the hour", (uint32_t)io_to->n, p->mail->cfg->generated_hour, io);
    if (e == ERR_THROTTLED) {
        script_log_unsent(p, generated->to[0], e);
        io_to->n = 0;
        return OK;
    }
    return e;
}

/* For sieve.reply_sender=user. A generated message with a sender can be bounced or refused, and so can the answer to
 * that. So only one message a week that answers automatic mail gets a sender; *out_dup_record remembers it. */
static enum err generated_give_sender(const struct script_plan *p, struct sieve_generated *io,
                                      struct sieve_dup_record *out_dup_record)
{
    const struct sieve_facts *facts = p->job->facts;
    uint32_t answered = 0;
    if (!p->mail->cfg->generated_from_user || io->reverse_path[0] != '\0' || io->n_to == 0 || io->hides_owner) {
        return OK;
    }
    if (facts->occasion == SIEVE_AT_DELIVERY &&
        (facts->from[0] == '\0' || generated_is_auto_submitted(p->job->message->header))) {
        *out_dup_record =
            (struct sieve_dup_record){.key = slice_str("answered automatic mail"), .seconds = ANSWERED_AUTOMATIC_S};
        TRY(script_dup_records_read(p->host->backend, p->host->account, out_dup_record->key, &answered));
    }
    if (answered == 0) {
        io->reverse_path = io->author;
    }
    return OK;
}

/* notify: as NOTIFY has it. dup_record: one more to leave, unless its time is 0. */
static enum err commit_generated(const struct script_pending *pending_ids, enum outgoing_kind kind,
                                 const struct sieve_generated *generated, const char *notify,
                                 struct sieve_dup_record dup_record)
{
    struct script_plan *p = pending_ids->plan;
    Pb__Outcome outcome = PB__OUTCOME__INIT;
    struct submit_rcpts to = {.n = 0};
    p->refusal = NULL;
    TRY(generated_address(p, kind, generated, notify, &to, &outcome));
    if (to.n == 0 && generated->n_to > 0) {
        return OK;
    }
    SCOPED(spooled_fini) struct spooled_message content = {.body.fd = -1};
    spooled_init(&content, p->mail->cfg->spool);
    TRY(generated_spool(generated, &to, &content));
    if (to.n > 0) {
        TRY(script_queue_generated(p, kind, generated, &to, &content, &outcome));
    }
    if (p->refusal != NULL) {
        script_log_refused(p, generated->to[0], p->refusal);
        return OK;
    }
    if (generated->fcc != NULL) {
        TRY(script_plan_copy(p, NULL, generated->fcc, &outcome));
    }
    TRY(script_plan_dup_records(p, (struct sieve_dup_record[]){generated->once, dup_record}, 2, &outcome));
    TRY(script_plan_unless(p, &outcome));
    outcome.n_unless -= dup_record.seconds > 0;
    enum err e = commit_outcome(pending_ids, (struct outcome_owner){.account = p->host->account}, &outcome, &content,
                                OUTGOING_REPLY);
    if (e == ERR_THROTTLED && to.n > 0) { /* storage's limit for MX frontends must not delay the message itself */
        script_log_unsent(p, generated->to[0], e);
        return OK;
    }
    return e;
}

enum outgoing_kind script_reply_kind(const struct sieve_action *action)
{
    if (sieve_action_is_of_vacation(action)) {
        return OUTGOING_AWAY_REPLY;
    }
    /* A global script's reply counts as the owner's if it could quote header fields that the owner's script has added.
     */
    return action->by_owner || action->header_before_owner.n > 0 ? OUTGOING_REPLY : OUTGOING_SYSTEM_REPLY;
}

enum err script_pending_commit_generated(const struct script_pending *pending_ids, enum outgoing_kind kind,
                                         const struct sieve_generated *generated)
{
    struct sieve_generated sent = *generated;
    struct sieve_dup_record dup_record = {.seconds = 0};
    TRY(generated_give_sender(pending_ids->plan, &sent, &dup_record));
    bool given = sent.reverse_path != generated->reverse_path;
    return commit_generated(pending_ids, kind, &sent, given ? "NEVER" : "", dup_record); /* RFC 3834, 3.3 */
}

/* brand may be NULL. */
static enum err problem_notice_write(struct script_plan *p, const Pb__Brand *brand, struct sieve_generated *out)
{
    SCOPED_BUF(signature, REQUEST_BYTES_MAX);
    TRY(brand_put_signature(&signature, brand));
    const struct sieve_notice_brand by = {slice_str(brand != NULL ? brand->name : ""), buf_slice(&signature)};
    return sieve_notice_problem(p->job->facts, p->job->message, p->failed, &p->problem, by, p->host->arena, out);
}

/* The operator reads of a global script's problem in the log; the owner could do nothing about it. */
static enum err notify_owner(const struct script_pending *pending_ids)
{
    struct script_plan *p = pending_ids->plan;
    struct sieve_generated notice;
    uint32_t told;
    if (p->failed == NULL || p->failed->location != SIEVE_PERSONAL || pending_are_used_up(pending_ids)) {
        return OK;
    }
    TRY(problem_notice_write(p, NULL, &notice));
    TRY(script_dup_records_read(p->host->backend, p->host->account, notice.once.key, &told));
    if (told > 0) {
        return OK;
    }
    /* Only now, so that deliveries without a notice do not ask for it. */
    const Pb__Brand *brand = settings_brand(p->host->backend, p->job->facts->owner, p->host->arena);
    if (brand != NULL) {
        TRY(problem_notice_write(p, brand, &notice));
    }
    TRY(script_pending_commit_generated(pending_ids, OUTGOING_REPLY, &notice));
    if (p->refusal == NULL) {
        return OK;
    }
    return script_pending_commit_generated(pending_ids, OUTGOING_SYSTEM_REPLY, &notice);
}

enum err script_pending_commit_all_generated(const struct script_pending *pending_ids,
                                             const struct sieve_result *result)
{
    for (uint32_t i = 0; i < result->n_actions; i++) {
        const struct sieve_action *action = &result->actions[i];
        if (sieve_action_is_of_vacation(action) && pending_are_used_up(pending_ids)) {
            continue; /* an error would cancel the owner's rules */
        }
        if (action->kind == SIEVE_ACTION_GENERATED && !pending_ids->plan->files_junk) {
            TRY(script_pending_commit_generated(pending_ids, script_reply_kind(action), &action->generated));
        }
    }
    return notify_owner(pending_ids);
}
