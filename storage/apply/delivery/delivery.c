#include "storage/apply/delivery/delivery.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/mail/flags.h"
#include "proto/mail/trace_id.h"
#include "storage/apply/account/special_folder.h"
#include "storage/apply/context/quota.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/short_notice.h"
#include "storage/apply/delivery/source_mail.h"
#include "storage/mailbox/cut.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/mailbox/remote.h"

/* Recipients times bytes of the record: bounds what one entry writes. */
#define DELIVER_RECORD_BYTES_MAX (6u * 1024 * 1024)
#define MESSAGE_ID_BYTES_MAX 1000

static enum err check_handoffs(const struct op_context *ox, const Pb__OpDeliver *req)
{
    for (size_t i = 0; i < req->n_handoffs; i++) {
        const Pb__Handoff *h = req->handoffs[i];
        bool to_itself = h->shard == ox->head.shard.v && !delivery_is_pending(ox, req);
        if (to_itself || h->shard == 0 || h->n_recipients == 0) {
            return ERR_INVAL;
        }
        for (size_t k = 0; k < i; k++) {
            if (req->handoffs[k]->shard == h->shard) {
                return ERR_INVAL;
            }
        }
        if (h->n_recipients > OP_RECIPIENTS_MAX) {
            return ERR_LIMIT;
        }
    }
    return OK;
}

/* Recipients that have moved join the handoff to their new shard. If these do not fit into one delivery there, the
 * request is refused for now: the retry resolves the names again. */
static enum err check_merged(struct op_context *ox, const Pb__OpDeliver *req, const struct delivery *d)
{
    for (size_t i = 0; d->any_away && i < req->n_handoffs; i++) {
        if (req->handoffs[i]->n_recipients + req->n_recipients > OP_RECIPIENTS_MAX) {
            ox->unrecorded = true;
            return ERR_UNAVAILABLE;
        }
    }
    return OK;
}

/* Recipients whose account has moved get the message by a handoff. While an account is moving, the whole delivery has
 * to wait (deploy/docs/adr/0010). */
static enum err check_moving(struct op_context *ox, const Pb__OpDeliver *req, struct delivery *d)
{
    d->away = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*d->away));
    TRY_ALLOC(d->away);
    for (size_t i = 0; i < req->n_recipients; i++) {
        struct op_account *a;
        if (req->recipients[i]->account == 0) {
            continue;
        }
        enum err e = op_account_any(ox, req->recipients[i]->account, &a);
        if (e == ERR_NOTFOUND) {
            continue;
        }
        TRY(e);
        if (account_writable(a->row.state) == ERR_UNAVAILABLE) {
            ox->unrecorded = true;
            return ERR_UNAVAILABLE;
        }
        if (account_is_away(a->row.state)) {
            d->away[i] = a->row.inbox;
            d->any_away = d->any_away || d->away[i] != 0;
        }
    }
    return check_merged(ox, req, d);
}

/* A handoff has been acknowledged, so it must pass. The bound on its recipients keeps it near this one. */
static bool writes_too_much(const struct op_context *ox, const Pb__OpDeliver *req)
{
    if (req->handoff && ox->head.level >= LEVEL_QUEUE) {
        return false;
    }
    return (req->n_recipients + req->n_handoffs) * req->record.len > DELIVER_RECORD_BYTES_MAX;
}

