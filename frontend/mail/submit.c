#include "frontend/mail/submit.h"

#include "frontend/mail/queued_signing.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/mail/local_count.h"
#include "frontend/mail/submit_parcel.h"
#include "frontend/mail/submit_srs.h"
#include "frontend/mail/upload_whole.h"
#include "frontend/sieve/sieve.h"
#include "frontend/sign/srs.h"
#include "frontend/verify/verdict.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define REPORT_LIFETIME_MS (24u * 3600 * 1000) /* RFC 8460, 5.5 */
#define REDIRECT_KEEPS_FLAGS (QUEUE_FLAG_UTF8 | QUEUE_FLAG_TLS_OPTIONAL)

struct row {
    Pb__QueueMail mail;
    Pb__QueueMessage message;
    Pb__QueueSigning signing;
    struct outgoing_verdict verdict;
};

static char *row_text(const char *text)
{
    if (text == NULL) {
        return "";
    }
    return (char *)(uintptr_t)text;
}

static uint32_t mx_flag(const struct submit *s)
{
    return s->cfg->of_mx ? QUEUE_FLAG_MX : 0;
}

/* --- who hears of a failure --- */

/* Whether a pending domain is local depends on who sends the DSN. That is decided when it is queued. */
static enum submit_sender sender_by_targets(const Pb__ReadResolveResult *r)
{
    if (r->pending) {
        return SUBMIT_SENDER_REMOTE;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account != 0) {
            return SUBMIT_SENDER_LOCAL;
        }
    }
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL || (r->n_targets == 1 && r->targets[0]->relayed)) {
        return SUBMIT_SENDER_REMOTE;
    }
    return SUBMIT_SENDER_NOBODY;
}

/* A DSN for an SRS address of ours is queued as one for another server is, and so finds the sender behind it. */
static enum err resolve_sender(const struct submit *s, enum submit_sender *out)
{
    const Pb__ReadResolveResult *r = NULL;
    const char *address = s->reverse_path;
    TRY(backend_resolve(s->cfg->backend, slice_str(address), s->arena, &r));
    if (backend_has(s->cfg->backend, FEATURE_NOTICES)) {
        TRY(submit_srs_follow(s->cfg->backend, SUBMIT_SRS_REPLY, s->arena, &address, &r));
    }
    *out = address == s->reverse_path ? sender_by_targets(r) : SUBMIT_SENDER_REMOTE;
    return OK;
}

static enum err submit_find_sender(struct submit *s)
{
    if (s->sender != SUBMIT_SENDER_UNKNOWN) {
        return OK;
    }
    if (s->reverse_path[0] == '\0' ||
        s->kind == OUTGOING_SUBMISSION) { /* a login's DSN goes to its account in any case */
        s->sender = s->reverse_path[0] == '\0' ? SUBMIT_SENDER_NOBODY : SUBMIT_SENDER_LOCAL;
        return OK;
    }
    enum err e = resolve_sender(s, &s->sender);
    if (e == ERR_INVAL || e == ERR_AUTH) {
        s->sender = SUBMIT_SENDER_NOBODY;
        return OK;
    }
    return e;
}

static bool is_reply(const struct submit *s)
{
    return s->kind == OUTGOING_REPLY || s->kind == OUTGOING_AWAY_REPLY || s->kind == OUTGOING_SYSTEM_REPLY;
}

static bool is_automatic(const struct submit *s)
{
    return is_reply(s) || s->kind == OUTGOING_NOTICE || s->kind == OUTGOING_REPORT;
}

static bool declines_notices(const struct submit_mail *mail)
{
    for (size_t i = 0; i < mail->n_rcpts; i++) {
        if (mail->rcpts[i].notify != QUEUE_NOTIFY_NEVER) {
            return false;
        }
    }
    return true;
}

/* The QUEUE_FLAG_* that say who is told when the mail fails. With NO_DSN storage tells the account that the mail was
 * for, or holds it. It cannot without FEATURE_NOTICES, so there a sender with a mailbox here is told without a proof.
 */
