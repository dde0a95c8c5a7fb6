#include "frontend/smtp/message/smtp_send.h"

#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/queued/list_origin.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/message/smtp_sent.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

static bool mail_leaves_from(const struct smtp_mail *m, uint32_t commit_shard)
{
    return m->commit_shard == commit_shard && !m->loops;
}

/* The first of a commit shard's targets whose delivery the sender is told of; NULL: there is none. */
static const struct smtp_target *find_confirmed(const struct smtp_envelope *e, uint32_t commit_shard)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].commit_shard == commit_shard && (e->targets[i].dsn.notify & QUEUE_NOTIFY_SUCCESS) != 0) {
            return &e->targets[i];
        }
    }
    return NULL;
}

bool smtp_send_needed(const struct smtp_envelope *e, uint32_t commit_shard)
{
    for (uint32_t i = 0; i < e->n_mails; i++) {
        if (mail_leaves_from(&e->mails[i], commit_shard)) {
            return true;
        }
    }
    return e->sender_proven && find_confirmed(e, commit_shard) != NULL;
}

static struct submit submit_of_envelope(const struct smtp_session *s, const struct submit_content *content,
                                        struct arena *arena)
{
    const struct smtp_envelope *e = &s->envelope;
    struct submit m = {.cfg = &s->cfg->submit,
                       .arena = arena,
                       .kind = OUTGOING_FORWARD,
                       .content = content,
                       .id = e->id,
                       .reverse_path = e->reverse_path,
                       .sender_proven = e->sender_proven,
                       .junk = e->junk,
                       .unproven_authors = e->unproven_authors,
                       .user_spam = e->junk && s->authenticated,
                       .flags = e->options.flags,
                       .envid = e->options.envid,
                       .priority = e->options.priority,
                       .deliver_by_ms = e->options.by_ms,
                       .release_ms = e->options.release_ms,
                       .seal_bytes_max = (size_t)u64_minus(SMTP_TARGET_BYTES_MAX, e->bytes)};
    if (e->user != NULL) {
        m.kind = OUTGOING_SUBMISSION;
        m.submitter = e->user;
        m.charged = s->account;
    }
    return m;
}

void smtp_send_set_origin(const struct smtp_session *s, Pb__Origin *origin, Pb__OpDeliver *op)
{
    struct submit m = submit_of_envelope(s, NULL, NULL);
    if (s->authenticated) { /* the envelope has its user only if it needs the queue */
        m.kind = OUTGOING_SUBMISSION;
        m.submitter = s->account.name;
    }
    submit_set_origin(&m, origin, op);
    if (op->origin != NULL) {
        op->id = (char *)(uintptr_t)m.id;
    }
}

/* The alias whose targets a mail has. "": it has none. "*": they are of aliases in several domains, or only some of its
 * recipients. */
static char *forwarder_of(const struct smtp_envelope *e, uint32_t index)
{
    char *found = NULL;
    for (const struct smtp_remote *r = e->remotes; r < e->remotes + e->n_remotes; r++) {
        if (r->mail == index && found == NULL) {
            found = r->alias;
        } else if (r->mail == index && strcmp(mail_address_domain(found), mail_address_domain(r->alias)) != 0) {
            return (char *)(uintptr_t) "*";
        }
    }
    return found != NULL ? found : (char *)(uintptr_t)protobuf_c_empty_string;
}

/* Returns the user whose own forward names all recipients of a mail, or 0. */
static uint64_t forward_account_of(const struct smtp_envelope *e, uint32_t index)
{
    uint64_t found = 0;
    for (const struct smtp_remote *r = e->remotes; r < e->remotes + e->n_remotes; r++) {
        if (r->mail != index) {
            continue;
        }
        if (!r->forward.named || (found != 0 && found != r->forward.account)) {
            return 0;
        }
        found = r->forward.account;
    }
    return found;
}

/* The trace hides where an alias leads from all but its owner. What the mail's originator says already is left out. */
static void rows_set_forwarder(const struct submit *m, size_t first, const struct smtp_envelope *e, uint32_t index)
{
    const struct smtp_mail *from = &e->mails[index];
    char *forwarder = forwarder_of(e, index);
    const uint64_t forward_account = forward_account_of(e, index);
    for (size_t i = first; i < m->n_mails && e->message_id != NULL; i++) {
        Pb__QueueMessage *row = m->mails[i]->message;
        row->forward_account = forward_account;
        /* A user's own forward may lead on to others' forwards, which that user must not see. If submit_add has set the
         * row's alias, that more precise value is kept. */
        if (!mail_address_has_at(slice_str(row->forwarder)) &&
            (strcmp(forwarder, from->originator) != 0 || (e->user != NULL && e->author != NULL))) {
            row->forwarder = forwarder;
        }
        if (from->delivered_to != NULL && strcmp(from->delivered_to, from->originator) != 0) {
            row->named = (char *)(uintptr_t)from->delivered_to;
        }
    }
}

