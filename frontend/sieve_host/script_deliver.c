#include "frontend/sieve_host/script_deliver.h"

#include "frontend/mail/submit.h"
#include "frontend/mail/upload_whole.h"
#include "frontend/sieve_host/script_dup_records.h"
#include "frontend/sieve_host/script_log.h"
#include "frontend/sieve_host/script_pending.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/queue.h"

#define ROOM_BYTES (48 * 1024)
#define DAY_S (24 * 3600)

static struct script_mail mail_unauthenticated(const struct script_config *cfg, const char *id,
                                               const char *reverse_path, struct spooled_message *content)
{
    return (struct script_mail){.cfg = cfg,
                                .content = content,
                                .id = id,
                                .reverse_path = reverse_path,
                                .login = "",
                                .remote_host = "",
                                .remote_ip = ""};
}

static enum err commit_delivery(const struct script_config *cfg, const struct script_delivery *d,
                                const struct script_decision *decision, const struct spooled_message *mail,
                                struct arena *arena)
{
    Pb__Recipient row = PB__RECIPIENT__INIT;
    Pb__Recipient *rows[] = {&row};
    Pb__Handoff handoff = PB__HANDOFF__INIT;
    Pb__Handoff *handoffs[] = {&handoff};
    Pb__QueueMail *mails[1];
    Pb__OpSend op = PB__OP_SEND__INIT;
    const struct upload_request req = UPLOAD_REQUEST(send, op, NULL);
    SCOPED_REPLY(reply);
    row.account = d->account.id.v;
    row.address = (char *)(uintptr_t)d->address;
    row.mailbox = (char *)(uintptr_t)d->mailbox;
    row.special_use = folders_use_to_request(cfg->backend, d->junk ? SPECIAL_USE_JUNK : SPECIAL_USE_NONE);
    screen_describe(submit_screen_config(cfg->submit), d->junk, &row);
    row.notice = d->notice;
    row.expendable = d->expendable;
    if (backend_has(cfg->backend, FEATURE_DELIVERED_TO)) {
        recipient_fields_fill(d->fields, delivery_fields_offset(buf_slice(&mail->header)), &row);
    }
    if (d->inherited) {
        struct slice digest;
        TRY(spooled_late_digest(mail, arena, &digest));
        row.late_digest = (ProtobufCBinaryData){digest.n, (uint8_t *)(uintptr_t)digest.p};
    }
    script_decision_fill(decision, &row);
    op.outcomes = decision->ran;
    op.id = (char *)(uintptr_t)d->id;
    op.reverse_path = (char *)(uintptr_t)d->reverse_path;
    op.settles = d->settles;
    op.n_settles = d->n_settles;
    if (d->account.shard.v == d->commit_shard.shard.v || d->account.id.v == d->commit_shard.account.v) {
        op.recipients = rows;
        op.n_recipients = 1;
    } else {
        handoff.shard = d->account.shard.v;
        handoff.recipients = rows;
        handoff.n_recipients = 1;
        op.handoffs = handoffs;
        op.n_handoffs = 1;
        row.notify = d->notify;
    }
    if (op.n_handoffs > 0 && d->told != NULL) {
        TRY(submit_row_for_notices(d->told, mail, arena, &mails[0]));
        op.mails = mails;
        op.n_mails = 1;
    }
    return upload_spooled(cfg->backend, &d->commit_shard, mail, &req, arena, &reply);
}

/* Storage checks and writes the duplicate record in the entry that stores the copy, so relays need not agree. */
static enum err decide_daily(const struct script_delivery *d, struct arena *arena, struct script_decision *io)
{
    struct u128 key = script_dup_records_key(d->daily_key);
    Pb__OutcomeCopy copy = PB__OUTCOME_COPY__INIT;
    Pb__OutcomeDupRecord record = PB__OUTCOME_DUP_RECORD__INIT;
    Pb__Outcome outcome = PB__OUTCOME__INIT;
    record.key = (ProtobufCBinaryData){sizeof(key.b), key.b};
    record.seconds = DAY_S;
    outcome.copies = (Pb__OutcomeCopy *[]){&copy};
    outcome.dup_records = (Pb__OutcomeDupRecord *[]){&record};
    outcome.unless = &record.key;
    outcome.n_copies = outcome.n_dup_records = outcome.n_unless = 1;
    outcome.message = rng_u64(rng_system());
    io->ran = true;
    return script_pending_pack(&outcome, arena, &io->outcome);
}