static uint32_t notice_flags(const struct submit *s, const struct submit_mail *mail)
{
    bool proven = s->sender_proven || s->kind == OUTGOING_SUBMISSION;
    if (is_automatic(s)) {
        return QUEUE_FLAG_NO_DSN | QUEUE_FLAG_EXPENDABLE;
    }
    if (mail->relayed && declines_notices(mail)) {
        return QUEUE_FLAG_NO_DSN | QUEUE_FLAG_KEEP;
    }
    if (s->sender == SUBMIT_SENDER_LOCAL && (proven || !backend_has(s->cfg->backend, FEATURE_NOTICES))) {
        return 0;
    }
    if (s->sender == SUBMIT_SENDER_REMOTE && proven) {
        return QUEUE_FLAG_DSN_LEAVES;
    }
    if (s->kind == OUTGOING_REDIRECT && !s->kept) { /* otherwise the message would be lost silently */
        return QUEUE_FLAG_OWNER_TOLD;
    }
    if (mail->relayed) {
        return QUEUE_FLAG_NO_DSN | QUEUE_FLAG_KEEP;
    }
    return QUEUE_FLAG_NO_DSN;
}

/* It has come to an SRS address, and goes on to the sender behind that. */
static bool is_returned(const struct submit *s, const struct submit_mail *mail)
{
    return s->kind == OUTGOING_FORWARD && mail->account.v == 0 && !mail->relayed &&
           mail_address_is_srs(slice_str(mail->originator));
}

/* An alias without a mailbox has no Junk folder in which a filter's mistake could be found. */
static bool is_only_copy_of_alias(const struct submit *s, const struct submit_mail *mail)
{
    return s->kind == OUTGOING_FORWARD && mail->account.v == 0 && mail->delivered_to != NULL && !mail->relayed;
}

/* Spam, and the bounces of others: those that come to an SRS address, and those of which a mailbox has a copy. */
static bool is_expendable(const struct submit *s, const struct submit_mail *mail)
{
    return (s->junk && !s->user_spam && !is_only_copy_of_alias(s, mail)) || is_returned(s, mail) ||
           (s->kept && s->reverse_path[0] == '\0');
}

static enum err row_set_notices(struct submit *s, const struct submit_mail *mail, struct row *row)
{
    if (!is_automatic(s)) {
        TRY(submit_find_sender(s));
    }
    row->message.flags |= notice_flags(s, mail) | (is_expendable(s, mail) ? QUEUE_FLAG_EXPENDABLE : 0);
    if ((row->message.flags & QUEUE_FLAG_OWNER_TOLD) != 0) {
        row->message.sender = row->message.originator;
        row->mail.warn_ms = 0;
    }
    return OK;
}

static uint64_t stored_authors(const struct submit *s)
{
    return backend_has(s->cfg->backend, FEATURE_FORGERIES) ? s->unproven_authors : 0;
}

/* The relay that writes the notice finds out whether a proven sender is ours. */
void submit_set_origin(const struct submit *s, Pb__Origin *origin, Pb__OpDeliver *op)
{
    if (!backend_has(s->cfg->backend, FEATURE_NOTICES)) {
        return;
    }
    pb__origin__init(origin);
    origin->flags = s->flags | mx_flag(s);
    origin->envid = row_text(s->envid);
    origin->unproven_authors = stored_authors(s);
    if (s->kind == OUTGOING_SUBMISSION) {
        origin->login = row_text(s->submitter);
    } else {
        origin->flags |= QUEUE_FLAG_FORWARDED | (s->sender_proven ? QUEUE_FLAG_DSN_LEAVES : QUEUE_FLAG_NO_DSN);
    }
    op->origin = origin;
}

/* --- the reverse-path --- */

