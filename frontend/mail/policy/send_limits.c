#include "frontend/mail/policy/send_limits.h"

#include "frontend/backend/settings.h"
#include "frontend/mail/policy/limit_values.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/schema/queue_admin.pb-c.h"

#define ARENA_BYTES (64 * 1024)
#define CORRECTION_MS 3000 /* a client or a report waits meanwhile */

METRIC_COUNTER(metric_holds, "pillarbox_limit_holds_total",
               "Number of times that an account's outgoing mail was put on hold for exceeding a sending limit.");

/* The limits that apply to the users of a domain. `count` names the totals that have one. */
struct policy {
    Pb__QueueLimits each;
    Pb__QueueLimits domain_total;
    Pb__QueueLimits cluster_total;
    Pb__OpSendCount count;
};

struct send_ticket {
    struct policy policy;
    Pb__QueueMessage message; /* its id, and the user as its originator */
    struct account_ref user;
    struct send_ticket *next;
    bool was_held;  /* when it joined a list */
    bool counted;   /* in the totals */
    char *exceeded; /* a total, in words; NULL: none was asked */
    ProtobufCBinaryData exceeded_phrase;
};

/* --- settings --- */

/* account: of a name that is a user's. */
static enum err send_limits_apply_setting(struct backend *b, const char *name, struct account_id account,
                                          struct arena *arena, Pb__QueueLimits *io_each, Pb__QueueLimits *out_total)
{
    const Pb__Setting *setting;
    TRY(settings_get_of_user(b, PB__SETTING_KIND__SETTING_LIMITS, name, account, arena, &setting));
    pb__queue_limits__init(out_total);
    if (setting != NULL && setting->limits != NULL) {
        limit_override(io_each, setting->limits->each);
        limit_override(out_total, setting->limits->total);
    }
    return OK;
}

/* p->each comes with the defaults. */
static enum err policy_load(struct backend *b, const char *user, struct arena *arena, struct policy *p)
{
    if (!mail_address_has_at(slice_str(user))) {
        return ERR_INVAL;
    }
    pb__op_send_count__init(&p->count);
    p->count.domain = arena_strdup(arena, mail_address_domain(user));
    TRY_ALLOC(p->count.domain);
    TRY(send_limits_apply_setting(b, LIMIT_CLUSTER, (struct account_id){0}, arena, &p->each, &p->cluster_total));
    TRY(send_limits_apply_setting(b, p->count.domain, (struct account_id){0}, arena, &p->each, &p->domain_total));
    if (limit_any(&p->cluster_total)) {
        p->count.cluster_limits = &p->cluster_total;
    }
    if (limit_any(&p->domain_total)) {
        p->count.domain_limits = &p->domain_total;
    }
    return OK;
}

static enum err user_policy_load(struct backend *b, const struct send_limits_config *cfg,
                                 const struct account_ref *user, struct arena *arena, struct policy *p)
{
    Pb__QueueLimits no_total;
    pb__queue_limits__init(&p->each);
    p->each.messages_hour = cfg->messages_hour;
    p->each.messages_day = cfg->messages_day;
    p->each.recipients_hour = cfg->recipients_hour;
    p->each.recipients_day = cfg->recipients_day;
    p->each.failed_percent = cfg->failed_percent;
    p->each.spam_hour = cfg->spam_hour;
    TRY(policy_load(b, user->name, arena, p));
    return send_limits_apply_setting(b, user->name, user->id, arena, &p->each, &no_total);
}

/* --- totals --- */

enum err send_limits_read_hold(struct backend *b, struct account_ref user, struct arena *arena, const char **out)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    const Pb__ReadSendCountsResult *result = NULL;
    SCOPED_REPLY(reply);
    req.account = user.id.v;
    TRY(backend_account_call(b, &user, rpc_send_counts(&req, &result), slice_str(""), arena, &reply));
    *out = arena_strdup(arena, result->held);
    TRY_ALLOC(*out);
    return OK;
}

