#include "frontend/mail/policy/outgoing.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/backend/access_check.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/backend/settings.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define LOOKUP_ARENA_BYTES (1024 * 1024)
#define RELAY_HOLD_BYTES_MAX 400
#define SPAM_HOLD_REASON "the message is likely spam"
#define USER_HOLD_REFUSAL "the user's outgoing mail is on hold"
#define QUOTED_HOLD_REFUSAL "it quotes a message of a user whose outgoing mail is on hold"
#define SENDER_HOLD_REFUSAL "the sender's outgoing mail is on hold"
#define LIMIT_REFUSAL "a sending limit is reached"
#define RESTRICTED_REFUSAL "the user may not use submission"
#define LOGIN_REFUSAL "this login may not use submission"

/* --- the table --- */

enum outgoing_writer {
    WRITER_ORIGINATOR,
    WRITER_SUBMITTER, /* The user who has submitted the message. Mail from other servers has no writer here. */
    WRITER_SERVER
};

enum outgoing_on_hold { ON_HOLD_PASS, ON_HOLD_HOLD, ON_HOLD_REFUSE };

enum outgoing_restricted {
    RESTRICTED_SEND,
    RESTRICTED_CHECKED_AT_LOGIN, /* Submission has refused such a user, and mail that it has accepted still leaves. */
    RESTRICTED_REFUSE,
    RESTRICTED_REFUSE_LOGIN,   /* The session's network, application password or master user must allow it too. */
    RESTRICTED_REFUSE_EDITABLE /* It is refused if the user has written its text, or can change it in the console. */
};

enum outgoing_limits {
    LIMITS_NONE,
    LIMITS_SUBMITTER, /* All limits of the writer, if that user has submitted or stored the original message. */
    LIMITS_TOTALS     /* Only the totals of the writer's domain and of the cluster. */
};

static const struct outgoing_rule {
    enum outgoing_writer writer;
    enum outgoing_on_hold user_hold;
    enum outgoing_on_hold tenant_hold;
    enum outgoing_restricted restricted;
    enum outgoing_limits limits;
    bool quotes;
    bool inherits_requiretls;
} outgoing_rules[] = {
#define X(kind, writer, user, tenant, restricted, limits, quotes, tls)                                                 \
    {WRITER_##writer, ON_HOLD_##user, ON_HOLD_##tenant, RESTRICTED_##restricted, LIMITS_##limits, quotes, tls},
    OUTGOING_KINDS(X)
#undef X
};

static const struct outgoing_rule *rule_of(const struct outgoing_mail *m)
{
    return &outgoing_rules[m->kind];
}

/* --- users --- */

static struct account_ref originator_account(const struct outgoing_mail *m)
{
    struct account_ref a = {.id = m->account, .shard = m->shard};
    (void)snprintf(a.name, sizeof(a.name), "%s", m->originator);
    return a;
}

static bool submitted_by_originator(const struct outgoing_mail *m)
{
    return slice_eq_str(slice_str(m->submitter), m->originator);
}

/* Looks a user up by name. Sets *out to NULL if no user has this name any more. */
static enum err user_resolve(struct backend *b, const char *name, struct arena *arena, const Pb__ResolvedTarget **out)
{
    const Pb__ReadResolveResult *r;
    TRY(backend_resolve(b, slice_str(name), arena, &r));
    *out = NULL;
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account != 0 && strcmp(r->targets[i]->name, name) == 0) {
            *out = r->targets[i];
        }
    }
    return OK;
}

static bool submitted_by_another_user(const struct outgoing_mail *m)
{
    return slice_str(m->submitter).n > 0 && !submitted_by_originator(m);
}

/* Sets *io to the submitter's account. Leaves it unchanged if no user has the submitter's name any more. */
static enum err submitter_find(const struct outgoing_mail *m, struct account_ref *io)
{
    const Pb__ResolvedTarget *user;
    SCOPED_ARENA(arena, LOOKUP_ARENA_BYTES);
    TRY(user_resolve(m->cfg->backend, m->submitter, &arena, &user));
    if (user != NULL) {
        *io = (struct account_ref){.id = {user->account}, .shard = {user->shard}};
        (void)snprintf(io->name, sizeof(io->name), "%s", user->name);
    }
    return OK;
}

/* Finds the submitter if that is another user of the originator's customer, and otherwise leaves *io unchanged. A
 * second account or domain must not lift a user's limits, but another customer's script must not get the user held. */
static enum err colleague_find(const struct outgoing_mail *m, struct account_ref *io)
{
    bool same = false;
    if (submitted_by_another_user(m)) {
        TRY(backend_same_customer(m->cfg->backend, m->submitter, m->originator, &same));
    }
    if (!same) {
        return OK;
    }
    return submitter_find(m, io);
}

