#include "frontend/mail/queued_ascii.h"

#include "frontend/mail/queued_signing.h"
#include "frontend/mail/submit_content.h"
#include "frontend/verify/dkim/dkim_coverage.h"
#include "frontend/verify/dkim/dkim_tags.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/fold.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define CONVERTED_FIELDS_MAX 64 /* Each one costs a pass over the header. */
#define SIGNING_ARENA_BYTES (4 * QUEUE_PREFIX_BYTES_MAX)

/* --- the fields --- */

static enum err field_to_ascii(struct slice field, struct buf *out)
{
    if (utf8_is_ascii(field)) {
        return buf_append_slice(out, field);
    }
    SCOPED_BUF(encoded, QUEUED_ASCII_HEADER_BYTES_MAX);
    TRY(msg_header_encode(field, "unknown-8bit", &encoded));
    if (!utf8_is_ascii(buf_slice(&encoded))) {
        return ERR_UNSUPPORTED;
    }
    return msg_header_fold(buf_slice(&encoded), out);
}

static enum err prefix_to_ascii(struct slice prefix, struct buf *out_signatures, struct buf *out_fields)
{
    struct slice name, value, field;
    while (msg_header_next(&prefix, &name, &value, &field)) {
        TRY(dkim_is_signing_field(name) ? buf_append_slice(out_signatures, field) : field_to_ascii(field, out_fields));
    }
    return OK;
}

/* Our own signatures are in the prefix, so those of the stored header are somebody else's. */
static enum err header_to_ascii(struct slice header, struct buf *out)
{
    struct slice rest = header;
    struct slice name, value, field;
    unsigned converted = 0;
    while (msg_header_next(&rest, &name, &value, &field)) {
        if (!utf8_is_ascii(field) && (++converted > CONVERTED_FIELDS_MAX || dkim_header_covers(header, name))) {
            return ERR_UNSUPPORTED;
        }
        TRY(field_to_ascii(field, out));
    }
    return buf_append_slice(out, rest);
}

/* --- the signatures --- */

/* The value of the first field of that name; empty if there is none. */
static struct slice signing_field_value(struct slice signatures, const char *wanted)
{
    struct slice name, value, field;
    while (msg_header_next(&signatures, &name, &value, &field)) {
        if (slice_ieq_str(name, wanted)) {
            return value;
        }
    }
    return slice_str("");
}

static struct slice signing_field_tag(struct slice signatures, const char *field, const char *tag)
{
    struct dkim_tags tags;
    (void)dkim_tags_parse(signing_field_value(signatures, field), &tags);
    return dkim_tags_get(&tags, tag, "");
}

static enum err sign_as_requested(const struct submit_config *cfg, const Pb__QueueWork *work, Pb__QueueSigning *signing,
                                  const struct spooled_message *mail, struct buf *out)
{
    SCOPED_ARENA(arena, SIGNING_ARENA_BYTES);
    Pb__QueueMessage message = *work->message;
    Pb__QueueWork copy = *work;
    copy.message = &message;
    message.prefix.len = 0;
    message.signing = signing;
    TRY(queued_signing_finish(cfg, mail, &arena, &copy));
    return buf_append(out, message.prefix.data, message.prefix.len);
}

static enum err sign_for_domain(const struct submit_config *cfg, struct slice domain,
                                const struct spooled_message *mail, struct buf *out)
{
    SCOPED_ARENA(arena, SIGNING_ARENA_BYTES);
    SCOPED(submit_content_fini) struct submit_content content = {.cfg = cfg};
    const char *name = arena_slice_str(&arena, domain);
    TRY_ALLOC(name);
    submit_content_init(&content, cfg);
    TRY(submit_content_begin_signed(&content));
    TRY(submit_content_set_author(&content, name, NULL));
    TRY(submit_content_take(&content, mail));
    return buf_append_slice(out, buf_slice(&content.signatures));
}

/* The old signatures say which domain has signed, or what our ARC set has stated. */
static enum err sign_as_before(const struct submit_config *cfg, const Pb__QueueWork *work, struct slice old,
                               const struct spooled_message *mail, struct buf *out)
{
    const struct slice domain = signing_field_tag(old, "DKIM-Signature", "d");
    const struct slice numbered = signing_field_value(old, "ARC-Authentication-Results");
    const struct slice results = slice_trim(slice_sub(numbered, slice_find(numbered, ';') + 1, numbered.n));
    Pb__QueueSigning seal = PB__QUEUE_SIGNING__INIT;
    uint64_t instance;
    if (domain.n > 0) {
        return sign_for_domain(cfg, domain, mail, out);
    }
    if (slice_u64(signing_field_tag(old, "ARC-Seal", "i"), &instance) != OK || instance == 0) {
        return OK;
    }
    seal.kind = PB__QUEUE_SIGNING__KIND__SEAL;
    seal.arc_instances = (uint32_t)(instance - 1);
    seal.arc_failed = slice_eq_str(signing_field_tag(old, "ARC-Seal", "cv"), "fail");
    seal.results = (ProtobufCBinaryData){.len = results.n, .data = (uint8_t *)(uintptr_t)results.p};
    return sign_as_requested(cfg, work, &seal, mail, out);
}

enum err queued_ascii_convert(const struct submit_config *cfg, const Pb__QueueWork *work, Pb__QueueSigning *requested,
                              const struct spooled_message *mail, struct queued_ascii out)
{
    const Pb__QueueMessage *m = work->message;
    SCOPED_BUF(old, QUEUE_PREFIX_BYTES_MAX);
    if (mail->header.len > QUEUED_ASCII_HEADER_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(prefix_to_ascii(slice_make(m->prefix.data, m->prefix.len), &old, out.header));
    TRY(header_to_ascii(buf_slice(&mail->header), out.header));
    if (utf8_is_ascii(buf_slice(&mail->header))) { /* Only trace fields of ours have changed, which are not signed. */
        return buf_append_slice(out.signatures, buf_slice(&old));
    }
    const struct spooled_message converted = spooled_with_header(mail, buf_slice(out.header));
    if (requested != NULL) {
        return sign_as_requested(cfg, work, requested, &converted, out.signatures);
    }
    if ((m->flags & QUEUE_FLAG_MX) != 0) { /* An intruder may have written the prefix, so it must not choose a key. */
        return OK;
    }
    return sign_as_before(cfg, work, buf_slice(&old), &converted, out.signatures);
}