/* Another domain's SPF record does not name us, and ours must not vouch for a sender who has not logged in, or for a
 * header that somebody else has changed. A relayed domain's server knows us, and wants the real sender. A user's own
 * mail is rewritten for the targets of an alias, a forward or another user's redirect, so that a late bounce cannot
 * show them to that user. */
static bool needs_srs(const struct submit *s, const struct submit_mail *mail)
{
    if (s->kind == OUTGOING_SUBMISSION) {
        return mail->delivered_to != NULL || mail->behind_alias;
    }
    return (s->kind == OUTGOING_FORWARD && !mail->relayed) || (s->kind == OUTGOING_REDIRECT && !s->keeps_sender);
}

/* A sender that cannot be rewritten becomes the null path. */
static enum err rewrite_sender(const struct submit *s, Pb__QueueMessage *m)
{
    const char *rewritten = "";
    enum err e =
        srs_forward(s->cfg->backend, m->reverse_path, mail_address_domain(m->originator), s->arena, &rewritten);
    if (e != ERR_LIMIT && e != ERR_INVAL) {
        TRY(e);
    }
    m->sender = m->reverse_path;
    m->reverse_path = row_text(rewritten);
    return OK;
}

/* first: of the row's recipients. */
static enum err row_set_sender(struct submit *s, const struct submit_mail *mail, const struct submit_rcpt *first,
                               struct row *row)
{
    if (s->kind == OUTGOING_REDIRECT && first->originator_is_sender && s->reverse_path[0] != '\0') { /* RFC 6009, 6 */
        row->message.reverse_path = row->message.originator;
        return OK;
    }
    if (!first->local && needs_srs(s, mail)) {
        TRY(rewrite_sender(s, &row->message));
    }
    return row_set_notices(s, mail, row);
}

/* --- whether the mail may leave --- */

static enum outgoing_kind policy_kind(const struct submit *s, const struct submit_mail *mail)
{
    if (mail->to_postmaster) {
        return OUTGOING_TO_POSTMASTER;
    }
    return is_returned(s, mail) ? OUTGOING_RETURNED : s->kind;
}

/* Asks whether the mail may leave. If it may not, sets s->refusal and returns ERR_PERM. `to` is the first of the
 * recipients, and its address is NULL if there are none. */
static enum err policy_ask(struct submit *s, const struct submit_mail *mail, const struct submit_rcpt *to,
                           enum outgoing_target target, struct outgoing_verdict *out)
{
    const struct outgoing_mail m = {.cfg = s->cfg,
                                    .arena = s->arena,
                                    .kind = policy_kind(s, mail),
                                    .target = target,
                                    .originator = mail->originator,
                                    .account = mail->account,
                                    .shard = mail->shard,
                                    .submitter = s->submitter,
                                    .recipient = to->address,
                                    .alias = to->alias,
                                    .foreign_alias = to->foreign_alias != NULL,
                                    .to_list = to->list,
                                    .user_spam = s->user_spam,
                                    .flags = s->flags};
    TRY(outgoing_decide(&m, &s->charged, out));
    s->refusal = out->refusal;
    return s->refusal == NULL ? OK : ERR_PERM;
}

/* Returns whether one verdict applies to both recipients at other servers. */
static bool rcpts_share_alias(const struct submit_rcpt *a, const struct submit_rcpt *b)
{
    return strcmp(a->alias, b->alias) == 0 &&
           outgoing_is_relayed(a->alias, a->address) == outgoing_is_relayed(b->alias, b->address);
}

/* Notes the tenant of each recipient's alias, and whether it is on hold, so that held recipients get separate rows. If
 * any recipient has an alias, io->rcpts is replaced with a marked copy. */
