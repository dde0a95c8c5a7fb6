/* body [COMPARATOR] [MATCH-TYPE] [:raw / :content <types> / :text] <keys> (RFC 5173) */
#include "frontend/sieve/calls/mail_call.h"
#include "frontend/sieve/mail/mail_body.h"

#define TYPE_STEPS 20

static const struct sieve_tag body_tags[] = {
    {.name = "raw", .group = "body transform"},
    {.name = "content", .type = SIEVE_STRINGS, .group = "body transform"},
    {.name = "text", .group = "body transform"},
    {.name = NULL},
};

static enum err body_piece_compare(struct sieve_sink *sink, struct slice piece)
{
    TRY(sieve_compare_feed(sink->user, piece));
    sink->has_enough = sieve_compare_is_decided(sink->user);
    return OK;
}

static enum err body_show_range(struct sieve_call *call, struct sieve_mail *mail, uint64_t off, uint64_t bytes)
{
    struct sieve_sink sink = {.put = body_piece_compare, .user = call};
    TRY(sieve_compare_open(call));
    if (!sieve_compare_is_counting(call) && !sieve_compare_is_decided(call)) {
        TRY(sieve_mail_stream(mail, off, bytes, &sink));
    }
    return sieve_compare_close(call);
}

static enum err body_show_decoded(struct sieve_call *call, struct sieve_mail *mail, const struct msg_outline_part *part,
                                  enum sieve_body_form form)
{
    struct sieve_sink sink = {.put = body_piece_compare, .user = call};
    TRY(sieve_compare_open(call));
    if (!sieve_compare_is_counting(call) && !sieve_compare_is_decided(call)) {
        TRY(sieve_mail_decode(mail, part, form, &sink));
    }
    return sieve_compare_close(call);
}

/* Of a multipart the preamble and the epilogue count, and of an attached message its header (RFC 5173, 5.2). */
static enum err body_show_content(struct sieve_call *call, struct sieve_mail *mail, const struct msg_outline_part *p)
{
    if (p->part.kind == MSG_PART_MESSAGE) {
        return body_show_range(call, mail, p[1].part.header_off, p[1].fields_bytes);
    }
    if (p->part.kind == MSG_PART_LEAF) {
        return body_show_decoded(call, mail, p, SIEVE_BODY_CONTENT);
    }
    TRY(body_show_range(call, mail, p->part.body_off, p->preamble_bytes));
    return body_show_range(call, mail, p->part.body_off + p->part.body_bytes - p->epilogue_bytes, p->epilogue_bytes);
}

/* The wanted type is "", "type" or "type/subtype". */
static bool body_type_fits(const struct msg_outline_part *part, struct slice wanted)
{
    if (wanted.n == 0 || slice_ieq(wanted, part->type)) {
        return true;
    }
    size_t slash = part->type.n;
    return slash > 0 && wanted.n == slash + 1 + part->subtype.n && wanted.p[slash] == '/' &&
           slice_ieq(slice_sub(wanted, 0, slash), part->type) &&
           slice_ieq(slice_sub(wanted, slash + 1, wanted.n), part->subtype);
}

static enum err body_show_part(struct sieve_call *call, struct sieve_mail *mail, const struct msg_outline_part *part)
{
    const struct sieve_argument *types = sieve_tag(call, "content");
    TRY(sieve_charge(call, TYPE_STEPS));
    if (types == NULL && sieve_part_is_readable(part)) {
        return body_show_decoded(call, mail, part, SIEVE_BODY_TEXT);
    }
    for (uint32_t i = 0; types != NULL && i < types->n_strings; i++) {
        TRY(sieve_charge(call, TYPE_STEPS + part->type.n + part->subtype.n));
        if (body_type_fits(part, types->strings[i])) {
            return body_show_content(call, mail, part);
        }
    }
    return OK;
}

static enum err body_show(struct sieve_call *call, struct sieve_mail *mail)
{
    struct msg_outline outline;
    if (sieve_has_tag(call, "raw")) {
        return body_show_range(call, mail, sieve_mail_body_off(mail), call->eval->message->body_bytes);
    }
    TRY(sieve_mail_outline(mail, &outline));
    for (uint32_t i = 0; i < outline.n_parts && !sieve_compare_is_decided(call); i++) {
        TRY(body_show_part(call, mail, &outline.parts[i]));
    }
    return OK;
}

static enum err body_test(struct sieve_call *call, bool *out_result)
{
    struct sieve_mail *mail;
    if (!call->eval->message->has_body) {
        return OK;
    }
    TRY(sieve_call_mail(call, &mail));
    bool exact = sieve_has_tag(call, "raw") || sieve_has_tag(call, "content");
    TRY(sieve_compare_begin_as(call, &call->positions[0], exact ? SIEVE_VALUES_EXACT : SIEVE_VALUES_TEXT));
    TRY(body_show(call, mail));
    return sieve_compare_end(call, out_result);
}

SIEVE_COMMAND(body) = {
    .name = "body",
    .extension = SIEVE_EXT_BODY,
    .tags = {sieve_tags_match, body_tags},
    .positions = {{"keys", SIEVE_KEYS}},
    .test = body_test,
};
