#include "frontend/sieve_host/script_decide.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/mail/identity.h"
#include "frontend/mail/forward_owner.h"
#include "frontend/sieve/sieve_notice.h"
#include "frontend/sieve_host/script_log.h"
#include "frontend/sieve_host/script_pending.h"
#include "frontend/sieve_host/script_queue.h"
#include "frontend/sieve_host/script_redirect.h"
#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_vacation.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"
#include "proto/message/utf8.h"

#define DEFAULT_REFUSAL "the recipient refuses this message"
#define FORWARD_NOTICE_S (24 * 3600)
#define REFUSAL_BYTES_MAX 400 /* fits into a reply */
/* A run may use its arena up. The programs and the plan must still find room. */
#define SCRATCH_BYTES_MAX (SIEVE_ARENA_BYTES + SCRIPT_CHAIN_MAX * SIEVE_PROGRAM_BYTES_MAX)

struct deciding {
    const struct script_mail *mail;
    const struct script_recipient *recipient;
    struct arena *lasting; /* the caller's */
    struct arena scratch;  /* of the scripts and the plan */
    struct arena runs[2];
    struct account_ref account;
    struct script_host host;
    struct sieve_script scripts[SCRIPT_CHAIN_MAX];
    struct sieve_message message;
    uint8_t delivery_fields[DELIVERY_FIELDS_BYTES_MAX];
    struct sieve_facts facts;
    struct sieve_job job;
    struct sieve_result result;
    struct script_plan plan;
    struct script_pending pending_ids;
    char unique[17];
    struct script_decision decision;
};

static void deciding_fini(struct deciding *d)
{
    arena_fini(&d->scratch);
    arena_fini(&d->runs[0]);
    arena_fini(&d->runs[1]);
}

static void deciding_init(struct deciding *d)
{
    const struct script_mail *m = d->mail;
    arena_init(&d->scratch, SCRATCH_BYTES_MAX);
    arena_init(&d->runs[0], SIEVE_ARENA_BYTES);
    arena_init(&d->runs[1], SIEVE_ARENA_BYTES);
    script_host_init(&d->host, m->cfg->backend, &d->account, m->cfg->shared_prefix, &d->scratch);
    d->pending_ids = (struct script_pending){.plan = &d->plan, .run = rng_u64(rng_system()), .out = &d->decision};
    (void)snprintf(d->unique, sizeof(d->unique), "%016" PRIx64, d->pending_ids.run);
    d->message = script_message_of(m->content);
    d->message.delivery_fields =
        recipient_fields_format(d->recipient->fields, d->recipient->address, d->account.name, d->delivery_fields);
    d->facts = script_host_facts(&d->host);
    d->facts.from = m->reverse_path;
    d->facts.to = d->recipient->address;
    d->facts.more_to = d->recipient->more_addresses;
    d->facts.n_more_to = d->recipient->n_more_addresses;
    d->facts.login = m->login;
    d->facts.hostname = m->cfg->hostname;
    d->facts.authserv_id = m->cfg->dmarc.authserv_id;
    d->facts.remote_host = m->remote_host;
    d->facts.remote_ip = m->remote_ip;
    d->facts.unique = d->unique;
    d->facts.junk = d->recipient->junk;
    d->job = (struct sieve_job){.scripts = d->scripts,
                                .message = &d->message,
                                .facts = &d->facts,
                                .host = &d->host.host,
                                .limits = &m->cfg->limits};
}

static struct script_plan plan_begin(struct deciding *d)
{
    d->host.calls = 0;
    return (struct script_plan){
        .mail = d->mail, .recipient = d->recipient, .host = &d->host, .job = &d->job, .lasting = d->lasting};
}

/* --- duplicates that arrive together --- */

static bool only_stores_as(const struct sieve_result *result, struct slice header)
{
    for (uint32_t i = 0; i < result->n_actions; i++) {
        if (result->actions[i].kind != SIEVE_ACTION_STORE || !slice_eq(result->actions[i].header, header)) {
            return false;
        }
    }
    return result->failed == NULL;
}