static enum err rcpts_mark_aliases(struct submit *s, struct submit_mail *io)
{
    struct submit_rcpt *copy = NULL;
    const struct submit_rcpt *asked = NULL;
    struct outgoing_verdict verdict = {.refusal = NULL};
    for (size_t i = 0; i < io->n_rcpts; i++) {
        const struct submit_rcpt *r = &io->rcpts[i];
        if (r->local || row_text(r->alias)[0] == '\0') {
            continue;
        }
        if (asked == NULL || !rcpts_share_alias(asked, r)) {
            TRY(policy_ask(s, io, r, OUTGOING_TO_SERVER, &verdict));
            asked = r;
        }
        if (copy == NULL) {
            copy = arena_dup(s->arena, io->rcpts, io->n_rcpts * sizeof(*copy));
            TRY_ALLOC(copy);
        }
        copy[i].alias_held = verdict.alias_held;
        copy[i].alias_tenant = verdict.alias_tenant;
    }
    if (copy != NULL) {
        io->rcpts = copy;
    }
    return OK;
}

static uint32_t rcpts_counted(const struct submit_rcpt *first, size_t n)
{
    uint32_t counted = 0;
    for (size_t i = 0; i < n; i++) {
        counted += first[i].counted && submit_rcpts_share_row(first, &first[i]);
    }
    return counted;
}

static enum outgoing_target rcpts_target(const struct submit *s, const struct submit_rcpt *first, size_t n)
{
    if (!first->local) {
        return OUTGOING_TO_SERVER;
    }
    if (rcpts_counted(first, n) > 0) {
        return OUTGOING_TO_COUNTED;
    }
    /* A relay counts a large list's members in the shard of the list's row, so that row must be in the payer's queue.
     */
    if (first->list && s->kind == OUTGOING_REDIRECT && local_count_enabled(s->cfg)) {
        return OUTGOING_TO_LIST;
    }
    return OUTGOING_TO_UNCOUNTED;
}

/* A row that counts against a user's limits waits in that user's queue. */
static void row_set_queue(const struct submit *s, const struct submit_mail *mail, struct row *row)
{
    row->mail.account = mail->account.v;
    row->mail.shard = mail->shard.v;
    row->mail.hold = row->verdict.hold;
    if (row->verdict.charged) {
        row->mail.account = s->charged.id.v;
        row->mail.queued_bytes_max = s->cfg->limits.queued_bytes;
        row->message.flags &= ~QUEUE_FLAG_FORWARDED;
    }
}

/* Adds a tenant to the message's forwarding_tenants, unless it is 0 or listed already. `room` is the list's capacity.
 */
static enum err message_add_tenant(struct arena *arena, uint64_t tenant, size_t room, Pb__QueueMessage *io)
{
    if (tenant == 0 || queue_message_is_forwarded_by(io, tenant)) {
        return OK;
    }
    if (io->forwarding_tenants == NULL) {
        io->forwarding_tenants = arena_calloc(arena, room, sizeof(*io->forwarding_tenants));
        TRY_ALLOC(io->forwarding_tenants);
    }
    io->forwarding_tenants[io->n_forwarding_tenants++] = tenant;
    return OK;
}

/* Records the tenants whose aliases or scripts pass the mail on, and holds the row if a tenant's hold applies. Call it
 * last, because every other reason for a hold takes precedence. */
static enum err row_set_tenants(const struct submit *s, const struct submit_rcpt *first, size_t n, struct row *row)
{
    TRY(message_add_tenant(s->arena, row->verdict.script_tenant, n + 1, &row->message));
    for (size_t i = 0; i < n; i++) {
        if (submit_rcpts_share_row(first, &first[i])) {
            TRY(message_add_tenant(s->arena, first[i].alias_tenant, n + 1, &row->message));
        }
    }
    if (first->alias_held) {
        row->message.forwarder = first->alias;
    }
    if (row->mail.hold[0] == '\0') {
        row->mail.hold = row->verdict.tenant_hold;
    }
    return OK;
}

/* --- who pays for the recipients --- */

