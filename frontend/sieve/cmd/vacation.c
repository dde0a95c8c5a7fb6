/* vacation [":days" number / ":seconds" number] [":subject" string] [":from" string] [":addresses" string-list]
 *          [":mime"] [":handle" string] [":fcc" string ...] <reason: string> (RFC 5230, 6131, 8580) */
#include <inttypes.h>

#include "frontend/sieve/calls/generated_personal.h"
#include "frontend/sieve/compose/generated_mime.h"
#include "frontend/sieve/compose/generated_sender.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define DAY_SECONDS (24 * 3600)
#define DAYS_USUAL 7
#define DAYS_MAX 365
#define NAMED_FIELD_BYTES_MAX 2048

static const struct sieve_tag vacation_tags[] = {
    {.name = "days", .type = SIEVE_NUMBER, .group = "period"},
    {.name = "seconds", .type = SIEVE_NUMBER, .extension = SIEVE_EXT_VACATION_SECONDS, .group = "period"},
    {.name = "subject", .type = SIEVE_STRING},
    {.name = "addresses", .type = SIEVE_STRINGS},
    {.name = "mime"},
    {.name = "handle", .type = SIEVE_STRING},
    {.name = NULL},
};

struct vacation {
    struct sieve_call *call;
    const char *reverse_path;          /* where the reply goes */
    struct sieve_given_address sender; /* the same without tags: who has written */
    struct slice addressee;            /* the owner's address in the message */
    struct sieve_dup_record once;
    const char *why_not; /* NULL: nothing speaks against a reply so far */
};

/* --- whom it has answered --- */

static uint32_t vacation_seconds(const struct sieve_call *call)
{
    uint64_t days = DAYS_USUAL;
    if (sieve_has_tag(call, "seconds")) {
        return (uint32_t)u64_min(sieve_tag(call, "seconds")->number, DAYS_MAX * DAY_SECONDS);
    }
    if (sieve_has_tag(call, "days")) {
        days = u64_min(u64_max(sieve_tag(call, "days")->number, 1), DAYS_MAX);
    }
    return (uint32_t)days * DAY_SECONDS;
}

static uint64_t hash_as_written(const struct sieve_argument *argument)
{
    if (argument == NULL) {
        return 0;
    }
    return hash_stable(argument->written.p, argument->written.n);
}

/* Without a handle, a reply is known by its arguments before their variables are expanded (RFC 5230, 4.2). */
static enum err put_reply_name(struct buf *out, const struct sieve_call *call)
{
    if (sieve_has_tag(call, "handle")) {
        struct slice handle = generated_call_text(call, "handle");
        return buf_printf(out, "handle %" PRIx64, hash_stable(handle.p, handle.n));
    }
    return buf_printf(out, "%" PRIx64 " %" PRIx64 " %" PRIx64 " %d", hash_as_written(&call->positions[0]),
                      hash_as_written(sieve_tag(call, "subject")), hash_as_written(sieve_tag(call, "from")),
                      sieve_has_tag(call, "mime"));
}

static enum err make_reply_dup_record(struct vacation *v)
{
    SCOPED_BUF(key, GENERATED_BYTES_MAX);
    struct slice sender;
    const char *kept;
    TRY(generated_address_ascii(slice_str(v->sender.address), v->call->scratch, &sender));
    TRY(buf_append_str(&key, "vacation "));
    TRY(put_reply_name(&key, v->call));
    TRY(buf_append_u8(&key, ' '));
    for (size_t i = 0; i < sender.n; i++) {
        TRY(buf_append_u8(&key, ascii_lower(sender.p[i])));
    }
    TRY(sieve_text_keep(v->call, buf_slice(&key), &kept));
    v->once = (struct sieve_dup_record){.key = slice_str(kept), .seconds = vacation_seconds(v->call)};
    return OK;
}

/* --- whether it answers. Each step may set why_not. --- */

/* Tags that hide no valid address stay. */
static enum err untag_sender(struct vacation *v)
{
    struct arena *arena = v->call->eval->arena;
    struct sieve_given_address person;
    struct slice untagged;
    v->reverse_path = v->sender.address;
    TRY(generated_sender_untagged(slice_str(v->reverse_path), arena, &untagged));
    enum err e = sieve_given_address_parse(untagged, arena, &person);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    v->sender = person;
    return OK;
}

static enum err evaluate_sender(struct vacation *v)
{
    const struct sieve_eval *eval = v->call->eval;
    enum err e = sieve_given_address_parse(slice_str(eval->facts->from), eval->arena, &v->sender);
    if (e == ERR_INVAL) {
        v->why_not = "the message has no sender to reply to";
        return OK;
    }
    TRY(e);
    TRY(untag_sender(v));
    v->why_not = generated_why_impersonal(slice_str(v->sender.address), eval->header);
    if (eval->facts->junk) {
        v->why_not = "the message is junk";
    }
    return OK;
}