/* If every mailbox counts, users are unrelated, so a sender does not pay for the local redirects of another user. */
static bool counts_for_submitter(const struct outgoing_mail *m)
{
    if (rule_of(m)->limits != LIMITS_SUBMITTER || m->target == OUTGOING_TO_UNCOUNTED) {
        return false;
    }
    return m->target == OUTGOING_TO_SERVER || m->target == OUTGOING_TO_DELIVERED ||
           m->cfg->limits.count_local != SEND_COUNT_LOCAL_ALL || submitted_by_originator(m);
}

/* Other senders must not use up the limits of a user who forwards or answers their mail. */
static enum err payer_find(const struct outgoing_mail *m, struct account_ref *io)
{
    if (io->id.v != 0) {
        return OK;
    }
    if (submitted_by_originator(m)) {
        *io = originator_account(m);
        return OK;
    }
    if (rule_of(m)->writer == WRITER_SUBMITTER) {
        return colleague_find(m, io);
    }
    return OK;
}

/* --- access restrictions --- */

static enum err login_may_submit(const struct outgoing_mail *m, bool *out)
{
    struct login_grant grant = *m->login;
    grant.protocol = LOGIN_SUBMISSION;
    if (grant.cannot_submit || !backend_has(m->cfg->backend, FEATURE_ACCESS)) {
        *out = !grant.cannot_submit;
        return OK;
    }
    return backend_access_check(m->cfg->backend, m->originator, &grant, out);
}

static enum err originator_is_disabled(const struct outgoing_mail *m, struct arena *arena, bool *out)
{
    struct account_ref a = originator_account(m);
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *found = NULL;
    SCOPED_REPLY(reply);
    req.account = a.id.v;
    TRY(backend_account_call(m->cfg->backend, &a, rpc_account(&req, &found), slice_str(""), arena, &reply));
    *out = found->disabled;
    return OK;
}

/* MX frontends and relays cannot read access restrictions, so this function takes the denied protocols from the lookup
 * of the user's address. An away reply that an administrator wrote is allowed if the user cannot sign in to edit it. */
static enum err user_may_submit(const struct outgoing_mail *m, bool *out)
{
    const Pb__ResolvedTarget *user;
    const Pb__Setting *away = NULL;
    SCOPED_ARENA(arena, LOOKUP_ARENA_BYTES);
    TRY(user_resolve(m->cfg->backend, m->originator, &arena, &user));
    *out = user == NULL || (user->denied_protocols & LOGIN_SUBMISSION) == 0;
    if (*out || rule_of(m)->restricted != RESTRICTED_REFUSE_EDITABLE) {
        return OK;
    }
    TRY(settings_get_of_user(m->cfg->backend, PB__SETTING_KIND__SETTING_VACATION, user->name, m->account, &arena,
                             &away));
    if (away != NULL && away->vacation->by_user) {
        return OK;
    }
    *out = (user->denied_protocols & LOGIN_CONSOLE) != 0;
    if (*out) {
        return OK;
    }
    return originator_is_disabled(m, &arena, out);
}

static enum err restriction_check(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    bool allowed = true;
    const char *refusal = RESTRICTED_REFUSAL;
    switch (rule_of(m)->restricted) {
    case RESTRICTED_SEND:
    case RESTRICTED_CHECKED_AT_LOGIN:
        break;
    case RESTRICTED_REFUSE:
    case RESTRICTED_REFUSE_EDITABLE:
        TRY(user_may_submit(m, &allowed));
        break;
    case RESTRICTED_REFUSE_LOGIN:
        TRY(login_may_submit(m, &allowed));
        refusal = LOGIN_REFUSAL;
        break;
    }
    if (!allowed) {
        io->refusal = refusal;
    }
    return OK;
}

/* --- the holds of users --- */

static enum err user_hold_check(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    bool held = m->account_held != NULL && *m->account_held;
    if (rule_of(m)->user_hold != ON_HOLD_REFUSE) {
        return OK;
    }
    if (m->account_held == NULL) {
        TRY(send_limits_is_held(m->cfg->backend, originator_account(m), &held));
    }
    if (held) {
        io->refusal = USER_HOLD_REFUSAL;
    }
    return OK;
}

/* --- the holds of tenants --- */

/* `name` is a tenant's id, or "@" and one of its domains. It is NULL if there was no memory for it. */
static enum err tenant_hold_read(struct backend *b, const char *name, struct arena *arena, bool *out)
{
    const Pb__Setting *hold;
    TRY_ALLOC(name);
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, arena, &hold));
    *out = hold != NULL;
    return OK;
}

static enum err address_tenant_is_held(struct backend *b, const char *address, bool *out)
{
    SCOPED_ARENA(arena, LOOKUP_ARENA_BYTES);
    if (!mail_address_has_at(slice_str(address)) || !backend_has(b, FEATURE_TENANT_HOLD)) {
        *out = false;
        return OK;
    }
    return tenant_hold_read(b, arena_printf(&arena, "@%s", mail_address_domain(address)), &arena, out);
}