enum err send_limits_is_held(struct backend *b, struct account_ref user, bool *out)
{
    const char *reason;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(send_limits_read_hold(b, user, &arena, &reason));
    *out = reason[0] != '\0';
    return OK;
}

/* A held account's mail is not counted. A refund would come too late for neighbours that send meanwhile, and a hacked
 * account sends without pause. */
static enum err totals_take(struct backend *b, struct send_ticket *t, struct arena *arena)
{
    Pb__OpSendCount *count = &t->policy.count;
    bool held = false;
    if (count->domain_limits == NULL && count->cluster_limits == NULL) {
        return OK;
    }
    if (t->user.id.v != 0) {
        TRY(send_limits_is_held(b, t->user, &held));
    }
    if (held) {
        return OK;
    }
    const Pb__OpSendCountResult *result = NULL;
    struct backend_request req = {.call = rpc_send_count(count, &result)};
    SCOPED_REPLY(reply);
    TRY(backend_call(b, &req, arena, &reply));
    t->exceeded = result->exceeded;
    t->exceeded_phrase = result->exceeded_phrase;
    count->counted_ms = result->counted_ms;
    t->counted = result->exceeded[0] == '\0';
    return OK;
}

static enum err totals_correct(struct backend *b, const Pb__OpSendCount *count)
{
    struct backend_request req = {.call = rpc_send_count(count, NULL), .timeout_ms = CORRECTION_MS};
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    return backend_call(b, &req, &arena, &reply);
}

static void log_uncorrected(const Pb__QueueMessage *message, enum err e)
{
    if (e != OK) {
        log_warn("limit.count",
                 "the counters for a domain's sending limits could not be corrected after a message failed or was not "
                 "queued",
                 LOG_STR("user", message->originator), LOG_STR("id", message->id), LOG_ERR(e));
    }
}

/* --- submission --- */

/* Mail that the provider's postmaster address forwards is in no user's queue, and does not count. */
static bool counts_remote_recipients(const Pb__QueueMail *mail)
{
    return (mail->message->flags & QUEUE_FLAG_LOCAL) == 0 && mail->account != 0;
}

static uint32_t counted_recipients(Pb__QueueMail *const *mails, size_t n_mails)
{
    size_t n = 0;
    for (size_t i = 0; i < n_mails; i++) {
        n += mails[i]->local_recipients;
        if (mails[i]->hold[0] != '\0' || !counts_remote_recipients(mails[i])) {
            continue;
        }
        for (size_t k = 0; k < mails[i]->n_parcels; k++) {
            n += mails[i]->parcels[k]->n_rcpts;
        }
        n -= mails[i]->uncounted;
    }
    return (uint32_t)n;
}

enum err send_limits_begin(struct backend *b, const struct send_limits_config *cfg, const struct account_ref *user,
                           Pb__QueueMail *const *mails, size_t n_mails, struct arena *arena, struct send_ticket **out)
{
    uint32_t recipients = counted_recipients(mails, n_mails);
    metric_register(&metric_holds);
    if (recipients == 0) {
        *out = NULL;
        return OK;
    }
    struct send_ticket *t = arena_zalloc(arena, sizeof(*t));
    TRY_ALLOC(t);
    t->user = *user;
    pb__queue_message__init(&t->message);
    t->message.id = mails[0]->message->id;
    t->message.originator = t->user.name;
    TRY(user_policy_load(b, cfg, user, arena, &t->policy));
    t->policy.each.spam_hour = 0; /* OpSend does not enforce this limit, and older nodes do not know the field. */
    t->policy.count.recipients = recipients;
    TRY(totals_take(b, t, arena));
    for (size_t i = 0; i < n_mails; i++) {
        if (!counts_remote_recipients(mails[i]) && mails[i]->local_recipients == 0) {
            continue;
        }
        mails[i]->limits = &t->policy.each;
        if (t->exceeded != NULL) {
            mails[i]->hold_account = t->exceeded;
            mails[i]->hold_account_phrase = t->exceeded_phrase;
        }
    }
    *out = t;
    return OK;
}