enum err script_deliver(const struct script_config *cfg, const struct script_delivery *d, struct spooled_message *mail,
                        struct arena *arena, const char **out_reason)
{
    struct script_mail m = mail_unauthenticated(cfg, d->id, d->reverse_path, mail);
    m.flags = d->flags;
    m.submitter = d->submitter;
    m.given = d->given;
    m.unproven_authors = d->unproven_authors;
    m.user_spam = d->user_spam;
    m.vouched = (d->flags & (QUEUE_FLAG_NO_DSN | QUEUE_FLAG_OWNER_TOLD)) == 0;
    const struct script_recipient r = {.account = d->account,
                                       .fields = d->fields,
                                       .address = d->address,
                                       .forward_owner = d->forward_owner,
                                       .mailbox = d->mailbox,
                                       .junk = d->junk,
                                       .commit_shard = d->commit_shard,
                                       .alone = true,
                                       .refusable = true,
                                       .refuses_by_dsn = true,
                                       .room_bytes = ROOM_BYTES,
                                       .pending_max = SCRIPT_PENDING_MAX,
                                       .has_vacation = d->has_vacation};
    struct script_decision decision = {.ran = false};
    if (d->daily_key.n > 0) {
        TRY(decide_daily(d, arena, &decision));
    } else if (d->has_sieve) {
        TRY(script_decide(&m, &r, arena, &decision));
    }
    if (decision.refusal != NULL) {
        *out_reason = decision.refusal;
        return ERR_PERM;
    }
    enum err e = commit_delivery(cfg, d, &decision, mail, arena);
    send_limits_end_outcomes(cfg->backend, decision.tickets, e);
    return e;
}

static enum err send_for_stored(const struct script_config *cfg, struct account_ref *a, const struct sieve_job *job,
                                const struct sieve_result *result, const struct spooled_message *mail, bool *out_keep)
{
    /* A user can store any Return-Path, so mail leaves in the user's own name (RFC 6785, 3.4). */
    struct script_mail m =
        mail_unauthenticated(cfg, job->facts->unique, a->name, (struct spooled_message *)(uintptr_t)mail);
    m.login = m.submitter = a->name;
    m.vouched = true;
    const struct script_recipient r = {
        .address = a->name, .mailbox = "", .commit_shard = {.shard = a->shard, .account = a->id, .stays = true}};
    struct script_host host;
    struct script_plan plan = {.mail = &m, .recipient = &r, .host = &host, .job = job, .skips_copies = true};
    const struct script_pending pending_ids = {.plan = &plan, .run = rng_u64(rng_system())};
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    plan.lasting = &arena;
    script_host_init(&host, cfg->backend, a, cfg->shared_prefix, &arena);
    TRY(script_plan_make(&plan, result));
    for (uint32_t i = 0; i < plan.n_versions; i++) {
        TRY(script_pending_commit_version(&pending_ids, &plan.versions[i]));
    }
    TRY(script_pending_commit_all_generated(&pending_ids, result));
    send_limits_end_outcomes(cfg->backend, plan.tickets, OK);
    script_log_run(&plan, result);
    *out_keep = plan.must_keep;
    return OK;
}

enum err script_send(const struct script_config *cfg, struct account_ref *a, const struct sieve_job *job,
                     const struct sieve_result *result, const struct spooled_message *mail, struct script_sent *out)
{
    const struct outgoing_mail all = {.cfg = cfg->submit,
                                      .kind = OUTGOING_IMAP_SCRIPT,
                                      .originator = a->name,
                                      .account = a->id,
                                      .shard = a->shard,
                                      .submitter = a->name,
                                      .login = &a->grant};
    struct script_sent sent = {.sends = mail != NULL};
    for (uint32_t i = 0; i < result->n_actions; i++) {
        sent.sends = sent.sends || result->actions[i].kind == SIEVE_ACTION_GENERATED;
    }
    if (sent.sends) {
        TRY(outgoing_refusal(&all, &sent.refusal));
    }
    if (sent.refusal != NULL) {
        sent.must_keep = mail != NULL;
    } else if (sent.sends || result->failed != NULL) {
        TRY(send_for_stored(cfg, a, job, result, mail, &sent.must_keep));
    }
    *out = sent;
    return OK;
}
