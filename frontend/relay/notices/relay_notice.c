#include "frontend/relay/notices/relay_notice.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/backend/resolve_pending.h"
#include "frontend/backend/settings.h"
#include "frontend/mail/submit_text.h"
#include "frontend/mail/dsn/dsn_text.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define DSN_BYTES_MAX (4u * 1024 * 1024) /* above the longest reply for each recipient of RELAY_NOTICES_MAX notices */
#define ARENA_BYTES_MAX (1024 * 1024)
#define DSN_KEEPS_FLAGS (QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_MX) /* RFC 8689, 5; storage limits the second */

static const char *sender_of(const Pb__QueueMessage *message)
{
    if (message->sender[0] != '\0') {
        return message->sender;
    }
    return message->reverse_path;
}

/* --- the reader: the account that gets the DSN --- */

static void set_reader(const Pb__ResolvedTarget *t, struct script_delivery *out)
{
    out->account = (struct account_ref){.id = {t->account}, .shard = {t->shard}};
    snprintf(out->account.name, sizeof(out->account.name), "%s", t->name);
    out->has_sieve = t->has_sieve;
}

/* Returns the address of the user who has submitted the message, or "". */
static const char *submitter_of_queued(const Pb__QueueMessage *m)
{
    if (m->submitter[0] == '\0' && (m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED)) == 0) {
        return m->originator;
    }
    return m->submitter;
}

/* Returns whether the target has the address of the user who submitted the message, but is another account. */
static bool is_successor(const Pb__QueueMessage *m, const Pb__ResolvedTarget *t)
{
    return m->author != NULL && m->author->account != 0 && m->author->account != t->account &&
           slice_ieq_str(slice_str(t->name), submitter_of_queued(m));
}

/* An account that the directory does not know by the originator's name gets the DSN without its scripts. */
static enum err find_sending_account(struct backend *b, const Pb__QueueWork *notice, struct arena *arena,
                                     struct script_delivery *out)
{
    const Pb__ReadResolveResult *originator;
    TRY(backend_resolve_queued(b, notice->message->originator, notice->accepted_ms, arena, &originator));
    out->account = (struct account_ref){.id = {notice->ref->account}, .shard = {notice->shard}};
    for (size_t i = 0; i < originator->n_targets; i++) {
        const Pb__ResolvedTarget *t = originator->targets[i];
        bool by_name =
            notice->ref->account == 0 && strcmp(t->name, notice->message->originator) == 0; /* after a handoff */
        if (t->account != 0 && (t->account == notice->ref->account || (by_name && !is_successor(notice->message, t)))) {
            set_reader(t, out);
        }
    }
    return OK;
}

/* One mailbox gets a DSN. The account that sent the message gets it if the sender's address leads there, or to no
 * account at all. Otherwise the address was chosen to collect bounces, and the first account behind it gets it. */