/* What a request with outcomes or pending deliveries has to keep besides. */
static enum err check_scripted(const struct op_context *ox, const Pb__OpDeliver *req)
{
    if (ox->head.shard.v == 0) {
        return ERR_INVAL; /* the directory has no queue, and nobody looks for its handoffs */
    }
    if (req->pending && (req->handoff || req->n_recipients > 0)) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        if (req->handoffs[i]->shard > HANDOFF_SHARD_MAX) {
            return ERR_INVAL;
        }
    }
    /* A handoff is a little longer than the request that it is cut from, and has to fit into a frame. */
    if (!req->handoff && pb__op_deliver__get_packed_size(req) > OUTCOME_REQUEST_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Only the first entry of a message activates pending deliveries. They are rows of its shard. */
static bool activates_pending(const struct delivery *d)
{
    return d->outcomes != NULL && !d->req->handoff && !d->req->pending;
}

static enum err prepare_scripted(struct op_context *ox, const Pb__OpDeliver *req, struct delivery *d)
{
    if (delivery_has_outcomes(ox, req) || delivery_is_pending(ox, req)) {
        TRY(check_scripted(ox, req));
    }
    if (delivery_has_outcomes(ox, req)) {
        TRY(outcomes_unpack(ox, req, &d->outcomes));
    }
    if (activates_pending(d)) {
        return pending_check(ox, req);
    }
    return OK;
}

static enum err take_author(const struct op_context *ox, Pb__TraceAuthor *author, struct op_mail *mail)
{
    if (author == NULL || ox->head.level < LEVEL_TRACE_USERS) {
        return OK;
    }
    const size_t client_bytes_max = ox->head.level >= LEVEL_TENANT_HOLD ? TRACE_CLIENT_BYTES_MAX : 0;
    if (author->base.n_unknown_fields > 0 || strlen(author->client) > client_bytes_max ||
        strlen(author->header_from) > TRACE_FROM_BYTES_MAX || (author->has_others && ox->head.level < LEVEL_MATCHES)) {
        return ERR_LIMIT;
    }
    mail->author = author;
    return OK;
}

static enum err prepare_journal(struct op_context *ox, const Pb__OpDeliver *req, struct delivery *d)
{
    if (req->journal.len == 0 || ox->head.level < LEVEL_JOURNAL) {
        return OK;
    }
    if (ox->head.shard.v == 0) {
        return ERR_INVAL; /* The directory has no queue. */
    }
    return journal_copies_unpack(ox->arena, req, &d->journal);
}

enum err delivery_prepare(struct op_context *ox, const Pb__OpDeliver *req, struct delivery *d)
{
    size_t n = req->n_recipients;
    d->req = req;
    if (n > OP_RECIPIENTS_MAX || req->n_handoffs > OP_RECIPIENTS_MAX || writes_too_much(ox, req)) {
        return ERR_LIMIT;
    }
    if (ox->head.level >= LEVEL_COPIES_WAIT && req->n_wait > n) {
        return ERR_INVAL;
    }
    TRY(check_moving(ox, req, d));
    uint64_t *accounts = arena_calloc(ox->arena, n + 1, sizeof(*accounts));
    TRY_ALLOC(accounts);
    for (size_t i = 0; i < n; i++) {
        accounts[i] = req->recipients[i]->account;
    }
    accounts[n] = ox->head.account.v;
    TRY(check_handoffs(ox, req));
    TRY(op_mail_check(ox, OP_MAIL_REQUEST(req), accounts, n + 1, &d->mail));
    if (ox->head.level >= LEVEL_TRACE && strlen(req->message_id) > MESSAGE_ID_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (req->message_id[0] != '\0' && ox->head.level >= LEVEL_TRACE) {
        d->mail.message_id = req->message_id;
    }
    TRY(take_author(ox, req->author, &d->mail));
    TRY(prepare_journal(ox, req, d));
    return prepare_scripted(ox, req, d);
}

static enum err find_by_use(struct op_context *ox, struct op_account *a, const Pb__Recipient *r,
                            struct op_mailbox **out)
{
    struct special_folder f;
    TRY(special_folder_find(ox, a, r->special_use, r->mailbox, &f));
    TRY(special_folder_open(ox, a, &f));
    *out = f.mailbox;
    return OK;
}

/* The mailbox asked for, or INBOX. */
static enum err find_mailbox(struct op_context *ox, struct op_account *a, const Pb__Recipient *r,
                             struct op_mailbox **out)
{
    if (r->special_use != SPECIAL_USE_NONE) {
        enum err e = find_by_use(ox, a, r, out);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    if (r->mailbox[0] != '\0') {
        enum err e = op_mailbox_named(ox, a, r->mailbox, out);
        if (e == OK || op_error_is_fatal(e)) {
            return e;
        }
    }
    enum err e = op_mailbox(ox, a, a->row.inbox, out);
    return store_required(e); /* every account has one */
}

static enum err deliver_copy(struct op_context *ox, struct op_mail *mail, struct op_account *a, const Pb__Recipient *r,
                             Pb__DeliverStatus *status)
{
    struct op_mailbox *m;
    struct flagset flags;
    uint8_t emailid[16];
    struct message_row row = {.internal_s = op_wall_s(ox), .save_s = op_wall_s(ox), .size = op_mail_bytes(mail)};
    TRY(find_mailbox(ox, a, r, &m));
    TRY(op_uid_room(m, 1));
    struct mailbox_work w = op_work(ox, m);
    status->mailbox = m->id;
    status->uidvalidity = m->row.uidvalidity;
    TRY(op_mail_email(ox, mail, a, &row.email, emailid));
    flagset_init(&flags, r->flags);
    return message_add(&w, &row, &flags, &status->uid);
}

/* To the quota the sender's own copy is an APPEND, not a delivery. */
static bool is_sent_copy(const Pb__Recipient *r)
{
    return r->address[0] == '\0' && r->flags == FLAG_SEEN;
}

static bool is_post(const struct delivery *d, size_t recipient)
{
    return d->outcomes != NULL && d->req->recipients[recipient]->post != NULL;
}

/* Unusable values never refuse a copy, because a handoff has been acknowledged already. */
static enum err set_delivery_fields(struct op_context *ox, struct delivery *d, struct op_account *a, size_t recipient,
                                    struct delivery_fields *out)
{
    const Pb__Recipient *r = d->req->recipients[recipient];
    const char *delivered_to = r->delivered_to;
    if (!r->adds_fields || ox->head.level < LEVEL_DELIVERED_TO ||
        r->fields_offset >= u32_min(d->mail.body.ref.bytes, UINT16_MAX)) {
        return OK;
    }
    if (delivered_to[0] == '\0') {
        TRY(delivery_account_name(ox, d, recipient, a->id, &delivered_to));
    }
    delivery_fields_init(out, (uint16_t)r->fields_offset, r->original_to[0] != '\0' ? r->original_to : r->address,
                         delivered_to);
    return OK;
}

static enum err deliver_to(struct op_context *ox, struct delivery *d, struct op_account *a, size_t recipient)
{
    const Pb__Recipient *r = d->req->recipients[recipient];
    if (is_post(d, recipient)) {
        const struct guest *guest;
        TRY(guest_unpack(&ox->store, a->id, pb_slice(r->post->actor), ox->arena, &guest));
        return outcome_store_copies(ox, &d->mail, a, guest, d->outcomes[recipient], d->statuses[recipient]);
    }
    if (d->outcomes != NULL && d->outcomes[recipient] != NULL) {
        return outcome_carry_out(ox, &d->mail, a, d->outcomes[recipient], d->statuses[recipient]);
    }
    if (is_sent_copy(r)) {
        TRY(quota_check(a, 1, d->mail.body.ref.bytes));
    } else if (!d->exempt && quota_check_delivery(ox, a, 1, op_mail_bytes(&d->mail)) != OK) {
        TRY(short_notice_admit(ox, a, r, d->mail.body.ref.bytes));
    }
    return deliver_copy(ox, &d->mail, a, r, d->statuses[recipient]);
}

/* After a failover, the copies from an inherited parcel have the same keys as the old site's copies, which late mail
 * brings over. The account gets only the first to arrive. */
static enum err deliver_unless_recovered(struct op_context *ox, struct delivery *d, struct op_account *a,
                                         size_t recipient)
{
    const ProtobufCBinaryData given = d->req->recipients[recipient]->late_digest;
    struct u128 digest;
    bool recovered;
    if (given.len != sizeof(digest.b) || ox->head.level < LEVEL_INHERITED_ONCE) {
        return deliver_to(ox, d, a, recipient);
    }
    memcpy(digest.b, given.data, given.len);
    struct u128 key = late_digest_copy_key(digest, 0);
    TRY(cut_late_has(&ox->store, a->id, &key, &recovered));
    const Pb__Outcome *outcome = d->outcomes != NULL ? d->outcomes[recipient] : NULL;
    if (recovered) {
        if (outcome != NULL) {
            d->outcomes[recipient] = NULL;
        }
        d->any_recovered = ox->changed = true;
        return OK;
    }
    TRY(deliver_to(ox, d, a, recipient));
    const size_t copies = outcome != NULL ? outcome->n_copies : 1;
    for (uint32_t i = 0; i < copies && d->statuses[recipient]->mailbox != 0; i++) {
        key = late_digest_copy_key(digest, i);
        TRY(cut_late_put(&ox->store, a->id, &key));
    }
    return OK;
}

/* Scripts that ran before the account was frozen may have sent their copies as pending deliveries, which the first
 * shard of a handoff has activated. The message must not be queued beside those. */
static bool is_left_to_pending(const struct delivery *d, size_t recipient)
{
    const bool scripted = d->outcomes != NULL && d->outcomes[recipient] != NULL;
    return scripted && d->req->handoff && d->outcomes[recipient]->n_copies == 0;
}

static enum err must_queue(struct op_context *ox, const struct delivery *d, size_t recipient, bool *out)
{
    const Pb__Recipient *r = d->req->recipients[recipient];
    Pb__Remote *remote;
    if (ox->head.level < LEVEL_MIGRATION || ox->head.shard.v == 0) { /* the directory has no queue */
        *out = false;
        return OK;
    }
    TRY(remote_get(&ox->store, (struct account_id){r->account}, ox->head.entry_ms, ox->arena, &remote));
    *out = (r->unfiltered || !remote_served_here(remote)) && !is_left_to_pending(d, recipient);
    return OK;
}

/* LMTP brings mail only to the owner's scripts and INBOX. So a post to a share and a copy for Sent are refused. */
static enum err deliver_to_queue(struct op_context *ox, struct delivery *d, struct op_account *a, size_t recipient)
{
    const Pb__Recipient *r = d->req->recipients[recipient];
    if (is_post(d, recipient) || is_sent_copy(r)) {
        return ERR_LOCKED;
    }
    d->statuses[recipient]->queued = true;
    return source_mail_add(ox, d, a, r);
}

static enum err deliver_one(struct op_context *ox, struct delivery *d, size_t recipient)
{
    const Pb__Recipient *r = d->req->recipients[recipient];
    struct op_account *a;
    bool queued;
    TRY(op_account(ox, r->account, &a));
    TRY(must_queue(ox, d, recipient, &queued));
    if (queued) {
        return deliver_to_queue(ox, d, a, recipient);
    }
    a->addressed = a->addressed || (!is_sent_copy(r) && !d->exempt);
    struct delivery_fields fields = {.delivered_bytes = 0};
    TRY(set_delivery_fields(ox, d, a, recipient, &fields));
    d->mail.delivery_fields = &fields;
    enum err e = deliver_unless_recovered(ox, d, a, recipient);
    d->mail.delivery_fields = NULL;
    d->statuses[recipient]->full = ox->head.level >= LEVEL_QUOTA && quota_is_full(&a->row);
    return e;
}

/* Puts the script's owner in the place of a recipient whose post is refused. All that follows sees only the new one. */
static enum err deliver_fallback(struct op_context *ox, struct delivery *d, size_t recipient)
{
    Pb__Recipient *r = d->req->recipients[recipient];
    const uint32_t shard = r->post->shard;
    struct op_account *a;
    TRY(outcome_fallback(ox->arena, r, r));
    d->names[recipient] = NULL;
    TRY(outcome_unpack(ox->arena, r, d->mail.body.ref.bytes, &d->outcomes[recipient]));
    enum err e = op_account_any(ox, r->account, &a);
    if (e == OK && a->row.state == ACCOUNT_LIVE) {
        return deliver_one(ox, d, recipient);
    }
    d->away[recipient] = shard;
    d->any_away = true;
    return store_optional(e);
}

enum err delivery_store(struct op_context *ox, struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    Pb__DeliverStatus *statuses = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*statuses));
    d->statuses = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*d->statuses));
    d->names = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*d->names));
    if (statuses == NULL || d->statuses == NULL || d->names == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        pb__deliver_status__init(&statuses[i]);
        d->statuses[i] = &statuses[i];
        if (d->away[i] != 0) {
            continue;
        }
        enum err e = deliver_one(ox, d, i);
        if (e != OK && !op_error_is_fatal(e) && is_post(d, i)) {
            e = deliver_fallback(ox, d, i);
        }
        if (op_error_is_fatal(e)) {
            return e;
        }
        statuses[i].err = (uint32_t)e;
    }
    return OK;
}