/* Another delivery may leave the duplicate records that the run has missed before ours is committed. So the scripts run
 * once more, as if it had, and storage chooses. RFC 7352 allows to miss such a duplicate, which happens where the
 * second run does more than to store or to discard, and where either files into a share. */
static enum err plan_otherwise(struct deciding *d, struct script_version *own)
{
    struct sieve_result second;
    struct script_plan plan = plan_begin(d);
    struct script_version *v;
    d->host.dup_records_known = true;
    TRY(script_slot_run(&d->job, &d->runs[1], &second));
    if (!only_stores_as(&second, own->header)) {
        return OK;
    }
    TRY(script_plan_make(&plan, &second));
    if (plan.n_posts > 0) {
        return OK;
    }
    TRY(script_plan_version(&plan, own->header, &v));
    own->outcome.otherwise = arena_dup(&d->scratch, &v->outcome, sizeof(v->outcome));
    TRY_ALLOC(own->outcome.otherwise);
    d->pending_ids.condition = &own->outcome;
    return script_plan_unless(&d->plan, &own->outcome);
}

static enum err plan_duplicates(struct deciding *d, struct script_version *own)
{
    Pb__Outcome *o = &own->outcome;
    TRY(script_plan_dup_records(&d->plan, d->result.dup_records, d->result.n_dup_records, o));
    if (o->beyond != NULL) {
        o->beyond->dup_records = o->dup_records;
        o->beyond->n_dup_records = o->n_dup_records;
        o->beyond->message = d->pending_ids.run;
    }
    if (o->n_dup_records == 0 || !d->host.dup_record_missed || d->plan.n_posts > 0) {
        return OK;
    }
    return plan_otherwise(d, own);
}

/* --- reject --- */

static const struct sieve_action *find_reject(const struct sieve_result *result)
{
    for (uint32_t i = 0; i < result->n_actions; i++) {
        if (result->actions[i].kind == SIEVE_ACTION_REJECT) {
            return &result->actions[i];
        }
    }
    return NULL;
}

/* Joins the reason's lines. Unless `utf8` is set, each character outside ASCII becomes a question mark, and a reason
 * that loses too many characters is replaced by the default. */
static enum err refusal_text(struct slice reason, bool utf8, struct arena *arena, const char **out)
{
    char text[REFUSAL_BYTES_MAX + 1];
    size_t n = 0;
    size_t lost = 0;
    for (reason = slice_trim(reason); reason.n > 0;) {
        const size_t bytes = utf8_character_bytes(reason);
        struct slice c = slice_sub(reason, 0, bytes);
        reason = slice_sub(reason, size_max(bytes, 1), reason.n);
        if (bytes == 0 || (bytes > 1 && !utf8)) {
            c = slice_str("?");
            lost++;
        } else if (c.p[0] <= ' ' || c.p[0] == 0x7f) {
            c = slice_str(n > 0 && text[n - 1] != ' ' ? " " : "");
        }
        if (n + c.n > REFUSAL_BYTES_MAX) {
            break;
        }
        memcpy(text + n, c.p, c.n);
        n += c.n;
    }
    text[n] = '\0';
    *out = DEFAULT_REFUSAL;
    if (n > 4 * lost) {
        *out = arena_strdup(arena, text);
    }
    TRY_ALLOC(*out);
    return OK;
}

/* The notice names the address that the sender gave, and comes from it. If that address has only passed the message
 * on, the owner's words must not leave in its name, and the owner must stay hidden. The mail system is the author then.
 */
static enum err write_refusal(struct deciding *d, const struct sieve_action *reject, struct sieve_generated *out)
{
    const struct sieve_message message = script_message_of(d->mail->content);
    struct sieve_facts facts = d->facts;
    enum identity identity;
    if (slice_str(d->mail->given).n > 0) {
        facts.to = d->mail->given;
    }
    TRY(identity_find(d->mail->cfg->backend, &d->account, facts.to, &identity));
    if (identity == IDENTITY_NONE) {
        return sieve_notice_hidden_refusal(&facts, &message, reject, &d->scratch, out);
    }
    return sieve_notice_refusal(&facts, &message, reject, &d->scratch, out);
}

