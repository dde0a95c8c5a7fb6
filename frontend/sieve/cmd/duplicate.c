/* duplicate [:handle <handle>] [:header <name> / :uniqueid <value>] [:seconds <timeout>] [:last] (RFC 7352) */
#include "frontend/sieve/calls/mail_call.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define DAY_SECONDS (24 * 3600)
#define DUPLICATE_SECONDS (7 * DAY_SECONDS)
#define DUPLICATE_SECONDS_MAX (30 * DAY_SECONDS)
/* Each one is a question to the host and a duplicate record in the account. */
#define DUPLICATE_IDS_MAX 32

static const struct sieve_tag duplicate_tags[] = {
    {.name = "handle", .type = SIEVE_STRING},
    {.name = "header", .type = SIEVE_STRING, .group = "source of the ID"},
    {.name = "uniqueid", .type = SIEVE_STRING, .group = "source of the ID"},
    {.name = "seconds", .type = SIEVE_NUMBER},
    {.name = "last"},
    {.name = NULL},
};

/* The same test must give the same answer throughout a run, also if the duplicate record comes or goes meanwhile. */
struct duplicate_answers {
    uint32_t n;
    struct slice keys[DUPLICATE_IDS_MAX];
    bool seen[DUPLICATE_IDS_MAX];
};

static bool has_replacement(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (slice_eq_str(slice_sub(text, i, i + UTF8_REPLACEMENT_BYTES), UTF8_REPLACEMENT)) {
            return true;
        }
    }
    return false;
}

/* Empty if there is no such field. A value that cannot be converted is taken as it is, or different ones would become
 * the same. */
static enum err duplicate_field_read(struct sieve_call *call, struct slice *out)
{
    const struct sieve_argument *header = sieve_tag(call, "header");
    struct slice name = slice_str("Message-ID");
    struct sieve_mail *mail;
    struct sieve_field *field;
    if (header != NULL) {
        name = header->text;
    }
    TRY(sieve_call_mail(call, &mail));
    TRY(sieve_mail_field(mail, SIEVE_PART_TOP, name, &field));
    *out = slice_str("");
    if (field == NULL) {
        return OK;
    }
    TRY(sieve_field_text(mail, field, out));
    if (has_replacement(*out)) {
        *out = sieve_field_raw(field);
    }
    return sieve_charge(call, 4 * out->n);
}

/* The handle's length keeps it apart from the ID. */
static enum err duplicate_key_write(struct sieve_call *call, struct slice id, struct buf *out)
{
    const struct sieve_argument *handle = sieve_tag(call, "handle");
    TRY(buf_append_str(out, "duplicate:"));
    if (handle != NULL) {
        TRY(buf_printf(out, "%zu:", handle->text.n));
        TRY(buf_append_slice(out, handle->text));
    }
    TRY(buf_append_u8(out, ':'));
    TRY(buf_append_slice(out, id));
    return sieve_charge(call, DUPLICATE_IDS_MAX + 4 * out->len);
}

static enum err duplicate_query(struct sieve_call *call, struct slice key, bool *out_seen)
{
    static const struct sieve_state_kind kind = {sizeof(struct duplicate_answers), NULL};
    struct duplicate_answers *answers = sieve_state(call, &kind);
    TRY_ALLOC(answers);
    for (uint32_t i = 0; i < answers->n; i++) {
        if (slice_eq(answers->keys[i], key)) {
            *out_seen = answers->seen[i];
            return OK;
        }
    }
    if (answers->n == DUPLICATE_IDS_MAX) {
        return sieve_fail(call, "at most %d different IDs can be tested for one message", DUPLICATE_IDS_MAX);
    }
    const char *kept;
    TRY(sieve_text_keep(call, key, &kept));
    enum err err = call->eval->host->dup_record(call->eval->host->user, key);
    if (err != ERR_NOTFOUND) {
        TRY(err);
    }
    *out_seen = err == OK;
    answers->keys[answers->n] = slice_make(kept, key.n);
    answers->seen[answers->n++] = *out_seen;
    return OK;
}

static enum err duplicate_track(struct sieve_call *call, struct slice id, bool *out_seen)
{
    SCOPED_BUF(key, SIZE_MAX / 4);
    const struct sieve_argument *seconds = sieve_tag(call, "seconds");
    struct sieve_dup_record dup_record = {.seconds = DUPLICATE_SECONDS, .renew = sieve_has_tag(call, "last")};
    if (seconds != NULL) {
        dup_record.seconds = (uint32_t)u64_min(seconds->number, DUPLICATE_SECONDS_MAX);
    }
    if (dup_record.seconds == 0) {
        return OK;
    }
    TRY(duplicate_key_write(call, id, &key));
    dup_record.key = buf_slice(&key);
    TRY(duplicate_query(call, dup_record.key, out_seen));
    if (*out_seen && !dup_record.renew) {
        return OK;
    }
    return sieve_dup_record_add(call, dup_record);
}

static enum err duplicate_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *uniqueid = sieve_tag(call, "uniqueid");
    struct slice id;
    if (call->eval->facts->occasion == SIEVE_AT_IMAP_EVENT) {
        return sieve_fail(call, "the test \"duplicate\" cannot be used at an IMAP event"); /* RFC 7352, 3.4 */
    }
    /* A stored message would find the duplicate record of its own delivery, and be discarded as a duplicate of
     * itself. */
    if (call->eval->facts->occasion == SIEVE_AT_IMAP_FILTER) {
        return OK;
    }
    if (uniqueid != NULL) {
        return duplicate_track(call, uniqueid->text, out_result);
    }
    TRY(duplicate_field_read(call, &id));
    /* Messages with an empty field are not duplicates of each other. */
    if (id.n == 0) {
        return OK;
    }
    return duplicate_track(call, id, out_result);
}

SIEVE_COMMAND(duplicate) = {
    .name = "duplicate",
    .extension = SIEVE_EXT_DUPLICATE,
    .tags = {duplicate_tags},
    .test = duplicate_test,
};
