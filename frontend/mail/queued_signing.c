#include "frontend/mail/queued_signing.h"

#include <stdio.h>

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/settings.h"
#include "frontend/mail/identity.h"
#include "frontend/mail/submit_content.h"
#include "frontend/verify/dkim/arc.h"
#include "proto/base/log.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define ARENA_BYTES (256 * 1024)

struct signing {
    const struct spooled_message *mail;
    struct submit_content *content;
    struct arena *arena;
    Pb__QueueWork *work;
    struct buf *prefix;
};

/* --- replies --- */

static enum err fields_select(const struct signing *s, const char *name, struct buf *out)
{
    const struct slice wanted = slice_str(name);
    return msg_headers_select(buf_slice(&s->mail->header), &wanted, 1, false, out);
}

static enum err sender_check(const struct signing *s, const struct account_ref *owner)
{
    const char *sender = s->work->message->reverse_path;
    enum identity identity = IDENTITY_OWN;
    if (sender[0] != '\0') {
        TRY(identity_find(s->content->cfg->backend, owner, sender, &identity));
    }
    if (identity == IDENTITY_NONE) {
        return ERR_PERM;
    }
    return OK;
}

/* A bare line end becomes CRLF on the way out, and could begin a field that the checks have not seen. */
static bool has_bare_line_end(struct slice text)
{
    for (size_t i = 0; i <= text.n; i++) {
        if ((i > 0 && text.p[i - 1] == '\r') != (i < text.n && text.p[i] == '\n')) {
            return true;
        }
    }
    return false;
}

/* Whether the signer finds the same fields as the checks do. It would skip a first line with Return-Path. */
static bool is_seen_whole(const struct spooled_message *mail)
{
    const struct slice header = buf_slice(&mail->header);
    return mail->state != SPOOLED_CUT && !has_bare_line_end(header) && !slice_istarts_with(header, "Return-Path:");
}

/* Returns true for the From field of a reject's notice that hides the script's owner, and sets the domain in it. */
static bool is_from_daemon(struct slice field, struct slice *out_domain)
{
    static const char start[] = "<MAILER-DAEMON@";
    const struct slice value = slice_trim(slice_sub(field, strlen("From:"), field.n));
    struct slice rest = slice_sub(value, strlen(start), value.n);
    *out_domain = piece_cut(&rest, '>');
    return slice_istarts_with(value, start) && rest.n == 0;
}

/* ERR_NOTFOUND: the message must leave unsigned. ERR_PERM, ERR_INVAL, ERR_LIMIT: no script of the owner writes such a
 * message. */
static enum err reply_check(const struct signing *s, const struct account_ref *owner, struct identity_authors *out)
{
    SCOPED_BUF(from, IDENTITY_AUTHORS_BYTES_MAX);
    SCOPED_BUF(automatic, IDENTITY_AUTHORS_BYTES_MAX);
    TRY(fields_select(s, "From", &from));
    TRY(fields_select(s, "Auto-Submitted", &automatic));
    struct slice domain;
    if (!is_from_daemon(buf_slice(&from), &domain)) {
        TRY(identity_check_authors(s->content->cfg->backend, owner, buf_slice(&from), s->arena, out));
    } else if (slice_ieq_str(domain, mail_address_domain(owner->name))) {
        *out = (struct identity_authors){.domain = mail_address_domain(owner->name)};
    } else {
        return ERR_NOTFOUND;
    }
    if (out->foreign || out->domain == NULL || !is_seen_whole(s->mail) ||
        !slice_istarts_with(buf_slice(&automatic), "Auto-Submitted: auto-")) {
        return ERR_PERM;
    }
    return sender_check(s, owner);
}

/* A journal copy waits in no account's queue, so it names the user. ERR_NOTFOUND: that user is gone. */
static enum err reply_find_owner(const struct signing *s, struct account_ref *out)
{
    const Pb__QueueMessage *m = s->work->message;
    const Pb__ReadResolveResult *r;
    if (m->journal == NULL) {
        *out = (struct account_ref){.id = {s->work->ref->account}, .shard = {s->work->shard}};
        (void)snprintf(out->name, sizeof(out->name), "%s", m->originator);
        return OK;
    }
    TRY(backend_resolve(s->content->cfg->backend, slice_str(m->signing->user), s->arena, &r));
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account != 0 && strcmp(r->targets[i]->name, m->signing->user) == 0) {
            *out = (struct account_ref){.id = {r->targets[i]->account}, .shard = {r->targets[i]->shard}};
            (void)snprintf(out->name, sizeof(out->name), "%s", m->signing->user);
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static enum err reply_sign(const struct signing *s)
{
    Pb__QueueMessage *m = s->work->message;
    struct account_ref owner;
    struct identity_authors authors;
    enum err e = reply_find_owner(s, &owner);
    if (e == OK) {
        e = reply_check(s, &owner, &authors);
    } else if (e != ERR_NOTFOUND) {
        return e;
    }
    if (e == ERR_NOTFOUND) {
        m->reverse_path = "";
        return OK;
    }
    if (e == ERR_PERM || e == ERR_INVAL || e == ERR_LIMIT) {
        log_warn("relay.not_signed",
                 "a message that an MX frontend queued as a user's automatic reply was not DKIM-signed, because it is "
                 "not a valid automatic reply from that user",
                 LOG_STR("id", m->id), LOG_STR("user", owner.name));
        m->reverse_path = "";
        return OK;
    }
    TRY(e);
    TRY(submit_content_begin_signed(s->content));
    TRY(submit_content_set_author(s->content, owner.name, authors.domain));
    TRY(submit_content_take(s->content, s->mail));
    return buf_append_slice(s->prefix, buf_slice(&s->content->signatures));
}

/* --- seals --- */

/* Otherwise the key would sign fields of the frontend's choice. */
static bool is_one_value(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        const bool folded = i + 1 < text.n && (text.p[i + 1] == ' ' || text.p[i + 1] == '\t');
        if (text.p[i] == '\0' || (text.p[i] == '\n' && !folded)) {
            return false;
        }
    }
    return text.n > 0 && !has_bare_line_end(text);
}