/* A notice to the sender would reveal the target of a private forward, so the forward's owner gets it. An owner who has
 * the messages gets one a day. */
static enum err write_forward_refusal(struct deciding *d, const struct sieve_action *reject,
                                      struct sieve_generated *out)
{
    const struct submit_owner owner = d->recipient->forward_owner;
    struct sieve_facts facts = d->facts;
    facts.to = facts.owner;
    TRY(forward_owner_find_address(d->mail->cfg->backend, owner, &d->scratch, &facts.from));
    TRY(sieve_notice_forward_refusal(&facts, &d->message, reject, &d->scratch, out));
    if (owner.privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT) {
        const char *key = arena_printf(&d->scratch, "refused forward %" PRIx64, owner.account);
        TRY_ALLOC(key);
        out->once = (struct sieve_dup_record){.key = slice_str(key), .seconds = FORWARD_NOTICE_S};
    }
    return OK;
}

/* ERR_NOTFOUND: nobody gets a notice. */
static enum err write_notice_of_reject(struct deciding *d, const struct sieve_action *reject,
                                       struct sieve_generated *out)
{
    if (d->recipient->junk || d->mail->reverse_path[0] == '\0') {
        return ERR_NOTFOUND;
    }
    if (d->recipient->forward_owner.account != 0) {
        return write_forward_refusal(d, reject, out);
    }
    if (!d->mail->vouched) {
        return ERR_NOTFOUND;
    }
    return write_refusal(d, reject, out);
}

static enum err commit_notice_of_reject(struct deciding *d, const struct sieve_action *reject, enum outgoing_kind kind)
{
    struct sieve_generated generated;
    const enum err e = write_notice_of_reject(d, reject, &generated);
    d->plan.refusal = NULL;
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    return script_pending_commit_generated(&d->pending_ids, kind, &generated);
}

/* Sets the reason for the SMTP reply or the DSN. Neither can be held, so they get the default reason if the owner's
 * text may not leave. */
static enum err decide_refusal_text(struct deciding *d, const struct sieve_action *reject, bool *out_may_leave)
{
    *out_may_leave = true;
    if (script_reply_kind(reject) == OUTGOING_REPLY) {
        TRY(script_queue_may_add_text(&d->plan, out_may_leave));
    }
    return refusal_text(*out_may_leave ? reject->reason : slice_str(DEFAULT_REFUSAL), d->recipient->refuses_by_dsn,
                        d->lasting, &d->decision.refusal);
}

/* An SMTP reply cannot carry a reason outside ASCII. `reject` then prefers a notice to the reply, and `ereject` does
 * not (RFC 5429, 2.2). Behind a private forward, the sender would not get that notice. */
static bool prefers_notice(const struct deciding *d, const struct sieve_action *reject)
{
    return !reject->ereject && !utf8_is_ascii(reject->reason) && !d->recipient->refuses_by_dsn &&
           d->recipient->forward_owner.account == 0;
}

/* If a notice with the owner's reason is refused, the sender gets the default reason instead. */
static enum err decide_refusal(struct deciding *d)
{
    const struct sieve_action *reject = find_reject(&d->result);
    size_t pending_before = d->decision.n_pending_ids;
    bool may_leave;
    if (reject == NULL) {
        return OK;
    }
    TRY(decide_refusal_text(d, reject, &may_leave));
    const bool by_notice = may_leave && prefers_notice(d, reject);
    if (d->recipient->refusable && !by_notice) {
        return OK;
    }
    TRY(commit_notice_of_reject(d, reject, script_reply_kind(reject)));
    d->decision.refusal_by_notice = by_notice && d->decision.n_pending_ids > pending_before;
    if (d->plan.refusal != NULL && !d->recipient->refusable) {
        struct sieve_action plain = *reject;
        plain.reason = slice_str(DEFAULT_REFUSAL);
        TRY(commit_notice_of_reject(d, &plain, OUTGOING_SYSTEM_REPLY));
    }
    d->decision.refusal_sent = d->decision.n_pending_ids > pending_before;
    return OK;
}