static enum err find_forwarded_for(struct smtp_session *s, struct arena *arena, struct submit_mail *io)
{
    for (uint32_t i = 0; i < s->envelope.n_rcpts && s->cfg->submit.of_mx; i++) {
        if (s->envelope.rcpts[i].address == io->delivered_to) {
            return smtp_lookup_name(s, &s->envelope.rcpts[i], arena, &io->forwarded_for);
        }
    }
    return OK;
}

/* --- lists --- */

static enum err describe_list_origin(const struct submit *m, const struct smtp_session *s, struct submit_mail *io)
{
    Pb__ListOrigin origin = PB__LIST_ORIGIN__INIT;
    origin.spam = s->envelope.junk;
    origin.client_name = (char *)(uintptr_t)s->xclient.name;
    if (!s->authenticated) {
        origin.client_ip = (char *)(uintptr_t)conn_peer_ip(s->conn);
    }
    TRY(list_origin_save(m->content, s->cfg->trusted_sealers, m->arena, &origin));
    io->list_origin = arena_dup(m->arena, &origin, sizeof(origin));
    TRY_ALLOC(io->list_origin);
    return OK;
}

/* The transaction's other recipients must not get a second copy as members of its large lists. If the separate commit
 * for an LMTP recipient fails, the client retries that recipient. */
static enum err name_served(const struct smtp_envelope *e, struct arena *arena, struct submit_mail *io)
{
    io->served = arena_calloc(arena, e->n_targets + e->n_remotes, sizeof(*io->served));
    TRY_ALLOC(io->served);
    for (uint32_t i = 0; i < e->n_targets; i++) {
        io->served[io->n_served++] = e->targets[i].account.v;
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        const struct smtp_mail *mail = &e->mails[e->remotes[i].mail];
        if (!mail->loops && !mail->list) {
            io->served[io->n_served++] = queue_member_of(e->remotes[i].address);
        }
    }
    return OK;
}

/* Another customer's alias costs its writer one recipient, as an address at another server would. `io` has the mail's
 * recipients in the order of the envelope's remotes. */
static void mark_passed_on(const struct smtp_envelope *e, uint32_t index, struct submit_rcpt *io)
{
    const struct smtp_remote *previous = NULL;
    for (const struct smtp_remote *r = e->remotes; r < e->remotes + e->n_remotes; r++) {
        if (r->mail == index) {
            io->foreign_alias = r->alias;
            io->uncounted = previous != NULL && previous->rcpt == r->rcpt;
            io++;
            previous = r;
        }
    }
}

/* --- mails --- */

/* Takes a submitted mail out of the user's queue if the provider's postmaster address forwards it, so that the user's
 * hold does not stop it. The provider must have chosen every recipient, and so no customer's forward may be among them.
 */
static enum err exempt_for_postmaster(struct smtp_session *s, struct arena *arena, struct submit_mail *io)
{
    const char *user = s->envelope.user;
    const char *postmaster = NULL;
    if (user != NULL && io->delivered_to != NULL && io->n_rcpts > 0) {
        TRY(smtp_lookup_providers_postmaster(s, io->delivered_to, arena, &postmaster));
    }
    if (postmaster == NULL) {
        return OK;
    }
    for (const struct submit_rcpt *r = io->rcpts; r < io->rcpts + io->n_rcpts; r++) {
        bool providers;
        TRY(backend_same_customer(s->cfg->backend, postmaster, r->alias, &providers));
        if (!providers || strcmp(r->alias, user) == 0) {
            return OK;
        }
    }
    io->to_postmaster = true;
    io->originator = io->rcpts[0].alias;
    io->account.v = 0;
    io->shard.v = 0;
    return OK;
}

/* rcpts: room for all remotes of the envelope. */
static enum err add_mail(struct submit *m, struct smtp_session *s, uint32_t index, struct submit_rcpt *rcpts)
{
    const struct smtp_envelope *e = &s->envelope;
    const struct smtp_mail *from = &e->mails[index];
    struct submit_mail mail = {.originator = from->originator,
                               .account = from->account,
                               .delivered_to = from->delivered_to,
                               .relayed = from->relayed,
                               .behind_alias = from->behind_alias,
                               .rcpts = rcpts};
    if (from->shard.v != e->commit_shards[from->commit_shard].shard.v) {
        mail.shard = from->shard;
    }
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        const struct smtp_remote *r = &e->remotes[i];
        if (r->mail == index) {
            rcpts[mail.n_rcpts++] = (struct submit_rcpt){.address = r->address,
                                                         .domain = r->domain,
                                                         .orcpt = r->dsn.orcpt,
                                                         .notify = r->dsn.notify,
                                                         .local = from->list,
                                                         .list = from->list,
                                                         .alias = r->alias,
                                                         .quarantined = r->quarantined,
                                                         .owner = r->owner};
        }
    }
    m->kept = false;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        m->kept = m->kept || e->targets[i].account.v == from->account.v;
    }
    const size_t first = m->n_mails;
    TRY(find_forwarded_for(s, m->arena, &mail));
    if (from->list) {
        TRY(describe_list_origin(m, s, &mail));
        TRY(name_served(e, m->arena, &mail));
    }
    TRY(exempt_for_postmaster(s, m->arena, &mail));
    if (from->passed_on && !mail.to_postmaster) {
        mark_passed_on(e, index, rcpts);
    }
    TRY(submit_add(m, &mail));
    rows_set_forwarder(m, first, e, index);
    return OK;
}