bool outgoing_is_relayed(const char *alias, const char *recipient)
{
    return mail_address_is_whole_domain(alias) &&
           slice_ieq_str(slice_str(mail_address_domain(recipient)), mail_address_domain(alias));
}

/* Returns whether a tenant's hold can stop mail that `forwarder` passes on. `forwarder` is an alias, or a user who has
 * a forward or a script. It may be NULL or "". */
static bool forward_obeys_hold(struct backend *b, const char *forwarder, const char *recipient)
{
    return mail_address_has_at(slice_str(forwarder)) && backend_has(b, FEATURE_HELD_FORWARDS) &&
           !outgoing_is_relayed(forwarder, recipient);
}

static enum err forwarder_is_held(struct backend *b, const char *forwarder, const char *recipient, bool *out)
{
    if (!forward_obeys_hold(b, forwarder, recipient)) {
        *out = false;
        return OK;
    }
    return address_tenant_is_held(b, forwarder, out);
}

/* Sets *io to the id of the forwarder's tenant, if the row must record it. */
static enum err forwarder_tenant_find(const struct outgoing_mail *m, const char *forwarder, uint64_t *io)
{
    struct backend *b = m->cfg->backend;
    if (!backend_has(b, FEATURE_OUTGOING_POLICY) || !forward_obeys_hold(b, forwarder, m->recipient)) {
        return OK;
    }
    return backend_tenant_of(b, forwarder, io);
}

/* Applies the holds of the tenants whose alias or script passes the mail on, and notes those tenants for later holds.
 * Mail in a user's queue already belongs to that user's tenant, so it notes only the aliases of other customers. */
static enum err forwarders_check(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    struct backend *b = m->cfg->backend;
    bool script_held = false;
    TRY(forwarder_is_held(b, m->alias, m->recipient, &io->alias_held));
    if (m->foreign_alias || !(io->own || io->charged)) {
        TRY(forwarder_tenant_find(m, m->alias, &io->alias_tenant));
    }
    if (m->kind == OUTGOING_REDIRECT && !io->own && !io->charged) {
        TRY(forwarder_is_held(b, m->originator, m->recipient, &script_held));
        TRY(forwarder_tenant_find(m, m->originator, &io->script_tenant));
    }
    if ((io->alias_held || script_held) && io->tenant_hold[0] == '\0') {
        io->tenant_hold = (char *)(uintptr_t)QUEUE_FORWARD_HOLD_REASON;
    }
    return OK;
}

/* `writer` is the address of the user who has written the mail, or NULL if none of ours has. */
static enum err tenant_hold_check(const struct outgoing_mail *m, const char *writer, struct outgoing_verdict *io)
{
    const enum outgoing_on_hold effect = rule_of(m)->tenant_hold;
    const bool refuses = effect == ON_HOLD_REFUSE || m->target == OUTGOING_TO_DELIVERED;
    const bool leaves = m->recipient != NULL && (m->target == OUTGOING_TO_COUNTED || m->target == OUTGOING_TO_SERVER);
    bool held;
    if (effect == ON_HOLD_PASS || !(refuses || leaves)) {
        return OK;
    }
    TRY(address_tenant_is_held(m->cfg->backend, writer, &held));
    if (held && refuses) {
        io->refusal = QUEUE_TENANT_HOLD_REASON;
    } else if (held) {
        io->tenant_hold = (char *)(uintptr_t)QUEUE_TENANT_HOLD_REASON;
    }
    if (leaves && m->target == OUTGOING_TO_SERVER) {
        return forwarders_check(m, io);
    }
    return OK;
}

enum err outgoing_queued_is_held(struct backend *b, const Pb__QueueMessage *m, const char *recipient, bool *out)
{
    bool held = false;
    SCOPED_ARENA(arena, LOOKUP_ARENA_BYTES);
    if ((m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REMOTE)) == 0) {
        TRY(address_tenant_is_held(b, m->originator, &held));
    } else if (queue_message_is_forward(m)) {
        TRY(forwarder_is_held(b, m->originator, recipient, &held));
    }
    if (!held) {
        TRY(forwarder_is_held(b, queue_message_other_alias(m), recipient, &held));
    }
    for (size_t i = 0; i < m->n_forwarding_tenants && !held; i++) {
        TRY(tenant_hold_read(b, arena_printf(&arena, "%" PRIu64, m->forwarding_tenants[i]), &arena, &held));
    }
    *out = held;
    return OK;
}

/* --- the hold of the user whose message a script passes on or quotes --- */

/* Returns whether the submitter's hold must stop a script's mail to these recipients. Another customer's replies still
 * reach local mailboxes, so that a held user gets the automatic answer of a postmaster. */