/* All recipients of a handoff may wait. Of another delivery only those may that the request names. */
static bool may_wait(const Pb__OpDeliver *req, size_t recipient)
{
    for (size_t i = 0; i < req->n_wait; i++) {
        if (req->wait[i] == recipient) {
            return true;
        }
    }
    return req->handoff;
}

/* Whether copies for full mailboxes have to be kept here: when others got the message, since a retry would deliver it
 * to them again, and when nobody would retry. Otherwise a copy stays with the sender, or in the handoff in which it
 * waits already (then the request has `wait`). */
static bool must_keep(const struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    for (size_t i = 0; i < req->n_recipients; i++) {
        if (d->statuses[i]->err == OK || (req->handoff && d->statuses[i]->err != ERR_QUOTA)) {
            return true;
        }
    }
    return req->n_handoffs > 0 || d->any_away || d->queued || (req->handoff && req->n_wait == 0);
}

void delivery_let_wait(const struct op_context *ox, struct delivery *d)
{
    if (ox->head.level < LEVEL_COPIES_WAIT || !must_keep(d)) {
        return;
    }
    for (size_t i = 0; i < d->req->n_recipients; i++) {
        if (d->statuses[i]->err == ERR_QUOTA && may_wait(d->req, i)) {
            d->statuses[i]->err = OK;
            d->statuses[i]->waits = true;
            d->away[i] = ox->head.shard.v;
            d->any_away = true;
        }
    }
}

