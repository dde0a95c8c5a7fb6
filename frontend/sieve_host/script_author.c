#include "frontend/sieve_host/script_author.h"

#include "frontend/mail/identity.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/mail/submit_content.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/author.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

static enum err from_fields_of(struct slice header, struct buf *out)
{
    const struct slice name = slice_str("From");
    return msg_headers_select(header, &name, 1, false, out);
}

/* Some readers take a CR or an LF alone for a line's end, and would find fields that we have not seen. */
static bool has_lone_line_end(struct slice header)
{
    for (size_t i = 0; i < header.n; i++) {
        if ((header.p[i] == '\r') != (i + 1 < header.n && header.p[i + 1] == '\n')) {
            return true;
        }
    }
    return false;
}

/* A redirect leaves from our domain, so DMARC vouches for a From there. If the owner has written that field, by
 * editheader or by storing the message, it must pass as at a submission. */
static enum err check_written_author(const struct script_plan *p, struct slice header, struct slice from,
                                     struct identity_authors *out)
{
    if (has_lone_line_end(header) || p->mail->content->state == SPOOLED_CUT) {
        return ERR_AUTH;
    }
    enum err e = identity_check_authors(p->host->backend, p->host->account, from, p->host->arena, out);
    if (e == ERR_PERM || e == ERR_INVAL || e == ERR_LIMIT) {
        return ERR_AUTH;
    }
    return e;
}

/* Whether a recipient with any setting would have taken the message as it came. */
static bool came_proven(const struct script_mail *m)
{
    if (m->verdicts != NULL) {
        return dmarc_disposition_is_none(dmarc_disposition_of(m->verdicts, m->cfg->dmarc.trusted_sealers));
    }
    return (m->flags & QUEUE_FLAG_UNVERIFIED) == 0;
}

/* Whether a message with this proven From stays proven when the owner changes it: it is the owner's or a colleague's.
 */
static bool may_edit(const struct script_plan *p, struct slice from)
{
    const char *owner = p->host->account->name;
    struct msg_authors a = {.fields = from};
    if (p->mail->verdicts == NULL && strcmp(p->mail->login, owner) == 0) {
        return true;
    }
    return msg_authors_next(&a) == OK &&
           slice_ieq_str(slice_str(mail_address_domain(a.address)), mail_address_domain(owner)) &&
           msg_authors_next(&a) == ERR_NOTFOUND;
}

/* Only a message that was verified, and is passed on as it came, needs no look at its author's domain. */
static enum err check_kept_author(const struct script_plan *p, struct slice header, struct slice from,
                                  struct identity_authors *out)
{
    const bool alike = submit_headers_sign_alike(p->job->message->header, header);
    struct msg_authors a = {.fields = from};
    out->foreign = !came_proven(p->mail) || !(alike || may_edit(p, from));
    out->pending = (p->mail->flags & QUEUE_FLAG_PENDING) != 0;
    if (out->foreign || (alike && p->mail->verdicts != NULL) || msg_authors_next(&a) != OK) {
        return OK;
    }
    return identity_note_pending(p->host->backend, p->host->account, a.address, &out->pending);
}

enum err script_author_check(const struct script_plan *p, struct script_version *io)
{
    const struct slice header = io->header;
    const bool stored = p->job->facts->occasion != SIEVE_AT_DELIVERY;
    struct identity_authors authors = {.domain = NULL};
    SCOPED_BUF(now, 2 * SPOOLED_HEADER_BYTES_MAX);
    SCOPED_BUF(before, 2 * SPOOLED_HEADER_BYTES_MAX);
    TRY(from_fields_of(header, &now));
    TRY(from_fields_of(p->job->message->header, &before));
    if (stored || !slice_eq(buf_slice(&now), buf_slice(&before))) {
        TRY(check_written_author(p, header, buf_slice(&now), &authors));
        if (authors.foreign) {
            io->unproven_authors = forgery_authors_of_user(buf_slice(&now), p->host->account->name, authors.domain);
        }
    } else {
        io->unproven_authors = p->mail->unproven_authors;
        TRY(check_kept_author(p, header, buf_slice(&now), &authors));
    }
    io->author_flags = (authors.foreign ? QUEUE_FLAG_UNVERIFIED : 0) | (authors.pending ? QUEUE_FLAG_PENDING : 0) |
                       (stored ? QUEUE_FLAG_STORED : 0);
    return OK;
}
