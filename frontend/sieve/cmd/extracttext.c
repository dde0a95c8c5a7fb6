/* extracttext [MODIFIER] [:first <number>] <variable> (RFC 5703, 7) */
#include "frontend/sieve/calls/mail_call.h"
#include "frontend/sieve/mail/mail_body.h"
#include "proto/base/scope.h"

/* A variable cuts what is longer than its limit at the start of a character. */
#define EXTRACT_BYTES_MAX (SIEVE_VARIABLE_BYTES_MAX + 4)

static const struct sieve_tag extracttext_tags[] = {
    {.name = "first", .type = SIEVE_NUMBER},
    {.name = NULL},
};

struct extract {
    struct buf *text;
    uint64_t characters_left;
};

static enum err extract_put(struct sieve_sink *sink, struct slice piece)
{
    struct extract *x = sink->user;
    size_t n = 0;
    for (; n < piece.n; n++) {
        bool begins_character = (piece.p[n] & 0xc0) != 0x80;
        if (begins_character && (x->characters_left == 0 || x->text->len + n >= SIEVE_VARIABLE_BYTES_MAX)) {
            sink->has_enough = true;
            break;
        }
        x->characters_left -= begins_character;
    }
    return buf_append(x->text, piece.p, n);
}

/* A multipart and an attached message have no text of their own. */
static enum err extract_from(struct sieve_call *call, uint32_t part, struct buf *out)
{
    const struct sieve_argument *first = sieve_tag(call, "first");
    struct extract x = {.text = out, .characters_left = UINT64_MAX};
    struct sieve_sink sink = {.put = extract_put, .user = &x};
    struct sieve_mail *mail;
    struct msg_outline outline;
    if (first != NULL) {
        x.characters_left = first->number;
    }
    TRY(sieve_call_mail(call, &mail));
    TRY(sieve_mail_outline(mail, &outline));
    if (outline.parts[part].part.kind != MSG_PART_LEAF) {
        return OK;
    }
    TRY(sieve_mail_decode(mail, &outline.parts[part], SIEVE_BODY_TEXT, &sink));
    return sieve_charge(call, 2 * out->len);
}

static enum err extracttext_check(struct sieve_call *call)
{
    if (sieve_call_loops_around(call) == 0) {
        return sieve_fail(call, "\"extracttext\" must be inside \"foreverypart\"");
    }
    return OK;
}

static enum err extracttext_run(struct sieve_call *call)
{
    SCOPED_BUF(text, EXTRACT_BYTES_MAX);
    struct sieve_loop *loop;
    TRY(sieve_call_loop(call, &loop));
    TRY(extract_from(call, loop->part, &text));
    return sieve_variable_set(call, call->positions[0].text, buf_slice(&text));
}

SIEVE_COMMAND(extracttext) = {
    .name = "extracttext",
    .extension = SIEVE_EXT_EXTRACTTEXT,
    .tags = {sieve_tags_modifiers, extracttext_tags},
    .positions = {{"variable", SIEVE_VARIABLE}},
    .check = extracttext_check,
    .run = extracttext_run,
};