/* Charges a domain for what its aliases pass on, and holds the row if that exceeds the domain's limit. */
static enum err row_charge_domain(struct submit *s, const struct submit_mail *mail, struct send_passed_on charge,
                                  struct row *row)
{
    const char *exceeded = NULL;
    row->mail.uncounted += charge.recipients;
    if (!mail->lists_charged && s->charged.id.v != 0) {
        TRY(send_limits_take_passed_on(s->cfg->backend, &s->cfg->limits, charge, s->arena, &exceeded));
    }
    if (row->mail.hold[0] == '\0') {
        row->mail.hold = row_text(exceeded);
    }
    return OK;
}

/* The sender neither sees nor pays for the recipients that other customers have chosen. */
static enum err row_set_passed_on(struct submit *s, const struct submit_mail *mail, const struct submit_rcpt *first,
                                  size_t n, struct row *row)
{
    struct send_passed_on charge = {.domain = "", .sender = &s->charged};
    char *forwarder = row_text(first->foreign_alias);
    for (size_t i = 0; i < n; i++) {
        const char *domain = mail_address_domain(row_text(first[i].foreign_alias));
        if (!submit_rcpts_share_row(first, &first[i])) {
            continue;
        }
        if (i > 0 && strcmp(domain, charge.domain) != 0) {
            TRY(row_charge_domain(s, mail, charge, row));
            charge.recipients = 0;
            forwarder = row_text("*");
        }
        charge.domain = domain;
        charge.recipients += first[i].uncounted;
        row->message.passed_on = row->message.passed_on || first[i].foreign_alias != NULL;
    }
    row->message.forwarder = forwarder;
    return row_charge_domain(s, mail, charge, row);
}

/* A reply may quote the submitter's message. So its row names the submitter too, and a script that redirects the reply
 * cannot evade that user's hold. */
static void row_set_local(const struct submit *s, const struct submit_mail *mail, uint32_t counted, struct row *row)
{
    row->message.flags |= QUEUE_FLAG_LOCAL | s->local_flags;
    if (s->kind == OUTGOING_REDIRECT || is_reply(s) || strcmp(row_text(s->submitter), mail->originator) == 0) {
        row->message.submitter = row_text(s->submitter);
    }
    row->mail.local_recipients = row->verdict.charged ? counted : 0;
}

/* Call this once the row has its final reverse-path. */
static Pb__QueueKind row_kind(const struct submit *s, const struct row *row)
{
    if (s->junk || s->user_spam) {
        return PB__QUEUE_KIND__KIND_JUNK;
    }
    if (is_automatic(s) || row->message.reverse_path[0] == '\0') {
        return PB__QUEUE_KIND__KIND_NOTICE;
    }
    return s->kind == OUTGOING_SUBMISSION ? PB__QUEUE_KIND__KIND_OWN : PB__QUEUE_KIND__KIND_FORWARDED;
}

/* --- what goes in front of the message --- */

/* With A-labels, so that a domain alone does not make the next server need SMTPUTF8. */
static enum err prefix_put_delivered_to(const char *address, struct arena *arena, struct buf *out)
{
    char *ascii;
    if (!utf8_is_ascii(mail_address_split_str(address).domain) &&
        mail_address_to_ascii(arena, slice_str(address), &ascii) == OK) {
        address = ascii;
    }
    return buf_printf(out, "Delivered-To: %s\r\n", address);
}

static enum err prefix_put_trace(const struct submit *s, const struct submit_mail *mail, struct buf *out)
{
    if (s->kind == OUTGOING_REDIRECT) {
        return buf_printf(out, SIEVE_REDIRECTED_FIELD ": %s\r\n", mail->originator);
    }
    if (mail->delivered_to != NULL) {
        return prefix_put_delivered_to(mail->delivered_to, s->arena, out);
    }
    if (mail->relayed) {
        return buf_printf(out, "Relayed-For: %s\r\n", mail->originator);
    }
    return OK;
}

/* Receivers may trust a seal of the author's own domain, whatever results it states. */
static bool may_seal(const struct submit *s, const struct submit_mail *mail)
{
    return !forgery_is_aligned(s->unproven_authors, mail_address_domain(mail->originator));
}