/* Lists a copy of the handoff, with room for the recipients that are away. */
static enum err handoff_list(struct op_context *ox, struct delivery *d, const Pb__Handoff *from)
{
    Pb__Handoff *h = arena_dup(ox->arena, from, sizeof(*h));
    Pb__Recipient **room = arena_calloc(ox->arena, from->n_recipients + d->req->n_recipients + 1, sizeof(*room));
    if (h == NULL || room == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < from->n_recipients; i++) {
        room[i] = from->recipients[i];
    }
    h->recipients = room;
    d->handoffs[d->n_handoffs++] = h;
    return OK;
}

enum err delivery_handoff_to(struct op_context *ox, struct delivery *d, uint32_t shard, Pb__Handoff **out)
{
    Pb__Handoff empty = PB__HANDOFF__INIT;
    for (size_t i = 0; i < d->n_handoffs; i++) {
        if (d->handoffs[i]->shard == shard) {
            *out = d->handoffs[i];
            return OK;
        }
    }
    empty.shard = shard;
    TRY(handoff_list(ox, d, &empty));
    *out = d->handoffs[d->n_handoffs - 1];
    return OK;
}

enum err delivery_plan_handoffs(struct op_context *ox, struct delivery *d, size_t spare)
{
    const Pb__OpDeliver *req = d->req;
    d->handoffs = arena_calloc(ox->arena, req->n_handoffs + req->n_recipients + spare + 1, sizeof(*d->handoffs));
    TRY_ALLOC(d->handoffs);
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(handoff_list(ox, d, req->handoffs[i]));
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        Pb__Handoff *h;
        if (d->away[i] != 0) {
            TRY(delivery_handoff_to(ox, d, d->away[i], &h));
            h->recipients[h->n_recipients++] = req->recipients[i];
        }
    }
    return OK;
}