static enum err check_dup_record(struct vacation *v)
{
    const struct sieve_host *host = v->call->eval->host;
    if (vacation_seconds(v->call) == 0) {
        return OK;
    }
    TRY(make_reply_dup_record(v));
    enum err e = host->dup_record(host->user, v->once.key);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    v->why_not = "the sender has had this reply lately";
    return e;
}

static enum err evaluate_recipients(struct vacation *v)
{
    TRY(generated_find_addressee(v->call, &v->addressee));
    if (v->addressee.n == 0) {
        v->why_not = "none of the owner's addresses is in To, Cc or Bcc";
    }
    return OK;
}

static enum err evaluate_own_mail(struct vacation *v)
{
    bool is_own;
    TRY(generated_is_from_owner(v->call, slice_str(v->sender.address), &is_own));
    if (is_own) {
        v->why_not = "the sender is the owner";
    }
    return OK;
}

/* --- the reply --- */

/* The sender gets the name that the message has for that address. */
static enum err name_sender(struct vacation *v, const char *field)
{
    struct slice value = slice_sub(generated_field_find(v->call->eval->header, field), 0, NAMED_FIELD_BYTES_MAX);
    struct sieve_given_address named;
    enum err e = sieve_given_address_parse(value, v->call->scratch, &named);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (slice_ieq_str(slice_str(named.address), v->sender.address)) {
        v->sender.name = named.name;
    }
    return OK;
}

static enum err put_reply_subject(struct buf *out, const struct sieve_call *call)
{
    struct slice original = generated_field_find(call->eval->header, "Subject");
    struct slice given = generated_call_text(call, "subject");
    if (call->eval->script->location == SIEVE_VACATION) { /* the setting is plain text, without encoded words */
        TRY(buf_append_slice(out, given));
    } else {
        TRY(generated_put_decoded(out, given));
    }
    if (out->len > 0) {
        return OK;
    }
    if (original.n == 0) {
        return buf_append_str(out, "Automated reply");
    }
    TRY(buf_append_str(out, "Auto: "));
    return generated_put_decoded(out, original);
}

static enum err put_reply_header(struct buf *out, struct vacation *v, struct sieve_given_address author)
{
    SCOPED_BUF(subject, GENERATED_BYTES_MAX);
    TRY(put_reply_subject(&subject, v->call));
    const struct generated_head head = {.facts = v->call->eval->facts,
                                        .kind = "vacation",
                                        .from = author,
                                        .subject = buf_slice(&subject),
                                        .submitted = "auto-replied"};
    TRY(name_sender(v, "Sender"));
    TRY(name_sender(v, "From"));
    TRY(generated_put_head(out, &head));
    TRY(generated_put_addresses(out, "To", &v->sender, 1));
    return generated_put_thread(out, v->call->eval->header);
}

static enum err put_reply_body(struct buf *out, struct sieve_call *call)
{
    const struct sieve_argument *reason = &call->positions[0];
    const char *why;
    if (!sieve_has_tag(call, "mime")) {
        return generated_put_body(out, "plain", reason->text);
    }
    enum err e = generated_put_entity(out, reason->text, &why);
    if (e == ERR_INVAL) {
        return sieve_fail_at(call, reason, 0, "the text is not valid for :mime: %s", why);
    }
    return e;
}

static enum err send_vacation_reply(struct vacation *v)
{
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    struct sieve_given_address author;
    TRY(generated_call_author(v->call, v->addressee, &author));
    struct sieve_generated generated = {
        .kind = SIEVE_GENERATED_VACATION, .reverse_path = "", .author = author.address, .once = v->once};
    TRY(generated_send_to(v->reverse_path, v->call->eval->arena, &generated));
    TRY(put_reply_header(&text, v, author));
    TRY(put_reply_body(&text, v->call));
    return generated_call_send(v->call, generated, &text);
}

static enum err vacation_run(struct sieve_call *call)
{
    static enum err (*const steps[])(struct vacation *) = {evaluate_sender, check_dup_record, evaluate_recipients,
                                                           evaluate_own_mail};
    struct vacation v = {.call = call};
    TRY(sieve_charge(call, call->eval->header.n * GENERATED_STEPS_PER_BYTE));
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        TRY(steps[i](&v));
        if (v.why_not != NULL) {
            sieve_trace(call, "no reply: %s", v.why_not);
            return OK;
        }
    }
    return send_vacation_reply(&v);
}

static enum err vacation_check(struct sieve_call *call)
{
    SCOPED_BUF(body, GENERATED_BYTES_MAX);
    if (sieve_has_tag(call, "mime") && sieve_is_constant(&call->positions[0], 0)) {
        TRY(put_reply_body(&body, call));
    }
    return generated_call_check(call);
}

SIEVE_COMMAND(vacation) = {
    .name = "vacation",
    .extension = SIEVE_EXT_VACATION,
    .tags = {vacation_tags, generated_tags, sieve_tags_copy},
    .positions = {{.name = "reason", .type = SIEVE_STRING}},
    .effect = SIEVE_ANSWERS,
    .delivery_only = true,
    .check = vacation_check,
    .run = vacation_run,
};
