#include "frontend/report/report_queue.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/session/any_shard.h"
#include "frontend/session/site_hint.h"
#include "frontend/session/upload.h"
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/utf8.h"
#include "proto/rpc/queue.h"
#include "proto/schema/queue.pb-c.h"

#define LIFETIME_MS (24u * 3600 * 1000) /* RFC 8460, 5.5 */
#define TARGETS_AN_ADDRESS_MAX 20       /* of an alias */
#define TARGETS_MAX (REPORT_ADDRESSES_MAX * TARGETS_AN_ADDRESS_MAX)

struct remote {
    Pb__QueueParcel parcel;
    Pb__QueueRcpt rcpt, *rcpts[1];
};

struct mailboxes {
    Pb__Handoff handoff; /* names their shard */
    Pb__Recipient *list[TARGETS_MAX];
};

/* One OpSend, with a parcel for each remote address. */
struct sending {
    Pb__OpSend op;
    Pb__QueueMail mail, *mails[1];
    Pb__QueueMessage message;
    char id[REPORT_MAIL_ID_BYTES];
    struct arena *arena;

    size_t n_targets;
    struct remote remotes[TARGETS_MAX];
    Pb__QueueParcel *parcels[TARGETS_MAX];
    Pb__Recipient locals[TARGETS_MAX];
    struct mailboxes own, others[TARGETS_MAX]; /* in the shard that takes the request, and elsewhere */
    Pb__Handoff *handoffs[TARGETS_MAX];
};

void report_mail_id(const Pb__Report *head, char out[REPORT_MAIL_ID_BYTES])
{
    struct u128 key = report_key(head);
    (void)snprintf(out, REPORT_MAIL_ID_BYTES, "%016" PRIx64, get_be64(key.b));
}

/* --- who gets it --- */

static enum err add_remote(struct sending *s, const char *address)
{
    struct slice domain;
    struct remote *r = &s->remotes[s->n_targets++];
    const char *at = strrchr(address, '@');
    TRY(idn_to_ascii(s->arena, slice_str(at != NULL ? at + 1 : address), &domain));
    pb__queue_rcpt__init(&r->rcpt);
    pb__queue_parcel__init(&r->parcel);
    r->rcpt.address = (char *)address;
    r->rcpts[0] = &r->rcpt;
    r->parcel.rcpts = r->rcpts;
    r->parcel.n_rcpts = 1;
    r->parcel.domain = arena_slice_str(s->arena, domain);
    if (r->parcel.domain == NULL) {
        return ERR_NOMEM;
    }
    r->parcel.site = site_hint_get(s->message.tenant, r->parcel.domain);
    if (!utf8_is_ascii(slice_str(address))) {
        s->message.flags |= QUEUE_FLAG_UTF8;
    }
    s->parcels[s->mail.n_parcels++] = &r->parcel;
    return OK;
}

static void mailboxes_init(struct mailboxes *m, uint32_t shard)
{
    pb__handoff__init(&m->handoff);
    m->handoff.shard = shard;
    m->handoff.recipients = m->list;
}

static Pb__Handoff *mailboxes_in(struct sending *s, uint32_t shard)
{
    if (shard == s->own.handoff.shard) {
        return &s->own.handoff;
    }
    for (size_t i = 0; i < s->op.n_handoffs; i++) {
        if (s->handoffs[i]->shard == shard) {
            return s->handoffs[i];
        }
    }
    struct mailboxes *m = &s->others[s->op.n_handoffs];
    mailboxes_init(m, shard);
    s->handoffs[s->op.n_handoffs++] = &m->handoff;
    return &m->handoff;
}

static void add_local(struct sending *s, const Pb__ResolvedTarget *target)
{
    Pb__Handoff *in_shard = mailboxes_in(s, target->shard);
    for (size_t i = 0; i < in_shard->n_recipients; i++) {
        if (in_shard->recipients[i]->account == target->account) {
            return;
        }
    }
    Pb__Recipient *r = &s->locals[s->n_targets++];
    pb__recipient__init(r);
    r->account = target->account;
    r->address = target->name;
    in_shard->recipients[in_shard->n_recipients++] = r;
}