enum err queued_seal_save(const struct submit_content *content, struct arena *arena, Pb__QueueSigning *out)
{
    uint8_t *results = arena_dup(arena, content->results.p, content->results.n);
    TRY_ALLOC(results);
    pb__queue_signing__init(out);
    out->kind = PB__QUEUE_SIGNING__KIND__SEAL;
    out->arc_instances = content->verdicts->arc.instances;
    out->arc_failed = content->verdicts->arc.verdict == VERDICT_FAIL;
    out->results = (ProtobufCBinaryData){content->results.n, results};
    return OK;
}

/* Our own Authentication-Results field is the first of a verified message. */
static struct slice results_of_header(struct slice header)
{
    struct slice name, value, field;
    while (msg_header_next(&header, &name, &value, &field)) {
        if (slice_ieq_str(name, "Authentication-Results")) {
            return slice_trim(value);
        }
    }
    return slice_str("");
}

enum err queued_seal_restore(const Pb__QueueSigning *saved, struct slice header, struct arena *arena,
                             struct arc_result *out_arc, struct slice *out_results)
{
    const struct slice results =
        saved->results.len > 0 ? slice_make(saved->results.data, saved->results.len) : results_of_header(header);
    if (!is_one_value(results)) {
        return OK;
    }
    TRY(arc_result_restore(header, saved->arc_instances, saved->arc_failed, arena, out_arc));
    out_arc->sealer = out_arc->unchecked_sealer = out_arc->why = "";
    *out_results = results;
    return OK;
}

/* The seal covers Message-ID, which the frontend puts into the prefix of a message that lacks one. */
static enum err seal_take_added_id(const struct signing *s)
{
    struct slice rest = buf_slice(s->prefix);
    struct slice name, value, field;
    while (msg_header_next(&rest, &name, &value, &field)) {
        if (slice_ieq_str(name, "Message-ID") && !has_bare_line_end(field) && field.p[field.n - 1] == '\n') {
            return submit_content_write(s->content, field);
        }
    }
    return OK;
}

static enum err forward_seal(const struct signing *s)
{
    const Pb__QueueMessage *m = s->work->message;
    struct verdicts *verdicts = arena_zalloc(s->arena, sizeof(*verdicts));
    size_t room = SIZE_MAX;
    TRY_ALLOC(verdicts);
    s->content->verdicts = verdicts;
    TRY(queued_seal_restore(m->signing, buf_slice(&s->mail->header), s->arena, &verdicts->arc, &s->content->results));
    submit_content_begin_sealed(s->content, m->id);
    TRY(seal_take_added_id(s));
    TRY(submit_content_take(s->content, s->mail));
    (void)submit_content_seal(s->content, m->id, m->originator, &room, s->prefix);
    return OK;
}

/* --- both --- */

enum err queued_signing_is_due(const struct submit_config *cfg, const Pb__QueueMessage *m, bool *out)
{
    const Pb__Setting *keys = NULL;
    if (m->signing == NULL || m->signing->kind == PB__QUEUE_SIGNING__KIND__REPLY) {
        *out = m->signing != NULL;
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(settings_get(cfg->backend, PB__SETTING_KIND__SETTING_DKIM, mail_address_domain(m->originator), &arena, &keys));
    *out = keys != NULL;
    return OK;
}

enum err queued_signing_finish(const struct submit_config *cfg, const struct spooled_message *mail, struct arena *arena,
                               Pb__QueueWork *io)
{
    Pb__QueueMessage *m = io->message;
    SCOPED_ARENA(scratch, ARENA_BYTES);
    SCOPED_BUF(prefix, QUEUE_PREFIX_BYTES_MAX);
    SCOPED(submit_content_fini) struct submit_content content = {.cfg = cfg};
    const struct signing s = {.mail = mail, .content = &content, .arena = &scratch, .work = io, .prefix = &prefix};
    submit_content_init(&content, cfg);
    TRY(buf_append(&prefix, m->prefix.data, m->prefix.len));
    TRY(m->signing->kind == PB__QUEUE_SIGNING__KIND__REPLY ? reply_sign(&s) : forward_seal(&s));
    uint8_t *kept = arena_dup(arena, buf_slice(&prefix).p, prefix.len);
    TRY_ALLOC(kept);
    m->prefix = (ProtobufCBinaryData){.len = prefix.len, .data = kept};
    m->signing = NULL;
    return OK;
}