/* Leaves the seal to a relay. If the request has no room for our results, the relay reads them from the message. */
static enum err row_ask_for_seal(struct submit *s, struct row *row)
{
    const struct submit_content *c = s->content;
    row->message.signing = &row->signing;
    TRY(queued_seal_save(c, s->arena, &row->signing));
    if (c->results.n > size_min(s->seal_bytes_max, QUEUED_SEAL_RESULTS_BYTES_MAX)) {
        row->signing.results.len = 0;
    }
    s->seal_bytes_max -= row->signing.results.len;
    return OK;
}

static enum err row_set_prefix(struct submit *s, const struct submit_mail *mail, struct row *row)
{
    Pb__QueueMessage *m = &row->message;
    SCOPED_BUF(prefix, QUEUE_PREFIX_BYTES_MAX);
    TRY(prefix_put_trace(s, mail, &prefix));
    if (!utf8_is_ascii(buf_slice(&prefix))) {
        m->flags |= QUEUE_FLAG_8BIT | QUEUE_FLAG_UTF8;
    }
    TRY(buf_append_slice(&prefix, buf_slice(&s->content->signatures)));
    if (may_seal(s, mail) && !submit_content_seal(s->content, s->id, mail->originator, &s->seal_bytes_max, &prefix)) {
        TRY(row_ask_for_seal(s, row));
    }
    m->prefix = (ProtobufCBinaryData){.len = prefix.len, .data = arena_dup(s->arena, buf_slice(&prefix).p, prefix.len)};
    TRY_ALLOC(m->prefix.data);
    return OK;
}

/* --- what an MX frontend leaves to a relay --- */

/* Storage cannot check the recipient of returned mail, so no domain of ours may vouch for it. */
static enum err row_set_signing(struct submit *s, const struct submit_mail *mail, struct row *row)
{
    if (!s->cfg->of_mx) {
        return OK;
    }
    if (is_returned(s, mail)) {
        row->message.reverse_path = "";
        return OK;
    }
    pb__queue_signing__init(&row->signing);
    row->mail.forwarded_for = row_text(mail->forwarded_for);
    if (is_reply(s)) {
        row->message.signing = &row->signing;
    } else if (s->content->verdicts != NULL && s->content->verdicts->arc.sealable && may_seal(s, mail)) {
        TRY(row_ask_for_seal(s, row));
    }
    return OK;
}

/* --- rows --- */

static enum err mails_make_room(struct submit *s)
{
    if (s->n_mails < s->cap_mails) {
        return OK;
    }
    size_t cap = size_max(4, 2 * s->cap_mails);
    Pb__QueueMail **mails = arena_calloc(s->arena, cap, sizeof(Pb__QueueMail *));
    TRY_ALLOC(mails);
    for (size_t i = 0; i < s->n_mails; i++) {
        mails[i] = s->mails[i];
    }
    s->mails = mails;
    s->cap_mails = cap;
    return OK;
}

static struct row *row_new(struct arena *arena)
{
    struct row *row = arena_alloc(arena, sizeof(*row));
    if (row != NULL) {
        pb__queue_mail__init(&row->mail);
        pb__queue_message__init(&row->message);
        row->mail.message = &row->message;
    }
    return row;
}

/* Appends a row that has no recipients yet, or returns ERR_PERM if the mail may not leave. `first` and `target`
 * describe the recipients that the row will get. */