static bool submitter_hold_applies(const struct outgoing_mail *m, bool colleague)
{
    if (m->target == OUTGOING_TO_UNCOUNTED) {
        return m->to_list && !colleague; /* The relay applies the hold itself when it expands a colleague's redirect. */
    }
    return m->target == OUTGOING_TO_SERVER || colleague || !rule_of(m)->quotes;
}

static enum err submitter_is_held(const struct outgoing_mail *m, bool *out)
{
    struct account_ref user = {.id = {0}};
    bool held = false;
    TRY(submitter_find(m, &user));
    if (user.id.v != 0) {
        const enum err e = send_limits_is_held(m->cfg->backend, user, &held);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    *out = held;
    return OK;
}

/* A hold stops only the mail in the held user's own queue. So a redirect or a reply that contains that user's text, but
 * would wait in the queue of the script's owner, is refused. The owner's tenant hold covers a colleague's reply. */
static enum err submitter_hold_check(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    const struct outgoing_rule *rule = rule_of(m);
    const bool has_text = rule->writer == WRITER_SUBMITTER || (rule->writer == WRITER_ORIGINATOR && rule->quotes);
    bool colleague;
    bool held;
    if (!has_text || io->charged || !submitted_by_another_user(m)) {
        return OK;
    }
    TRY(backend_same_customer(m->cfg->backend, m->submitter, m->originator, &colleague));
    if (!submitter_hold_applies(m, colleague)) {
        return OK;
    }
    TRY(submitter_is_held(m, &held));
    if (!held && !(colleague && rule->quotes)) {
        TRY(address_tenant_is_held(m->cfg->backend, m->submitter, &held));
    }
    if (held) {
        io->refusal = rule->quotes ? QUOTED_HOLD_REFUSAL : SENDER_HOLD_REFUSAL;
    }
    return OK;
}

/* --- other holds and limits --- */

struct slice outgoing_relay_hold(const struct submit_config *cfg)
{
    enum utf8_stop stop;
    const struct slice reason = slice_sub(slice_str(cfg->hold), 0, RELAY_HOLD_BYTES_MAX);
    return slice_sub(reason, 0, utf8_valid_bytes(reason, &stop));
}

/* A script or a list passes a message on after the SMTP reply, when it is too late to refuse. So spam that submission
 * would refuse is held instead. */
static enum err server_hold_find(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    if (m->user_spam && m->cfg->on_spam != SUBMIT_SPAM_SEND && io->charged) {
        io->hold = (char *)(uintptr_t)SPAM_HOLD_REASON;
        return OK;
    }
    io->hold = arena_slice_str(m->arena, outgoing_relay_hold(m->cfg));
    TRY_ALLOC(io->hold);
    return OK;
}

static enum err totals_check(const struct outgoing_mail *m, struct outgoing_verdict *io)
{
    const struct account_ref user = originator_account(m);
    const enum err e = send_limits_take_one(m->cfg->backend, &user);
    if (e == ERR_THROTTLED) {
        io->refusal = LIMIT_REFUSAL;
        return OK;
    }
    return e;
}

/* --- the decision --- */

enum err outgoing_decide(const struct outgoing_mail *m, struct account_ref *io_payer, struct outgoing_verdict *out)
{
    const struct outgoing_rule *rule = rule_of(m);
    const bool written =
        rule->writer == WRITER_ORIGINATOR || (rule->writer == WRITER_SUBMITTER && submitted_by_originator(m));
    struct outgoing_verdict v = {.hold = "",
                                 .tenant_hold = "",
                                 .own = written && rule->user_hold != ON_HOLD_PASS,
                                 .flags = rule->inherits_requiretls ? m->flags & QUEUE_FLAG_REQUIRETLS : 0};
    const char *writer = NULL;
    if (written) {
        writer = m->originator;
        TRY(restriction_check(m, &v));
        TRY(user_hold_check(m, &v));
    }
    if (counts_for_submitter(m)) {
        TRY(payer_find(m, io_payer));
        v.charged = io_payer->id.v != 0;
    }
    if (v.charged) { /* The originator may be a large list of another tenant, so the payer's tenant decides. */
        writer = io_payer->name;
    }
    TRY(submitter_hold_check(m, &v));
    TRY(tenant_hold_check(m, writer, &v));
    if (m->target == OUTGOING_TO_SERVER) {
        TRY(server_hold_find(m, &v));
    }
    if (rule->limits == LIMITS_TOTALS && v.refusal == NULL) {
        TRY(totals_check(m, &v));
    }
    *out = v;
    return OK;
}

enum err outgoing_refusal(const struct outgoing_mail *m, const char **out)
{
    struct account_ref payer = {.id = {0}};
    struct outgoing_verdict verdict;
    TRY(outgoing_decide(m, &payer, &verdict));
    *out = verdict.refusal;
    return OK;
}
