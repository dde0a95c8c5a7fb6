/* OpSend: accepts a message that has more to it than a delivery (apply/delivery/delivery.h). In one entry it stores the
 * local copies, queues the mails, leaves handoffs for other shards, and removes the notices that the message answers,
 * or the parcel that has brought it to one of our users.
 *
 * If anybody takes the message, the answer is OK, and what local recipients refuse becomes a notice. If nobody does,
 * the answer is their refusal. Also ERR_THROTTLED (too much is queued, or the sender is held), ERR_INVAL, ERR_LIMIT,
 * ERR_NOTFOUND (reservation, sender), ERR_UNAVAILABLE (an account is moving), ERR_QUOTA (too much is scheduled),
 * ERR_STALE and ERR_MOVED (notices, and steps of a list), ERR_EXPIRED (a pending delivery). */
#include "proto/base/minmax.h"
#include "proto/rpc/transport/frame.h"
#include "proto/base/plant.h"
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/delivery/delivery_grant.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/delivery/sending.h"
#include "storage/mailbox/dup_records.h"
#include "storage/queue/future_release.h"
#include "storage/queue/hold.h"

/* A handoff is a little longer than the request that it is cut from, and has to fit into a frame. */
#define HANDED_BYTES_MAX (RPC_FRAME_BYTES_MAX - 16 * 1024)

/* A user who was removed can send no more. But mail that is accepted already, or was to be forwarded, still leaves. */
static enum err find_location(struct op_context *ox, const Pb__OpSend *req, const Pb__QueueMail *mail,
                              struct send_location *location)
{
    location->owner = mail->account;
    if (!req->handoff && mail->shard != 0 && mail->shard != ox->head.shard.v) {
        location->away = mail->shard;
        return op_account_any(ox, 0, &location->account);
    }
    enum err e = queue_account(ox, mail->account, &location->account);
    if (e == OK && queue_account_is_removed(location->account->row.state)) {
        e = ERR_NOTFOUND;
    }
    bool forwarded = (mail->message->flags & QUEUE_FLAG_FORWARDED) != 0;
    bool outlives = req->handoff || forwarded;
    if (e == OK && forwarded) {
        return sending_forwarder(ox, location->account, &location->account);
    }
    if (e == ERR_MOVED) {
        location->away = location->account->row.inbox;
    } else if (e != ERR_NOTFOUND || !outlives) {
        return e;
    }
    return op_account_any(ox, 0, &location->account);
}

