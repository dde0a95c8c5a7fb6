#include "frontend/mail/submit_content.h"

#include "frontend/mail/identity.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/net/fiber.h"
#include "frontend/sign/dkim.h"
#include "frontend/sign/dkim_canon.h"
#include "frontend/verify/dkim/dkim_coverage.h"
#include "frontend/verify/verdict.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/author.h"
#include "proto/message/delivery_fields.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

void submit_content_init(struct submit_content *c, const struct submit_config *cfg)
{
    *c = (struct submit_content){.cfg = cfg, .client_ip = ""};
    buf_init(&c->signatures, QUEUE_PREFIX_BYTES_MAX);
}

void submit_content_fini(struct submit_content *c)
{
    dkim_message_free(c->dkim);
    c->dkim = NULL;
    c->seals = false;
    buf_fini(&c->signatures);
}

/* --- signatures --- */

enum err submit_content_begin_signed(struct submit_content *c)
{
    if (c->cfg->signer == NULL) {
        return OK;
    }
    return dkim_message_new(c->cfg->signer, &c->dkim);
}

static enum err content_set_domain(struct submit_content *c, const char *domain)
{
    c->signing_domain = domain;
    if (c->dkim == NULL) {
        return OK;
    }
    return dkim_message_set_domain(c->dkim, domain);
}

enum err submit_content_set_author(struct submit_content *c, const char *user, const char *author_domain)
{
    bool ours = author_domain != NULL; /* a grant may name a domain elsewhere */
    if (ours && !slice_ieq_str(slice_str(author_domain), mail_address_domain(user))) {
        TRY(identity_domain_is_ours(c->cfg->backend, user, slice_str(author_domain), &ours));
    }
    return content_set_domain(c, ours ? author_domain : mail_address_domain(user));
}

enum err submit_content_write(struct submit_content *c, struct slice bytes)
{
    if (!utf8_is_ascii(bytes)) {
        c->flags |= QUEUE_FLAG_8BIT;
    }
    if (c->dkim == NULL) {
        return OK;
    }
    return dkim_message_write(c->dkim, bytes);
}

size_t submit_content_bytes(const struct submit_content *c)
{
    if (c->dkim == NULL) {
        return 0;
    }
    return dkim_message_bytes(c->dkim);
}

enum err submit_content_end(struct submit_content *c)
{
    if (c->dkim == NULL || c->seals) {
        return OK;
    }
    return dkim_message_sign(c->dkim, &c->signatures);
}

/* --- a missing Message-ID --- */

bool submit_content_needs_id(const struct spooled_message *mail)
{
    const struct slice wanted = slice_str("Message-ID");
    struct slice rest = buf_slice(&mail->header);
    struct slice name, value, field;
    while (msg_header_next(&rest, &name, &value, &field)) {
        if (slice_ieq(name, wanted)) {
            return false;
        }
    }
    return mail->state != SPOOLED_CUT && !dkim_header_covers(buf_slice(&mail->header), wanted);
}

enum err submit_content_add_id(struct submit_content *c, const char *id, const char *hostname)
{
    TRY(buf_printf(&c->signatures, "Message-ID: <%s@%s>\r\n", id, hostname));
    return submit_content_write(c, buf_slice(&c->signatures));
}

/* --- seals --- */

/* Logs that the message leaves without a seal, unless e is OK. */
static void log_unsealed(const struct submit_content *c, const char *id, const char *originator, enum err e)
{
    if (e != OK) {
        log_warn("smtp.not_sealed", "a message is forwarded without ARC signature headers", LOG_STR("id", id),
                 LOG_STR("alias", originator), LOG_STR("ip", c->client_ip), LOG_ERR(e));
    }
}

void submit_content_begin_sealed(struct submit_content *c, const char *id)
{
    if (c->dkim == NULL && c->verdicts != NULL && c->verdicts->arc.sealable && c->cfg->signer != NULL) {
        log_unsealed(c, id, "", dkim_message_new_forward(c->cfg->signer, &c->dkim));
        c->seals = c->dkim != NULL;
    }
}

bool submit_content_seal(const struct submit_content *c, const char *id, const char *originator, size_t *io_room,
                         struct buf *prefix)
{
    struct slice set = slice_str("");
    if (!c->seals) {
        return true;
    }
    enum err e = dkim_message_seal(c->dkim, mail_address_domain(originator), &c->verdicts->arc, c->results, &set);
    if (e == OK && set.n > *io_room) {
        return false;
    }
    if (e == OK) {
        *io_room -= set.n;
        e = buf_append_slice(prefix, set);
    }
    log_unsealed(c, id, originator, e);
    return true;
}

/* --- messages at hand --- */

static uint32_t return_path_bytes(struct slice header)
{
    if (!slice_istarts_with(header, "Return-Path:")) {
        return 0;
    }
    return (uint32_t)slice_sub(header, 0, slice_find(header, '\n') + 1).n;
}

/* A stored message leaves without its delivery fields, which may name a blind address. `header` is what a script has
 * made of the header `stored`, so one of the two fields may be missing. */
static uint32_t staying_bytes(struct slice header, struct slice stored)
{
    static const char *const names[] = {"X-Original-To", "Delivered-To"};
    uint32_t bytes = return_path_bytes(header);
    if (bytes == 0 || delivery_fields_scan(slice_sub(stored, return_path_bytes(stored), stored.n)) == 0) {
        return bytes;
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct slice rest = slice_sub(header, bytes, header.n);
        struct slice name, value, field;
        if (msg_header_next(&rest, &name, &value, &field) && slice_ieq_str(name, names[i])) {
            bytes += (uint32_t)field.n;
        }
    }
    return bytes;
}