/* A request without an answer may have been committed. */
static bool is_refused(enum err status)
{
    return status == ERR_FULL || status == ERR_QUOTA || status == ERR_THROTTLED || status == ERR_INVAL ||
           status == ERR_NOTFOUND;
}

static void totals_refund(struct backend *b, const struct send_ticket *t)
{
    Pb__OpSendCount refund = t->policy.count;
    refund.what = PB__OP_SEND_COUNT__WHAT__REFUND;
    log_uncorrected(&t->message, totals_correct(b, &refund));
}

/* Mail in a stopped queue is answered as held too, but leaves without a release. */
static bool is_refundable(struct backend *b, const struct send_ticket *t, enum err status,
                          const Pb__OpSendResult *result)
{
    bool held = false;
    if (status == OK) {
        return result->held[0] != '\0' && send_limits_is_held(b, t->user, &held) == OK && held;
    }
    return is_refused(status);
}

void send_limits_end(struct backend *b, const struct send_ticket *ticket, enum err status,
                     const Pb__OpSendResult *result)
{
    if (ticket == NULL) {
        return;
    }
    if (status == OK && result->limit_reached) {
        send_limits_log_held(&ticket->message, result->held);
    }
    if (ticket->counted && is_refundable(b, ticket, status, result)) {
        totals_refund(b, ticket);
    }
}

enum err send_limits_take_one(struct backend *b, const struct account_ref *user)
{
    struct send_ticket t = {.user = *user, .policy.each = PB__QUEUE_LIMITS__INIT};
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(policy_load(b, user->name, &arena, &t.policy));
    t.policy.count.recipients = 1;
    TRY(totals_take(b, &t, &arena));
    if (t.exceeded != NULL && !t.counted) {
        return ERR_THROTTLED;
    }
    return OK;
}

/* --- spam --- */

static enum err spam_count(struct backend *b, const struct send_limits_config *cfg, struct account_ref user,
                           const Pb__QueueMessage *message, uint64_t refused_hash)
{
    struct policy policy = {.each = PB__QUEUE_LIMITS__INIT};
    Pb__OpSpamCount op = PB__OP_SPAM_COUNT__INIT;
    const Pb__OpSpamCountResult *result = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    TRY(user_policy_load(b, cfg, &user, &arena, &policy));
    op.account = user.id.v;
    op.spam_hour = policy.each.spam_hour;
    op.id = message->id;
    if (backend_has(b, FEATURE_SPAM_RETRIES)) {
        op.refused_hash = refused_hash;
    }
    TRY(backend_account_call(b, &user, rpc_spam_count(&op, &result), slice_str(""), &arena, &reply));
    if (result->held[0] != '\0') {
        send_limits_log_held(message, result->held);
    }
    return OK;
}

void send_limits_count_spam(struct backend *b, const struct send_limits_config *cfg, const struct account_ref *user,
                            const char *id, uint64_t refused_hash)
{
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    message.id = (char *)(uintptr_t)id;
    message.originator = (char *)(uintptr_t)user->name;
    if (!backend_has(b, FEATURE_OUTGOING_SPAM)) {
        return;
    }
    const enum err e = spam_count(b, cfg, *user, &message, refused_hash);
    if (e != OK) {
        log_warn("limit.spam_uncounted", "a user's spam could not be counted towards limits.user_spam_hour",
                 LOG_STR("user", user->name), LOG_STR("id", id), LOG_ERR(e));
    }
}

/* --- lists --- */