static enum err find_locations(struct op_context *ox, struct sending *s)
{
    const Pb__OpSend *req = s->req;
    bool travels = req->n_handoffs > 0 || s->delivery.any_away;
    s->locations = arena_calloc(ox->arena, req->n_mails + 1, sizeof(*s->locations));
    TRY_ALLOC(s->locations);
    for (size_t i = 0; i < req->n_mails; i++) {
        TRY(find_location(ox, req, req->mails[i], &s->locations[i]));
        s->delivery.queued = s->delivery.queued || req->mails[i]->n_parcels > 0;
        travels = travels || s->locations[i].away != 0;
    }
    if (travels && !req->handoff && pb__op_send__get_packed_size(req) > HANDED_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* A handoff brings mail that is accepted already: for some seconds after a move, it passes the bound. */
static enum err check_queued_bytes(struct op_context *ox, const struct sending *s)
{
    for (size_t i = 0; i < s->req->n_mails && !s->req->handoff; i++) {
        const Pb__QueueMail *mail = s->req->mails[i];
        uint64_t bytes;
        TRY(queued_bytes_get(&ox->store, s->locations[i].account->id, &bytes));
        if (mail->n_parcels > 0 && mail->queued_bytes_max != 0 && bytes >= mail->queued_bytes_max) {
            return ERR_THROTTLED;
        }
    }
    return OK;
}

/* Copies for mailboxes are not queued, so they cannot be held. A held user's message is therefore refused as a
 * whole if it has copies for other customers. */
static enum err check_sender_hold(struct op_context *ox, const struct sending *s)
{
    struct hold hold;
    const Pb__OpSend *req = s->req;
    if (req->handoff || req->n_mails == 0 || s->locations[0].account->id.v == 0 ||
        sending_local_recipients(ox, req->mails[0]) == 0 || sending_has_local_parcels(req->mails[0])) {
        return OK;
    }
    TRY(hold_get(&ox->store, s->locations[0].account->id, &hold));
    if (hold.on) {
        return ERR_THROTTLED;
    }
    return OK;
}

/* FUTURERELEASE: local recipients wait in a handoff to this shard. The sender's own copy, which has no address, does
 * not. */
static void postpone_locals(const struct op_context *ox, struct sending *s)
{
    const Pb__OpSend *req = s->req;
    if (req->n_mails == 0 || req->mails[0]->release_ms <= ox->head.entry_ms) {
        return;
    }
    s->release_ms = req->mails[0]->release_ms;
    for (size_t i = 0; i < req->n_recipients; i++) {
        if (s->delivery.away[i] == 0 && req->recipients[i]->address[0] != '\0') {
            s->delivery.away[i] = ox->head.shard.v;
            s->delivery.any_away = true;
        }
    }
}

/* The first step of commit, since it may refuse. Handoffs were counted where they were made. */
static enum err count_scheduled(struct op_context *ox, const struct sending *s)
{
    const Pb__OpSend *req = s->req;
    struct future_release scheduled;
    struct future_release_use use = {.messages = s->delivery.queued};
    if (req->handoff || u64_minus(s->release_ms, ox->head.entry_ms) <= FUTURE_RELEASE_DELAY_MS_MIN) {
        return OK;
    }
    for (size_t i = 0; i < req->n_mails; i++) {
        use.recipients += sending_recipients(req->mails[i]);
    }
    if (req->n_handoffs > 0 || s->delivery.any_away || sending_has_list(req)) {
        use.local_messages = 1;
        use.local_bytes = req->body->size;
    }
    struct op_account *sender = s->locations[0].account;
    TRY(future_release_get(&ox->store, sender->id, ox->head.entry_ms, &scheduled));
    TRY(future_release_take(&scheduled, s->release_ms, use, req->mails[0]->limits));
    sender->dirty = true; /* account 0 may have no row yet */
    return future_release_put(&ox->store, sender->id, &scheduled);
}

/* A leased parcel that a delivery can settle: a notice, or mail for one of our users. */
static enum err settled_find(struct op_context *ox, const Pb__QueueRef *ref, struct parcel *out)
{
    struct op_account *a;
    struct queued_row mail;
    TRY(queue_account(ox, ref->account, &a));
    TRY(parcel_get(&ox->store, parcel_id_of(ref), out));
    if (!parcel_is_leased(&out->row, ref)) {
        return ERR_NOTFOUND;
    }
    bool released_copy =
        ox->head.level >= LEVEL_NOTICES && out->row.site == queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME));
    if (parcel_is_notice(&out->row) || released_copy) {
        return OK;
    }
    TRY(queued_get_row(&ox->store, a->id, ref->email, &mail));
    if (ox->head.level < LEVEL_SIEVE || (mail.flags & QUEUE_FLAG_LOCAL) == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err check_settles(struct op_context *ox, const Pb__OpSend *req)
{
    for (size_t i = 0; i < req->n_settles && !planted(PLANT_QUEUE_UNSETTLED); i++) {
        struct parcel found;
        enum err e = settled_find(ox, req->settles[i], &found);
        if (e == ERR_NOTFOUND) {
            return ERR_STALE;
        }
        TRY(e);
    }
    return OK;
}

/* A warning arrives although the mailbox is full, and so does mail that has waited for a remote or frozen account. */
static enum err exempt_settled(struct op_context *ox, struct sending *s)
{
    const Pb__OpSend *req = s->req;
    struct queued_row mail;
    if (req->n_settles != 1 || req->n_recipients != 1 || req->recipients[0]->account != req->settles[0]->account) {
        return OK;
    }
    enum err e =
        queued_get_row(&ox->store, (struct account_id){req->settles[0]->account}, req->settles[0]->email, &mail);
    if (e == OK && ox->head.level >= LEVEL_QUOTA && queued_is_warning(&mail)) {
        s->delivery.exempt = true;
    }
    if (e == OK && (mail.flags & QUEUE_FLAG_REMOTE) != 0 && req->settles[0]->parcel == 1) {
        struct op_account *a;
        TRY(op_account_any(ox, req->settles[0]->account, &a));
        a->quota_waived = true;
    }
    return store_optional(e);
}

/* A refusal is not recorded when the request comes again under its id, or when its notices guard against duplicates. */
static enum err send_refuse(struct op_context *ox, const Pb__OpSend *req, enum err e)
{
    ox->unrecorded = req->handoff || req->n_settles > 0 || sending_is_list_step(req) || e == ERR_UNAVAILABLE;
    return e;
}

/* NULL for forwards, for the server's own mail, and for a message that comes from the queue. */
static const char *submitter_of(const Pb__OpSend *req)
{
    for (size_t i = 0; i < req->n_mails && req->n_settles == 0 && !sending_is_list_step(req); i++) {
        if (req->mails[i]->account != 0 && (req->mails[i]->message->flags & QUEUE_FLAG_FORWARDED) == 0) {
            return req->mails[i]->message->originator;
        }
    }
    return NULL;
}

/* Below LEVEL_JOURNAL, a replica of an older release would refuse the longer prefix that a journal copy may have. */
static enum err journal_level_check(const struct op_context *ox, const Pb__OpSend *req)
{
    for (size_t i = 0; i < req->n_mails && ox->head.level < LEVEL_JOURNAL; i++) {
        if (req->mails[i]->message->prefix.len > QUEUE_PREFIX_BYTES_MAX) {
            return ERR_LIMIT;
        }
    }
    return OK;
}

static enum err send_plan(struct op_context *ox, struct sending *s)
{
    if (ox->head.shard.v == 0) {
        return ERR_INVAL; /* the directory has no queue */
    }
    TRY(sending_check(s->req));
    TRY(journal_level_check(ox, s->req));
    TRY(check_settles(ox, s->req));
    TRY(sending_list_check(ox, s->req));
    TRY(delivery_prepare(ox, &s->local, &s->delivery));
    TRY(exempt_settled(ox, s));
    s->delivery.queued = sending_is_list_step(s->req); /* The sender has its 250, so no member refuses the step. */
    if (s->req->n_mails > 0) {
        s->delivery.told = s->req->mails[0]->message;
    }
    s->delivery.submitter = submitter_of(s->req);
    postpone_locals(ox, s);
    TRY(find_locations(ox, s));
    TRY(check_sender_hold(ox, s));
    return check_queued_bytes(ox, s);
}

static enum err send_prepare(struct op_context *ox, const void *request, void *plan)
{
    struct sending *s = plan;
    s->req = request;
    s->local = sending_local_delivery(s->req);
    s->copies_shard = ox->head.shard;
    pb__op_send_result__init(&s->answer);
    enum err e = send_plan(ox, s);
    if (e != OK) {
        return send_refuse(ox, s->req, e);
    }
    return OK;
}

static bool room_may_come(const struct op_context *ox, const Pb__OpSend *req)
{
    return req->wait_until_ms == 0 || ox->head.entry_ms < req->wait_until_ms;
}

/* For a message that nobody took. A client gets the refusal, a full mailbox before any other since that may pass. A
 * handoff has no client: it is refused only to be tried again. */
static enum err refuse_untaken(struct op_context *ox, const struct sending *s)
{
    const Pb__OpSend *req = s->req;
    enum err refusal = OK;
    for (size_t i = 0; i < req->n_recipients && refusal != ERR_QUOTA; i++) {
        refusal = err_from_wire(s->delivery.statuses[i]->err);
    }
    if (req->handoff && (refusal != ERR_QUOTA || !room_may_come(ox, req))) {
        return OK;
    }
    return send_refuse(ox, req, refusal);
}

static const char *action_name(Pb__QueueAction action)
{
    static const char *const names[] = {"", "failed", "delayed", "delivered", "relayed"};
    if (action >= PB__QUEUE_ACTION__ACTION_WARN_QUOTA) {
        return "warning";
    }
    return (size_t)action < sizeof(names) / sizeof(names[0]) ? names[action] : "";
}

static enum err notify_settled(struct queue_parcel *p)
{
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__NOTIFIED, .reason = action_name(p->content->action)};
    Pb__QueueReply *reply;
    if (parcel_is_notice(&p->row)) {
        return queue_parcel_trace(p, p->left, event);
    }
    TRY(queue_reply_new(p->mail.q->ox, "2.0.0", "delivered to a user of this system", &reply));
    TRY(queue_parcel_trace(p, p->left, (struct trace){.kind = PB__TRACE_EVENT__KIND__DELIVERED, .reply = reply}));
    return queue_parcel_notify(p, p->left, PB__QUEUE_ACTION__ACTION_DELIVERED, reply);
}

static enum err parcel_settle(struct queue_work *q, const Pb__QueueRef *ref)
{
    struct parcel found;
    struct queue_parcel p;
    TRY(settled_find(q->ox, ref, &found));
    TRY(queue_parcel_open(q, &found, &p));
    TRY(notify_settled(&p));
    p.left.bits = 0;
    return queue_parcel_close(&p);
}

static enum err change_queue(struct op_context *ox, struct sending *s)
{
    struct queue_work q;
    ox->changed = true;
    TRY(queue_work_begin(&q, ox));
    for (size_t i = 0; i < s->req->n_settles; i++) {
        TRY(store_optional(parcel_settle(&q, s->req->settles[i]))); /* it may be named twice */
    }
    TRY(sending_list_record(ox, s->req));
    TRY(sending_enqueue(&q, s));
    return queue_work_end(&q);
}

static enum err send_now(struct op_context *ox, struct sending *s, struct buf *result)
{
    const Pb__OpSend *req = s->req;
    TRY(count_scheduled(ox, s));
    TRY(delivery_store(ox, &s->delivery));
    if (room_may_come(ox, req)) {
        delivery_let_wait(ox, &s->delivery);
    }
    TRY(alias_members_mark(ox, &s->delivery));
    TRY(sending_hand_off(ox, s));
    TRY(delivery_activate_pending(ox, &s->delivery, s->release_ms));
    s->answer.handed_off = s->answer.handed_off || s->delivery.activated > 0;
    if (!ox->changed && !s->delivery.queued) {
        TRY(refuse_untaken(ox, s));
    }
    TRY(change_queue(ox, s));
    TRY(delivery_end(ox, &s->delivery));
    s->answer.recipients = s->delivery.statuses;
    s->answer.n_recipients = req->n_recipients;
    s->answer.taken_at = handoff_taken_at(ox, &req->base);
    return pb_pack(&s->answer.base, result);
}

/* A duplicate record of account 0 has the request's id for longer than its dedupe record does. */
static enum err send_once(struct op_context *ox, struct sending *s, struct buf *result)
{
    const struct account_id shard = {0};
    struct dup_record_row sent;
    TRY(dup_record_get(&ox->store, shard, ox->head.request_id.b, ox->head.entry_ms, &sent));
    if (sent.count > 0) {
        return op_body_decline(ox, shard.v, s->req->body);
    }
    TRY(send_now(ox, s, result));
    sent = (struct dup_record_row){.expires_ms = ox->head.entry_ms + s->req->remember_s * UINT64_C(1000), .count = 1};
    return dup_record_put(&ox->store, shard, ox->head.request_id.b, &sent);
}

static enum err send_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSend *req = request;
    if (req->remember_s != 0 && ox->head.account.v == 0 && ox->head.level >= LEVEL_HANDOFF_RECEIPTS) {
        return send_once(ox, plan, result);
    }
    return send_now(ox, plan, result);
}

static uint8_t send_level(struct slice request)
{
    uint32_t field = op_highest_field(request);
    if (field >= 70) { /* list_step, journal */
        return LEVEL_LARGE_LISTS;
    }
    if (field >= 18) { /* attempt, remember_s */
        return LEVEL_HANDOFF_RECEIPTS;
    }
    if (field >= 16) { /* outcomes */
        return LEVEL_SIEVE;
    }
    if (field >= 14) { /* packed, threading */
        return LEVEL_PACKED;
    }
    return LEVEL_QUEUE;
}

STORAGE_OP(send) = {
    .method = METHOD_SEND,
    .grant_check = delivery_grant_send,
    .grows = true,
    .takes_body = true,
    .gate = OP_GATE_AWAY,
    .level_of = send_level,
    .plan_bytes = sizeof(struct sending),
    .prepare = send_prepare,
    .commit = send_commit,
};