static enum err find_reader(struct backend *b, const Pb__QueueWork *notice, struct arena *arena,
                            struct script_delivery *out)
{
    const Pb__ReadResolveResult *to;
    TRY(backend_resolve_queued(b, sender_of(notice->message), notice->accepted_ms, arena, &to));
    if (!slice_ieq_str(slice_str(mail_address_domain(sender_of(notice->message))),
                       mail_address_domain(notice->message->originator))) {
        TRY(backend_resolved_for(b, notice->message->originator, arena, &to));
    }
    for (size_t i = 0; i < to->n_targets; i++) {
        const Pb__ResolvedTarget *t = to->targets[i];
        if (t->account != 0 && !is_successor(notice->message, t) &&
            (out->account.id.v == 0 || slice_ieq_str(slice_str(t->name), notice->message->originator))) {
            set_reader(t, out);
        }
    }
    if (out->account.id.v == 0 && (notice->message->flags & QUEUE_FLAG_FORWARDED) == 0) {
        TRY(find_sending_account(b, notice, arena, out));
    }
    if (out->account.id.v == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* The owner's scripts and forwards have already run. */
static void find_owner(const Pb__QueueWork *notice, struct script_delivery *out)
{
    out->account = (struct account_ref){.id = {notice->ref->account}, .shard = {notice->shard}};
    if (notice->parcel->owner != 0 && notice->parcel->owner != notice->ref->account) {
        out->account = (struct account_ref){.id = {notice->parcel->owner}, .shard = {notice->parcel->owner_shard}};
    }
}

/* Also finds the account's name, and its shard if it has moved. ERR_NOTFOUND. */
static enum err check_reader(struct backend *b, struct account_ref *io_reader, struct arena *arena, bool *out_full)
{
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *a = NULL;
    SCOPED_REPLY(reply);
    read.account = io_reader->id.v;
    TRY(backend_account_call(b, io_reader, rpc_account(&read, &a), slice_str(""), arena, &reply));
    snprintf(io_reader->name, sizeof(io_reader->name), "%s", a->name);
    *out_full = (a->quota_bytes > 0 && a->used_bytes >= a->quota_bytes) ||
                (a->quota_messages > 0 && a->used_messages >= a->quota_messages);
    return OK;
}

/* --- the DSN's text --- */

/* A piece of the message. It lies in the notice, or in the reply. ERR_CORRUPT: the stored message is damaged. */
static enum err read_piece(struct backend *b, const Pb__QueueWork *notice, uint32_t offset, struct arena *arena,
                           struct backend_reply *reply, struct slice *out)
{
    if (notice->body.len == notice->size) {
        *out = slice_sub(slice_make(notice->body.data, notice->body.len), offset, notice->size);
        return OK;
    }
    struct account_ref owner = {.id = {notice->ref->account}, .shard = {notice->shard}};
    Pb__ReadQueueBody read = PB__READ_QUEUE_BODY__INIT;
    read.account = notice->ref->account;
    read.email = notice->ref->email;
    read.offset = offset;
    read.length = DSN_TEXT_RETURN_BYTES_MAX;
    TRY(backend_account_call(b, &owner, rpc_queue_body(&read, NULL), slice_str(""), arena, reply));
    *out = reply->attach;
    return OK;
}

static enum err spool_piece(struct backend *b, const Pb__QueueWork *notice, uint32_t *io_offset,
                            struct spooled_message *mail)
{
    struct slice piece;
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    TRY(read_piece(b, notice, *io_offset, &arena, &reply, &piece));
    if (piece.n == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io_offset += (uint32_t)piece.n;
    return spooled_append(mail, piece);
}

static enum err spool_dsn(struct backend *b, const struct dsn_text *dsn, struct spooled_message *mail)
{
    const Pb__QueueWork *first = dsn->notices[0];
    SCOPED_BUF(text, dsn->brief ? QUEUE_SHORT_NOTICE_BYTES_MAX : DSN_BYTES_MAX);
    TRY(dsn_text_write(dsn, &text));
    TRY(spooled_append(mail, buf_slice(&text)));
    if (!dsn->open) {
        return OK;
    }
    for (uint32_t offset = first->message->skip; offset < first->size;) {
        TRY(spool_piece(b, first, &offset, mail));
    }
    buf_reset(&text);
    TRY(dsn_text_close(dsn, &text));
    return spooled_append(mail, buf_slice(&text));
}

/* --- one entry stores it and removes the notices --- */

/* It names no recipient yet. `settles` is the array for its notices. */
static struct script_delivery settling_delivery(const struct dsn_text *dsn, Pb__QueueRef *settles[RELAY_NOTICES_MAX])
{
    const Pb__QueueWork *first = dsn->notices[0];
    for (size_t i = 0; i < dsn->n_notices; i++) {
        settles[i] = dsn->notices[i]->ref;
    }
    return (struct script_delivery){
        .id = first->message->id,
        .reverse_path = "",
        .address = dsn->to,
        .mailbox = "",
        .commit_shard = {.shard = {first->shard}, .account = {first->ref->account}, .stays = true},
        .settles = settles,
        .n_settles = dsn->n_notices};
}

static enum err deliver_dsn(const struct script_config *scripts, const struct dsn_text *dsn,
                            const struct script_delivery *d, struct arena *arena)
{
    const char *reason;
    SCOPED(spooled_fini) struct spooled_message mail;
    spooled_init(&mail, scripts->spool);
    TRY(spool_dsn(scripts->backend, dsn, &mail));
    return script_deliver(scripts, d, &mail, arena, &reason);
}

static bool tells_failure(const struct dsn_text *dsn)
{
    for (size_t i = 0; i < dsn->n_notices; i++) {
        if (dsn->notices[i]->parcel->action == PB__QUEUE_ACTION__ACTION_FAILED) {
            return true;
        }
    }
    return false;
}

/* A broken forward fails for every message. An owner who has the messages hears of the same targets once a day. */
static enum err limit_to_daily(const struct dsn_text *dsn, struct arena *arena, struct script_delivery *io)
{
    uint64_t targets = 0;
    if (!dsn_text_owner_has_copy(dsn) || dsn->brief) { /* Notices for a full mailbox have their own limit. */
        return OK;
    }
    for (size_t i = 0; i < dsn->n_notices; i++) {
        for (size_t k = 0; k < dsn->notices[i]->parcel->n_rcpts; k++) {
            targets += queue_member_of(dsn->notices[i]->parcel->rcpts[k]->address);
        }
    }
    const char *key = arena_printf(arena, "failed forward %" PRIx64, targets);
    TRY_ALLOC(key);
    io->daily_key = slice_str(key);
    return OK;
}

/* The sender's scripts may file the DSN. A full mailbox gets a short report of a failure, for which no script runs.
 * The DSN contains what the submitter wrote, so a redirect of it counts as that user's mail. */
static enum err store_dsn(const struct script_config *scripts, struct dsn_text dsn, struct arena *arena)
{
    Pb__QueueRef *settles[RELAY_NOTICES_MAX];
    struct script_delivery d = settling_delivery(&dsn, settles);
    bool full;
    if (dsn.for_owner) {
        find_owner(dsn.notices[0], &d);
    } else {
        TRY(find_reader(scripts->backend, dsn.notices[0], arena, &d));
        d.submitter = submitter_of_queued(dsn.notices[0]->message);
    }
    d.flags |= dsn.notices[0]->message->flags & QUEUE_FLAG_REQUIRETLS; /* A redirect of the DSN must inherit this. */
    TRY(check_reader(scripts->backend, &d.account, arena, &full));
    if (dsn.for_owner) {
        d.address = dsn.to = d.account.name;
    }
    TRY(recipient_fields_of_account(d.account.name, d.address, arena, &d.fields));
    dsn.brand = settings_brand(scripts->backend, d.account.name, arena);
    d.notice = tells_failure(&dsn);
    d.expendable = !d.notice;
    dsn.brief = full && d.notice && backend_has(scripts->backend, FEATURE_NOTICES);
    dsn.open = dsn.for_owner && !dsn.brief;
    d.has_sieve = d.has_sieve && !dsn.brief;
    TRY(limit_to_daily(&dsn, arena, &d));
    enum err e = deliver_dsn(scripts, &dsn, &d, arena);
    if (e != ERR_CORRUPT || !dsn.open) {
        return e;
    }
    dsn.open = false; /* the owner must still hear of the damaged message */
    return deliver_dsn(scripts, &dsn, &d, arena);
}

/* --- a sender elsewhere --- */

/* author: an address whose domain the DSN comes from, and is signed by. NULL: it comes from the host's name. */
static enum err queue_dsn_from(const struct relay_config *cfg, struct dsn_text dsn, const char *author,
                               struct arena *arena)
{
    Pb__QueueRef *settles[RELAY_NOTICES_MAX];
    const struct script_delivery d = settling_delivery(&dsn, settles);
    const Pb__QueueMessage *original = dsn.notices[0]->message;
    SCOPED_BUF(text, DSN_BYTES_MAX);
    if (author != NULL) {
        dsn.from_domain = mail_address_domain(author);
    }
    TRY(dsn_text_write(&dsn, &text));
    const struct submit_text t = {.kind = OUTGOING_NOTICE,
                                  .id = d.id,
                                  .reverse_path = "",
                                  .originator = original->originator,
                                  .author = author,
                                  .to = &dsn.to,
                                  .n_to = 1,
                                  .text = buf_slice(&text),
                                  .spool = cfg->scripts->spool,
                                  .flags = original->flags & DSN_KEEPS_FLAGS,
                                  .commit_shard = d.commit_shard,
                                  .settles = d.settles,
                                  .n_settles = d.n_settles};
    return submit_text(cfg->submit, &t, arena);
}

/* It comes from the domain that the message was for, and is signed, so that it passes DMARC however it leaves. Without
 * a key it comes from the host's name, for which SPF can vouch. */
static enum err queue_dsn(const struct relay_config *cfg, const struct dsn_text *dsn, struct arena *arena)
{
    struct slice domain;
    const char *originator_domain = mail_address_domain(dsn->notices[0]->message->originator);
    enum err e = domain_name_parse(arena, slice_str(originator_domain), DOMAIN_SMTP, &domain);
    if (e == ERR_INVAL) {
        return queue_dsn_from(cfg, *dsn, NULL, arena);
    }
    TRY(e);
    const char *author = arena_printf(arena, "MAILER-DAEMON@%.*s", (int)domain.n, (const char *)domain.p);
    TRY_ALLOC(author);
    e = queue_dsn_from(cfg, *dsn, author, arena);
    if (e == ERR_AUTH) {
        return queue_dsn_from(cfg, *dsn, NULL, arena);
    }
    return e;
}

/* Without FEATURE_NOTICES only the message's flag says so. */
static bool is_for_owner(const Pb__QueueWork *notice)
{
    return notice->parcel->for_owner || (notice->message->flags & QUEUE_FLAG_OWNER_TOLD) != 0;
}

enum err relay_notice_deliver(const struct relay_config *config, const Pb__QueueWork *const *notices, size_t n)
{
    ASSERT(n > 0 && n <= RELAY_NOTICES_MAX);
    struct dsn_text dsn = {.hostname = config->hostname,
                           .to = sender_of(notices[0]->message),
                           .random = rng_u128(rng_system()),
                           .now_ms = clock_wall_ms(clock_system()),
                           .notices = notices,
                           .n_notices = n,
                           .for_owner = is_for_owner(notices[0])};
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    enum err e = read_piece(config->backend, notices[0], notices[0]->message->skip, &arena, &reply, &dsn.original);
    if (e != ERR_CORRUPT) { /* the failure of a damaged message is told without it */
        TRY(e);
    }
    dsn.whole = notices[0]->message->skip + dsn.original.n >= notices[0]->size;
    if (!dsn.for_owner && (notices[0]->message->flags & QUEUE_FLAG_DSN_LEAVES) != 0) {
        dsn.brand = settings_brand(config->backend, notices[0]->message->originator, &arena);
        return queue_dsn(config, &dsn, &arena);
    }
    return store_dsn(config->scripts, dsn, &arena);
}