static enum err passed_on_limits_load(struct backend *b, const struct send_limits_config *cfg, const char *domain,
                                      Pb__QueueLimits *out)
{
    const Pb__Setting *setting;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_LIMITS, domain, &arena, &setting));
    pb__queue_limits__init(out);
    out->recipients_day = cfg->list_recipients_day;
    if (setting != NULL && setting->limits != NULL) {
        limit_override(out, setting->limits->total);
    }
    out->messages_hour = out->messages_day = out->failed_percent = 0; /* One message takes many steps. */
    return OK;
}

enum err send_limits_take_passed_on(struct backend *b, const struct send_limits_config *cfg, struct send_passed_on mail,
                                    struct arena *arena, const char **out_exceeded)
{
    struct send_ticket t = {.user = *mail.sender, .policy.count = PB__OP_SEND_COUNT__INIT};
    if (mail.recipients == 0) {
        return OK;
    }
    TRY(passed_on_limits_load(b, cfg, mail.domain, &t.policy.domain_total));
    if (limit_any(&t.policy.domain_total)) {
        t.policy.count.domain_limits = &t.policy.domain_total;
    }
    t.policy.count.domain = (char *)(uintptr_t)mail.domain;
    t.policy.count.recipients = mail.recipients;
    t.policy.count.passed_on = true;
    TRY(totals_take(b, &t, arena));
    if (t.exceeded != NULL && !t.counted) {
        const char *reason = arena_printf(arena, "the lists of %s", t.exceeded);
        TRY_ALLOC(reason);
        *out_exceeded = reason;
    }
    return OK;
}

/* --- outcomes of scripts --- */

enum err send_limits_join(struct backend *b, struct send_ticket *ticket, struct send_ticket **io_list)
{
    if (ticket == NULL) {
        return OK;
    }
    TRY(send_limits_is_held(b, ticket->user, &ticket->was_held));
    ticket->next = *io_list;
    *io_list = ticket;
    return OK;
}

void send_limits_end_outcomes(struct backend *b, const struct send_ticket *list, enum err status)
{
    bool logged = false; /* the tickets of one message have one user */
    for (const struct send_ticket *t = list; t != NULL; t = t->next) {
        const char *reason = "";
        SCOPED_ARENA(arena, ARENA_BYTES);
        bool held = status == OK && !t->was_held && send_limits_read_hold(b, t->user, &arena, &reason) == OK &&
                    reason[0] != '\0';
        if (held && !logged) {
            send_limits_log_held(&t->message, reason);
            logged = true;
        }
        if (t->counted && (held || is_refused(status))) {
            totals_refund(b, t);
        }
    }
}

/* --- relays --- */

static enum err totals_fail(struct backend *b, const Pb__QueueWork *work, uint32_t recipients)
{
    struct policy p = {.each = PB__QUEUE_LIMITS__INIT};
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(policy_load(b, work->message->originator, &arena, &p));
    if (p.domain_total.failed_percent == 0 && p.cluster_total.failed_percent == 0) {
        return OK;
    }
    p.count.what = PB__OP_SEND_COUNT__WHAT__FAIL;
    p.count.recipients = recipients;
    p.count.counted_ms = work->accepted_ms;
    return totals_correct(b, &p.count);
}

void send_limits_count_failed(struct backend *b, const Pb__QueueWork *work, uint32_t recipients)
{
    const Pb__QueueMessage *m = work->message;
    bool by_user = (m->flags & QUEUE_FLAG_FORWARDED) == 0 && mail_address_has_at(slice_str(m->originator));
    if (by_user && !m->passed_on && recipients > 0) {
        log_uncorrected(m, totals_fail(b, work, recipients));
    }
}

void send_limits_log_held(const Pb__QueueMessage *message, const char *reason)
{
    metric_inc(&metric_holds);
    log_warn("limit.held",
             "an account has exceeded a sending limit, so its outgoing mail is held in the queue; see `pillarbox ctl "
             "queue status`",
             LOG_STR("user", message->originator), LOG_STR("id", message->id), LOG_STR("reason", reason));
}
