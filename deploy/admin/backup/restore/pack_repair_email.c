#include "deploy/admin/backup/restore/pack_repair_email.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/upload.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/email.h"

static enum err saved_email_read(const struct mail_side *from, const Pb__ArchiveLostEmail *lost, struct buf *out)
{
    struct store s = {.t = from->saved};
    struct email_row email;
    memcpy(s.prefix, from->prefix, sizeof(from->prefix));
    TRY(email_find(&s, from->account, lost->email, &email));
    if (email.body_bytes != lost->size ||
        !slice_eq(pb_slice(lost->emailid), slice_make(email.emailid, sizeof(email.emailid)))) {
        return ERR_COLD;
    }
    while (out->len < lost->size) {
        const uint32_t offset = (uint32_t)out->len;
        const struct archive_octets want = {offset, u32_min(lost->size - offset, STAGE_CHUNK_BYTES)};
        enum err e = archive_read(&from->archive->reader, &s, &email, want, out);
        if (e == ERR_COLD) {
            e = archive_window_fetch(from->archive, from->archive_why);
        }
        TRY(e);
    }
    return OK;
}

static enum err whole_body_send(const struct mail_side *to, uint64_t email, struct slice body, struct verb_upload *u)
{
    Pb__OpArchiveEmail op = PB__OP_ARCHIVE_EMAIL__INIT;
    const size_t piece_bytes = u->source.staged_index != 0 ? STAGE_CHUNK_BYTES : body.n;
    for (size_t at = 0; at < body.n; at += piece_bytes) {
        TRY(verb_upload_write(u, slice_sub(body, at, size_min(at + piece_bytes, body.n))));
    }
    op.account = to->account.v;
    op.email = email;
    op.body = &u->source;
    op.blob = u->source.staged_index == 0;
    verb_audit(to->verb, to->user, "", arena_printf(&to->verb->arena, "repaired_email=%" PRIu64, email));
    const struct verb_exchange x = {
        .shard = to->shard, .account = to->account, .call = rpc_archive_email(&op), .attach = u->piece};
    return verb_exchange(to->verb, &x);
}

/* The body is staged for account 0, as in a recall, so the user's quota does not limit it. */
enum err pack_repair_email(const struct mail_side *from, const struct mail_side *to, const Pb__ArchiveLostEmail *lost)
{
    const struct verb_upload_target target = {.verb = to->verb, .shard = to->shard, .encoder = to->encoder};
    SCOPED(verb_upload_fini) struct verb_upload upload = {0};
    SCOPED_BUF(body, lost->size);
    enum err e = saved_email_read(from, lost, &body);
    if (e == ERR_COLD || e == ERR_EXPUNGED || e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        buf_reset(from->archive_why);
        return ERR_COLD;
    }
    TRY(e);
    arena_reset(&to->verb->arena);
    TRY(verb_upload_begin(&upload, &target, lost->size));
    e = whole_body_send(to, lost->email, buf_slice(&body), &upload);
    if (e != OK) {
        verb_upload_abort(&upload);
    }
    return e;
}
