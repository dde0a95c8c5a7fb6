#include "frontend/mail/queued/queued_renewal.h"

#include "frontend/mail/queued_signing.h"
#include "frontend/mail/submit_content.h"
#include "frontend/verify/dkim/dkim_tags.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/message.h"

#define SIGNING_ARENA_BYTES (4 * QUEUE_PREFIX_BYTES_MAX)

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

enum err queued_renewal_sign(const struct submit_config *cfg, const Pb__QueueWork *work, Pb__QueueSigning *requested,
                             struct slice old, const struct spooled_message *mail, struct buf *out)
{
    if (requested != NULL) {
        return sign_as_requested(cfg, work, requested, mail, out);
    }
    /* An intruder in an MX frontend may have written the prefix, so it must not choose a key. */
    if ((work->message->flags & QUEUE_FLAG_MX) != 0) {
        return OK;
    }
    return sign_as_before(cfg, work, old, mail, out);
}