static enum err row_append(struct submit *s, const struct submit_mail *mail, const struct submit_rcpt *first,
                           enum outgoing_target target, struct row **out)
{
    TRY(mails_make_room(s));
    struct row *row = row_new(s->arena);
    TRY_ALLOC(row);
    TRY(policy_ask(s, mail, first, target, &row->verdict));
    Pb__QueueMessage *m = &row->message;
    m->id = row_text(s->id);
    m->reverse_path = row_text(s->reverse_path);
    m->originator = row_text(mail->originator);
    m->skip = s->content->skip;
    m->envid = row_text(s->envid);
    m->priority = s->priority;
    m->deliver_by_ms = s->deliver_by_ms;
    m->unproven_authors = stored_authors(s);
    const uint32_t kept = s->kind == OUTGOING_REDIRECT ? REDIRECT_KEEPS_FLAGS : ~QUEUE_FLAG_REQUIRETLS;
    m->flags = s->content->flags | mx_flag(s) | (s->flags & kept) | row->verdict.flags;
    if (!row->verdict.own) {
        m->flags |= QUEUE_FLAG_FORWARDED | (s->kind == OUTGOING_REDIRECT ? QUEUE_FLAG_REDIRECTED : 0);
    }
    s->mails[s->n_mails++] = &row->mail;
    *out = row;
    return OK;
}

static void row_set_times(const struct submit *s, Pb__QueueMail *mail)
{
    mail->release_ms = s->release_ms;
    mail->lifetime_ms = s->kind == OUTGOING_REPORT ? REPORT_LIFETIME_MS : s->cfg->lifetime_ms;
    if (!is_automatic(s)) {
        mail->warn_ms = s->cfg->warn_ms;
    }
}

/* If nobody releases a stranger's quarantined message, it must not be returned, because it may contain a virus. */
static void row_set_quarantined(const struct submit *s, struct row *row)
{
    row->mail.hold = row_text(QUEUE_MILTER_HOLD_REASON);
    if (s->junk && s->kind != OUTGOING_SUBMISSION) {
        row->message.flags |= QUEUE_FLAG_EXPENDABLE;
    }
}

/* --- adding recipients --- */

static const struct submit_rcpt no_recipient;

/* Adds a row for those of the n recipients from `first` on that can share one with it. */
static enum err add_row(struct submit *s, const struct submit_mail *mail, const struct submit_rcpt *first, size_t n)
{
    struct row *row;
    TRY(row_append(s, mail, first, rcpts_target(s, first, n), &row));
    row_set_queue(s, mail, row);
    row->message.flags |= first->ret;
    row_set_times(s, &row->mail);
    if (first->local) {
        row_set_local(s, mail, rcpts_counted(first, n), row);
    } else {
        TRY(row_set_passed_on(s, mail, first, n, row));
    }
    TRY(row_set_sender(s, mail, first, row));
    if (first->quarantined) {
        row_set_quarantined(s, row);
    }
    if (!utf8_is_ascii(mail_address_split_str(row->message.reverse_path).local)) {
        row->message.flags |= QUEUE_FLAG_UTF8;
    }
    if (first->list) {
        row->message.flags |= QUEUE_FLAG_LIST;
        row->message.list_origin = mail->list_origin;
        row->mail.served = mail->served;
        row->mail.n_served = mail->n_served;
    }
    if (mail->list_origin == NULL) { /* Otherwise the relay signs for each member. */
        TRY(row_set_prefix(s, mail, row));
        TRY(row_set_signing(s, mail, row));
    }
    if (backend_has(s->cfg->backend, FEATURE_OUTGOING_SPAM)) {
        row->message.kind = row_kind(s, row);
    }
    TRY(submit_parcels_fill(first, n, s->arena, &row->mail));
    return row_set_tenants(s, first, n, row);
}

enum err submit_add(struct submit *s, const struct submit_mail *mail)
{
    if (mail->n_rcpts == 0) {
        return add_row(s, mail, &no_recipient, 0);
    }
    struct submit_mail marked = *mail;
    TRY(rcpts_mark_aliases(s, &marked));
    for (size_t i = 0; i < marked.n_rcpts; i++) {
        size_t first = 0;
        while (!submit_rcpts_share_row(&marked.rcpts[first], &marked.rcpts[i])) {
            first++;
        }
        if (first == i) {
            TRY(add_row(s, &marked, &marked.rcpts[i], marked.n_rcpts - i));
        }
    }
    return OK;
}