/* --- the decision --- */

/* The version that the caller's request carries: the message as it came, unless nobody needs that. */
static enum err find_own_version(struct deciding *d, struct script_version **out)
{
    if (d->recipient->alone && d->plan.n_versions > 0) {
        *out = &d->plan.versions[0];
        return OK;
    }
    return script_plan_version(&d->plan, buf_slice(&d->mail->content->header), out);
}

/* Nobody hears of it if a pending delivery finds the mailbox full. So the caller's request asks for the room of all
 * copies. */
static enum err give_outcome(struct deciding *d, Pb__Outcome *o)
{
    for (uint32_t i = 0; i < d->plan.n_versions; i++) {
        if (&d->plan.versions[i].outcome != o) {
            o->pending_copies += (uint32_t)d->plan.versions[i].outcome.n_copies;
        }
    }
    if (o->pending_copies > 0) { /* storage knows by it that they are one delivery, which may cross the quota */
        o->message = d->pending_ids.run;
    }
    if (o->beyond != NULL) {
        o->beyond->pending_copies = o->pending_copies;
        o->beyond->message = o->message;
    }
    return script_pending_pack(o, d->lasting, &d->decision.outcome);
}

static enum err commit_other_versions(struct deciding *d, const struct script_version *own)
{
    d->decision.stores = d->plan.n_posts > 0;
    for (uint32_t i = 0; i < d->plan.n_versions; i++) {
        struct script_version *v = &d->plan.versions[i];
        d->decision.stores = d->decision.stores || v->outcome.n_copies > 0;
        if (v != own) {
            TRY(script_pending_commit_version(&d->pending_ids, v));
        }
    }
    return OK;
}

static bool is_plain_keep(const struct deciding *d, const Pb__Outcome *o)
{
    if (d->plan.n_versions != 1 || o->n_copies != 1 || o->n_mails + o->n_dup_records > 0 || o->count != NULL) {
        return false;
    }
    const Pb__OutcomeCopy *copy = o->copies[0];
    return !copy->create && copy->flags == 0 && copy->n_keywords == 0 &&
           strcmp(copy->mailbox, d->recipient->mailbox) == 0;
}

/* A plain keep takes no room, so it never costs a body of its own. */
static enum err give_own_version(struct deciding *d, struct script_version *own)
{
    if (is_plain_keep(d, &own->outcome)) {
        d->decision.plain = true;
        return OK;
    }
    if (own->outcome.n_dup_records > 0) {
        own->outcome.message = d->pending_ids.run;
    }
    size_t bytes =
        size_max(pb__outcome__get_packed_size(&own->outcome), outcome_load(&own->outcome) * SCRIPT_LOAD_BYTES);
    if (bytes > d->recipient->room_bytes) {
        TRY(script_pending_commit_version(&d->pending_ids, own));
        return give_outcome(d, &(Pb__Outcome)PB__OUTCOME__INIT);
    }
    d->decision.room_bytes = bytes;
    return give_outcome(d, &own->outcome);
}