enum err delivery_activate_pending(struct op_context *ox, struct delivery *d, uint64_t release_ms)
{
    const Pb__OpDeliver *req = d->req;
    struct pending_activation w = {.ox = ox, .release_ms = release_ms};
    if (!activates_pending(d)) {
        return OK;
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        if ((d->statuses[i]->err == OK && !d->statuses[i]->queued) || planted(PLANT_PENDING_UNASKED)) {
            TRY(pending_activate_all(&w, &req->recipients[i], 1));
        }
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(pending_activate_all(&w, req->handoffs[i]->recipients, req->handoffs[i]->n_recipients));
    }
    d->activated = w.activated;
    return OK;
}

/* For the tenants' usage records. A submitted message counts in its first entry, and each copy where it is stored. */
static enum err count_mail(struct op_context *ox, const struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    const char *submitter = req->origin != NULL ? req->origin->login : d->submitter;
    for (size_t i = 0; i < req->n_recipients; i++) {
        const char *name;
        if (d->statuses[i]->err == OK && d->statuses[i]->mailbox != 0 && !is_sent_copy(req->recipients[i])) {
            TRY(delivery_account_name(ox, d, i, (struct account_id){req->recipients[i]->account}, &name));
            TRY(mail_counts_add(&ox->store, slice_str(name), MAIL_IN, ox->head.entry_ms, ox->head.level));
        }
    }
    if (submitter == NULL || req->handoff) {
        return OK;
    }
    return mail_counts_add(&ox->store, slice_str(submitter), MAIL_OUT, ox->head.entry_ms, ox->head.level);
}

enum err delivery_end(struct op_context *ox, struct delivery *d)
{
    const struct op_body *body = &d->mail.body;
    if (ox->changed && d->journal != NULL) {
        TRY(journal_copies_enqueue(ox, &d->mail, d->journal));
    }
    if (ox->changed && ox->head.level >= LEVEL_USAGE_RECORDS) {
        TRY(count_mail(ox, d));
    }
    if ((d->outcomes == NULL && !d->any_recovered) || !ox->changed || body->uses > 0 || body->staged_index == 0) {
        return OK;
    }
    return stage_kill(ox, body->staged_index, &body->staged);
}