static enum err add_mails(struct submit *m, struct smtp_session *s, uint32_t commit_shard)
{
    const struct smtp_envelope *e = &s->envelope;
    struct submit_rcpt *rcpts = arena_calloc(m->arena, e->n_remotes + 1, sizeof(*rcpts));
    TRY_ALLOC(rcpts);
    for (uint32_t i = 0; i < e->n_mails; i++) {
        if (mail_leaves_from(&e->mails[i], commit_shard)) {
            TRY(add_mail(m, s, i, rcpts));
        }
    }
    if (m->n_mails > 0) {
        return OK;
    }
    return submit_add_for_notices(m, find_confirmed(e, commit_shard)->name);
}

static void take_delivery(const Pb__OpDeliver *local, Pb__OpSend *op)
{
    op->reverse_path = local->reverse_path;
    op->recipients = local->recipients;
    op->n_recipients = local->n_recipients;
    op->handoffs = local->handoffs;
    op->n_handoffs = local->n_handoffs;
    op->outcomes = local->outcomes;
    op->wait = local->wait;
    op->n_wait = local->n_wait;
    op->message_id = local->message_id;
    op->author = local->author;
    op->journal = local->journal;
}

static void send_settle(struct smtp_envelope *e, uint32_t commit_shard, const Pb__OpSend *op,
                        const Pb__OpSendResult *result)
{
    Pb__OpDeliverResult local = PB__OP_DELIVER_RESULT__INIT;
    local.recipients = result->recipients;
    local.n_recipients = result->n_recipients;
    local.handed_off = result->handed_off;
    smtp_envelope_settle(e, commit_shard, OK, &local);
    e->commit_shards[commit_shard].queued = true;
    const char *held = result->held[0] != '\0' ? result->held : op->mails[0]->hold;
    if (held[0] != '\0' && e->n_remotes > e->n_lists) {
        e->held = arena_strdup(e->arena, held);
    }
}

/* Returns ERR_THROTTLED, and records the reason for the reply. */
static enum err refuse_for_hold(struct smtp_envelope *e, const char *reason)
{
    if (reason[0] != '\0') {
        e->held = arena_strdup(e->arena, reason);
        TRY_ALLOC(e->held);
        e->refused_for_hold = true;
    }
    return ERR_THROTTLED;
}

/* Copies for other customers' mailboxes cannot be held, so a held sender's message with such copies is refused. */
static enum err commit_counted(struct smtp_session *s, struct submit *m, Pb__OpSend *op, struct upload *upload,
                               const Pb__OpSendResult **out)
{
    const char *reason;
    enum err e = submit_add_counted(m, s->envelope.n_counted);
    if (m->refusal != NULL) {
        return refuse_for_hold(&s->envelope, m->refusal);
    }
    TRY(e);
    e = submit_commit(m, op, upload, 0, out);
    if (e != ERR_THROTTLED) {
        return e;
    }
    TRY(send_limits_read_hold(s->cfg->backend, s->account, m->arena, &reason));
    return refuse_for_hold(&s->envelope, reason);
}

enum err smtp_send_commit(struct smtp_session *s, struct upload *upload, uint32_t commit_shard,
                          const Pb__OpDeliver *delivery, const struct submit_content *content, struct arena *arena)
{
    struct submit m = submit_of_envelope(s, content, arena);
    Pb__OpSend op = PB__OP_SEND__INIT;
    const Pb__OpSendResult *result = NULL;
    TRY(add_mails(&m, s, commit_shard));
    take_delivery(delivery, &op);
    if (backend_has(s->cfg->backend, FEATURE_TENANT_HOLD)) {
        op.client = (char *)(uintptr_t)conn_peer_ip(s->conn);
    }
    TRY(smtp_sent_add(s, arena, &op));
    if (s->envelope.n_counted > 0) { /* A submission has only one commit shard. */
        TRY(commit_counted(s, &m, &op, upload, &result));
    } else {
        TRY(submit_commit(&m, &op, upload, commit_shard, &result));
    }
    send_settle(&s->envelope, commit_shard, &op, result);
    return OK;
}