/* Relays do not deliver to our own domains, so their addresses are resolved here. */
static enum err add_address(struct sending *s, struct backend *b, const char *address)
{
    const Pb__ReadResolveResult *found;
    TRY(backend_resolve(b, slice_str(address), s->arena, &found));
    if (found->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        return add_remote(s, address);
    }
    if (found->forwarded != NULL && found->forwarded->n_targets > 0) {
        found = found->forwarded;
    }
    for (size_t i = 0; i < found->n_targets && i < TARGETS_AN_ADDRESS_MAX; i++) {
        if (found->targets[i]->account != 0) {
            add_local(s, found->targets[i]);
        } else {
            TRY(add_remote(s, found->targets[i]->remote_address));
        }
    }
    return OK;
}

/* --- the request --- */

/* Failures are in the mail log, and make no bounce. */
static void sending_init(struct sending *s, const struct report_queue *q, const Pb__Report *head)
{
    report_mail_id(head, s->id);
    pb__queue_message__init(&s->message);
    s->message.id = s->id;
    s->message.reverse_path = s->message.tenant = (char *)q->author->address;
    s->message.flags = QUEUE_FLAG_NO_DSN | (head->kind == PB__REPORT__KIND__TLS ? QUEUE_FLAG_TLS_OPTIONAL : 0);
    pb__queue_mail__init(&s->mail);
    s->mail.message = &s->message;
    s->mail.parcels = s->parcels;
    s->mail.lifetime_ms = LIFETIME_MS;
    s->mail.hold = (char *)q->hold;
    s->mails[0] = &s->mail;
    pb__op_send__init(&s->op);
    s->op.id = s->id;
    s->op.reverse_path = s->message.reverse_path;
    s->op.mails = s->mails;
    s->op.n_mails = 1;
    s->op.handoffs = s->handoffs;
}

/* As mailboxes have it: behind a Return-Path, which does not leave. */
static enum err put_signed(const struct report_queue *q, struct slice mail, struct buf *out, uint32_t *out_skip)
{
    TRY(buf_printf(out, "Return-Path: <%s>\r\n", q->author->address));
    size_t skip = out->len;
    TRY(dkim_sign_whole(q->signer, q->author->domain, mail, out));
    if (out->len == skip) {
        return ERR_AUTH;
    }
    TRY(buf_append_slice(out, mail));
    *out_skip = (uint32_t)skip;
    return OK;
}

static enum err send_text(struct sending *s, struct backend *b, const struct u128 *id, struct slice text)
{
    const struct upload_home home = {.shard = {s->own.handoff.shard}, .stays = true};
    struct upload_request req = UPLOAD_REQUEST(METHOD_SEND, s->op);
    req.id = id;
    s->op.recipients = s->own.list;
    s->op.n_recipients = s->own.handoff.n_recipients;
    return upload_whole(b, &home, text, &req, s->arena);
}

enum err report_queue_put(const struct report_queue *q, const Pb__Report *head, const struct report_addresses *to,
                          struct slice mail, struct arena *arena)
{
    const struct u128 key = report_key(head);
    SCOPED_BUF(text, REPORT_DOCUMENT_BYTES);
    struct sending *s = arena_zalloc(arena, sizeof(*s));
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->arena = arena;
    sending_init(s, q, head);
    mailboxes_init(&s->own, any_shard_for(q->backend, get_be64(key.b)).v);
    for (size_t i = 0; i < to->n; i++) {
        TRY(add_address(s, q->backend, to->list[i]));
    }
    if (s->n_targets == 0) {
        return ERR_NOTFOUND;
    }
    TRY(put_signed(q, mail, &text, &s->message.skip));
    return send_text(s, q->backend, &key, buf_slice(&text));
}