static enum err take_edited(struct submit_content *c, const struct spooled_message *mail, struct slice stored)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    c->skip = staying_bytes(buf_slice(&mail->header), stored);
    for (uint64_t at = c->skip; at < spooled_bytes(mail); at += piece.n) {
        TRY(spooled_read(mail, at, &scratch, &piece));
        TRY(submit_content_write(c, piece));
        fiber_yield();
    }
    return submit_content_end(c);
}

enum err submit_content_take(struct submit_content *c, const struct spooled_message *mail)
{
    return take_edited(c, mail, buf_slice(&mail->header));
}

enum err submit_content_of_list(struct submit_content *c, const struct spooled_message *mail, const char *id,
                                const char *hostname)
{
    if (c->signing_domain != NULL) {
        TRY(submit_content_begin_signed(c));
        TRY(content_set_domain(c, c->signing_domain));
    } else {
        submit_content_begin_sealed(c, id);
    }
    if (submit_content_needs_id(mail)) {
        TRY(submit_content_add_id(c, id, hostname));
    }
    return submit_content_take(c, mail);
}

enum err submit_content_of_text(struct submit_content *c, struct slice text, const char *author)
{
    c->skip = return_path_bytes(text);
    if (author != NULL) {
        TRY(submit_content_begin_signed(c));
        TRY(content_set_domain(c, mail_address_domain(author)));
    }
    TRY(submit_content_write(c, slice_sub(text, c->skip, text.n)));
    return submit_content_end(c);
}

enum err submit_content_of_reply(struct submit_content *c, const struct spooled_message *mail,
                                 const struct account_ref *owner, const char *author)
{
    enum identity identity;
    bool pending = false;
    if (!utf8_is_ascii(buf_slice(&mail->header))) {
        c->flags |= QUEUE_FLAG_UTF8;
    }
    TRY(identity_find(c->cfg->backend, owner, author, &identity));
    TRY(identity_note_pending(c->cfg->backend, owner, author, &pending));
    c->flags |= pending ? QUEUE_FLAG_PENDING : 0;
    TRY(submit_content_begin_signed(c));
    TRY(submit_content_set_author(c, owner->name, identity == IDENTITY_NONE ? NULL : mail_address_domain(author)));
    return submit_content_take(c, mail);
}

/* --- redirects --- */

static enum err select_from(struct slice header, struct buf *out)
{
    const struct slice name = slice_str("From");
    return msg_headers_select(header, &name, 1, false, out);
}

static bool all_authors_are_of(struct slice from, const char *domain)
{
    struct msg_authors authors = {.fields = from};
    enum err e = msg_authors_next(&authors);
    while (e == OK && slice_ieq_str(slice_str(mail_address_domain(authors.address)), domain)) {
        e = msg_authors_next(&authors);
    }
    return e == ERR_NOTFOUND;
}

/* The domain that signs a user's message whose header a script has changed; NULL: none does. The script's owner answers
 * for the change. But a From that the login has not proven may name the owner's domain, whose signature would then
 * vouch for a forgery. A From that the script has written was checked as a submission's is. */
static enum err find_editors_domain(const struct submit_content *c, const struct spooled_message *mail,
                                    const struct submit_redirect *r, const char **out)
{
    SCOPED_BUF(now, 2 * SPOOLED_HEADER_BYTES_MAX);
    SCOPED_BUF(before, 2 * SPOOLED_HEADER_BYTES_MAX);
    TRY(select_from(buf_slice(&mail->header), &now));
    TRY(select_from(r->header, &before));
    bool same_from = slice_eq(buf_slice(&now), buf_slice(&before));
    *out = mail_address_domain(r->owner);
    if (same_from && strcmp(r->login, r->owner) == 0) {
        *out = c->signing_domain;
    } else if (same_from && !all_authors_are_of(buf_slice(&now), c->signing_domain)) {
        *out = NULL;
    }
    return OK;
}

enum err submit_content_of_redirect(struct submit_content *c, const struct spooled_message *mail,
                                    const struct submit_redirect *r)
{
    const char *domain = c->signing_domain;
    if (domain != NULL && !slice_eq(r->header, buf_slice(&mail->header))) {
        TRY(find_editors_domain(c, mail, r, &domain));
    }
    if (domain != NULL) {
        TRY(submit_content_begin_signed(c));
        TRY(content_set_domain(c, domain));
    } else if (r->login[0] == '\0') {
        submit_content_begin_sealed(c, r->id);
    }
    if (r->hostname != NULL && submit_content_needs_id(r->leaving)) {
        TRY(submit_content_add_id(c, r->id, r->hostname));
    }
    return take_edited(c, r->leaving, r->header);
}

static enum err canon_take_header(struct dkim_canon *c, struct slice header)
{
    dkim_canon_init(c);
    for (size_t at = 0; at < header.n; at += SPOOLED_PIECE_BYTES) {
        TRY(dkim_canon_write(c, slice_sub(header, at, at + SPOOLED_PIECE_BYTES)));
        fiber_yield();
    }
    return OK;
}

bool submit_headers_sign_alike(struct slice a, struct slice b)
{
    SCOPED(dkim_canon_fini) struct dkim_canon of_a = {.space = false};
    SCOPED(dkim_canon_fini) struct dkim_canon of_b = {.space = false};
    return slice_eq(a, b) || (canon_take_header(&of_a, a) == OK && canon_take_header(&of_b, b) == OK &&
                              slice_eq(buf_slice(&of_a.fields), buf_slice(&of_b.fields)));
}