/* The header is changed last, since the result points into it. */
static enum err carry_out(struct deciding *d)
{
    struct script_version *own;
    d->plan = plan_begin(d);
    TRY(script_plan_make(&d->plan, &d->result));
    TRY(find_own_version(d, &own));
    TRY(plan_duplicates(d, own));
    TRY(script_redirect_dup_record(&d->plan));
    for (uint32_t i = 0; i < d->plan.n_versions; i++) {
        TRY(script_pending_commit_charged(&d->pending_ids, &d->plan.versions[i]));
    }
    TRY(give_own_version(d, own));
    TRY(commit_other_versions(d, own));
    TRY(script_pending_commit_posts(&d->pending_ids));
    TRY(script_pending_commit_all_generated(&d->pending_ids, &d->result));
    TRY(decide_refusal(d));
    d->decision.tickets = d->plan.tickets;
    script_log_run(&d->plan, &d->result);
    if (own->header.p == buf_slice(&d->mail->content->header).p) {
        return OK;
    }
    return spooled_header_replace(d->mail->content, own->header);
}

static enum err run_and_carry_out(struct deciding *d)
{
    TRY(script_slot_run(&d->job, &d->runs[0], &d->result));
    return carry_out(d);
}

/* Another try would fail in the same way, and the mail would bounce in the end. Pending deliveries that were committed
 * expire. */
static enum err keep_instead(struct deciding *d, enum err why)
{
    struct sieve_action keep = {.kind = SIEVE_ACTION_STORE, .header = d->message.header, .copy.special_use = ""};
    const struct sieve_script *blamed = &d->scripts[0];
    for (uint32_t i = 0; i < d->job.n_scripts; i++) {
        if (d->scripts[i].location == SIEVE_PERSONAL) {
            blamed = &d->scripts[i];
        }
    }
    d->result =
        (struct sieve_result){.actions = &keep, .n_actions = 1, .failed = blamed, .problem = {.line = 1, .column = 1}};
    (void)snprintf(d->result.problem.text, sizeof(d->result.problem.text), "the actions cannot be carried out: %s",
                   err_text(why));
    d->decision = (struct script_decision){.ran = true};
    d->pending_ids.condition = NULL;
    d->scratch.limit_bytes += SIEVE_ARENA_BYTES;
    return carry_out(d);
}

static bool would_fail_again(enum err e)
{
    return e == ERR_LIMIT || e == ERR_INVAL || e == ERR_NOMEM || e == ERR_CORRUPT;
}

static enum err load_scripts(struct deciding *d)
{
    struct backend *b = d->mail->cfg->backend;
    TRY(script_store_load_chain(b, &d->account, &d->scratch, d->scripts, &d->job.n_scripts));
    if (!d->recipient->has_vacation) {
        return OK;
    }
    return script_vacation_insert(b, &d->account, &d->scratch, d->scripts, &d->job.n_scripts);
}

/* The recipient's copies become another version of the message, as if a script had added the fields. */
static enum err insert_long_fields(struct deciding *d)
{
    const struct slice header = d->message.header;
    const struct slice fields = d->recipient->long_fields;
    const size_t at = delivery_fields_offset(header);
    uint8_t *text = arena_alloc(&d->scratch, header.n + fields.n);
    TRY_ALLOC(text);
    memcpy(mempcpy(mempcpy(text, header.p, at), fields.p, fields.n), header.p + at, header.n - at);
    d->message.header = slice_make(text, header.n + fields.n);
    d->message.delivery_fields = slice_str("");
    return OK;
}

static enum err decide_with_scripts(struct deciding *d)
{
    const bool has_long_fields = d->recipient->long_fields.n > 0;
    enum err e = load_scripts(d);
    /* The delivery will find that the account is gone. */
    if (e == ERR_NOTFOUND || (e == OK && d->job.n_scripts == 0 && !has_long_fields)) {
        return OK;
    }
    /* Mail for a remote or frozen account is queued without running scripts. The queue cannot store a long
     * X-Original-To, so a message that needs one fails with ERR_LOCKED. */
    if (e == ERR_LOCKED && !has_long_fields) {
        d->decision = (struct script_decision){.unfiltered = true, .stores = true};
        return OK;
    }
    TRY(e);
    if (has_long_fields) {
        TRY(insert_long_fields(d));
    }
    d->decision.ran = true;
    e = run_and_carry_out(d);
    if (would_fail_again(e)) {
        return keep_instead(d, e);
    }
    return e;
}