enum err submit_add_counted(struct submit *s, uint32_t n_mailboxes)
{
    const struct submit_mail mail = {
        .originator = s->charged.name, .account = s->charged.id, .shard = s->charged.shard};
    struct outgoing_verdict verdict;
    TRY(policy_ask(s, &mail, &no_recipient, OUTGOING_TO_DELIVERED, &verdict));
    s->mails[0]->local_recipients = n_mailboxes;
    return OK;
}

enum err submit_add_for_notices(struct submit *s, const char *originator)
{
    const struct submit_mail mail = {.originator = originator};
    struct row *row;
    TRY(row_append(s, &mail, &no_recipient, OUTGOING_TO_UNCOUNTED, &row));
    return row_set_notices(s, &mail, row);
}

enum err submit_row_for_notices(const Pb__QueueMessage *queued, const struct spooled_message *mail, struct arena *arena,
                                Pb__QueueMail **out)
{
    struct row *row = row_new(arena);
    TRY_ALLOC(row);
    row->message = *queued;
    row->message.signing = NULL;
    row->message.list_origin = NULL;
    row->message.flags &= ~QUEUE_FLAG_LIST;
    row->message.prefix.len = 0; /* it is part of the delivered message, behind the Return-Path */
    row->message.skip = (uint32_t)slice_find(buf_slice(&mail->header), '\n') + 1;
    *out = &row->mail;
    return OK;
}

enum err submit_add_queued(struct submit *s, const Pb__QueueMessage *queued, const struct spooled_message *mail)
{
    TRY(mails_make_room(s));
    TRY(submit_row_for_notices(queued, mail, s->arena, &s->mails[s->n_mails]));
    s->n_mails++;
    return OK;
}

/* --- the commit --- */

static enum err limits_begin(const struct submit *s, struct arena *arena, struct send_ticket **out)
{
    if (s->charged.id.v == 0) {
        return OK;
    }
    return send_limits_begin(s->cfg->backend, &s->cfg->limits, &s->charged, s->mails, s->n_mails, arena, out);
}

static enum err commit_prepare(const struct submit *s, Pb__OpSend *op, struct send_ticket **out)
{
    op->id = row_text(s->id);
    op->mails = s->mails;
    op->n_mails = s->n_mails;
    return limits_begin(s, s->arena, out);
}

enum err submit_commit(struct submit *s, Pb__OpSend *op, struct upload *upload, uint32_t commit_shard,
                       const Pb__OpSendResult **out)
{
    const Pb__OpSendResult *result = NULL;
    const struct upload_request req = UPLOAD_REQUEST(send, *op, &result);
    struct send_ticket *ticket = NULL;
    SCOPED_REPLY(reply);
    TRY(commit_prepare(s, op, &ticket));
    enum err e = upload_commit(upload, commit_shard, &req, s->arena, &reply);
    send_limits_end(s->cfg->backend, ticket, e, result);
    TRY(e);
    *out = result;
    return OK;
}

enum err submit_commit_spooled(struct submit *s, Pb__OpSend *op, const struct upload_commit_shard *at,
                               const struct spooled_message *mail)
{
    const Pb__OpSendResult *result = NULL;
    const struct upload_request req = UPLOAD_REQUEST(send, *op, &result);
    struct send_ticket *ticket = NULL;
    SCOPED_REPLY(reply);
    TRY(commit_prepare(s, op, &ticket));
    enum err e = upload_spooled(s->cfg->backend, at, mail, &req, s->arena, &reply);
    send_limits_end(s->cfg->backend, ticket, e, result);
    return e;
}

enum err submit_count(struct submit *s, struct arena *lasting, struct send_ticket **io_tickets)
{
    struct send_ticket *ticket = NULL;
    TRY(limits_begin(s, lasting, &ticket));
    return send_limits_join(s->cfg->backend, ticket, io_tickets);
}