enum err script_decide(const struct script_mail *m, const struct script_recipient *r, struct arena *arena,
                       struct script_decision *out)
{
    SCOPED(script_slot_end) struct script_slot slot = {.fiber = NULL};
    TRY(script_slot_begin(&slot, SCRIPT_POOL_DELIVERY, r->account.id));
    SCOPED(deciding_fini) struct deciding d = {.mail = m, .recipient = r, .lasting = arena, .account = r->account};
    deciding_init(&d);
    TRY(decide_with_scripts(&d));
    *out = d.decision;
    return OK;
}

/* --- the reply of an account that keeps no copy --- */

/* The owner's own script is for mail that is stored. Returns whether the vacation is among the others. */
static bool drop_personal_script(struct deciding *d)
{
    uint32_t n = 0;
    bool answers = false;
    for (uint32_t i = 0; i < d->job.n_scripts; i++) {
        answers = answers || d->scripts[i].location == SIEVE_VACATION;
        if (d->scripts[i].location != SIEVE_PERSONAL) {
            d->scripts[n++] = d->scripts[i];
        }
    }
    d->job.n_scripts = n;
    return answers;
}

/* The global scripts' copies are planned only to learn whether they take the message for spam. */
static enum err find_reply(struct deciding *d, const struct sieve_generated **out)
{
    const struct sieve_generated *reply = NULL;
    uint32_t n = 0;
    for (uint32_t i = 0; i < d->result.n_actions; i++) {
        const struct sieve_action *action = &d->result.actions[i];
        if (action->kind == SIEVE_ACTION_STORE && action->copy.mailbox != NULL && n++ < SCRIPT_PENDING_MAX) {
            struct sieve_copy copy = action->copy;
            copy.create = false;
            TRY(script_plan_copy(&d->plan, NULL, &copy, &(Pb__Outcome)PB__OUTCOME__INIT));
        } else if (sieve_action_is_of_vacation(action)) {
            reply = &action->generated;
        }
    }
    *out = NULL;
    if (!d->plan.files_junk) {
        *out = reply;
    }
    return OK;
}

static enum err answer_with_scripts(struct deciding *d)
{
    const struct sieve_generated *reply;
    TRY(load_scripts(d));
    if (!drop_personal_script(d)) {
        return OK;
    }
    TRY(script_slot_run(&d->job, &d->runs[0], &d->result));
    d->plan = plan_begin(d);
    TRY(find_reply(d, &reply));
    if (reply == NULL) {
        return OK;
    }
    d->pending_ids.out = NULL;
    enum err e = script_pending_commit_generated(&d->pending_ids, OUTGOING_AWAY_REPLY, reply);
    send_limits_end_outcomes(d->mail->cfg->backend, d->plan.tickets, e);
    TRY(e);
    script_log_answer(&d->plan, reply);
    return OK;
}

static bool is_outage(enum err e)
{
    return e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD || e == ERR_SHUTDOWN;
}

enum err script_answer(const struct script_mail *m, const struct script_recipient *r)
{
    const struct script_recipient own = {
        .account = r->account,
        .address = r->address,
        .mailbox = "",
        .junk = r->junk,
        .commit_shard = {.shard = r->account.shard, .account = r->account.id, .stays = true},
        .has_vacation = true};
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    SCOPED(script_slot_end) struct script_slot slot = {.fiber = NULL};
    TRY(script_slot_begin(&slot, SCRIPT_POOL_DELIVERY, r->account.id));
    SCOPED(deciding_fini) struct deciding d = {.mail = m, .recipient = &own, .lasting = &arena, .account = r->account};
    deciding_init(&d);
    d.plan = plan_begin(&d);
    enum err e = answer_with_scripts(&d);
    if (e == OK || is_outage(e)) {
        return e;
    }
    if (e != ERR_LOCKED) { /* the old server of a remote account has its own replies */
        script_log_unsent(&d.plan, m->reverse_path, e);
    }
    return OK;
}
