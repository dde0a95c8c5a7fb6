/* Reads the body of the view: pieces of it, the outline, and the headers of parts. */
#include "frontend/sieve/mail/mail_internal.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define READ_STEPS 100
#define READ_BYTES_PER_STEP 8
/* For each unit of msg_outline_work, and for each part. */
#define WORK_STEPS 8
#define PART_STEPS 500
/* Tests do not see what is behind this in the header of a part. */
#define PART_HEADER_BYTES_MAX (256 * 1024)
#define PART_HEADERS_KEPT_BYTES (4 * 1024 * 1024)

uint64_t sieve_mail_body_off(const struct sieve_mail *mail)
{
    return mail->message->header.n + strlen("\r\n");
}

void sieve_mail_grant(struct sieve_mail *mail, size_t bytes)
{
    uint64_t steps = u64_min((uint64_t)SIEVE_MAIL_STEPS_PER_READ_BYTE * bytes, mail->steps_to_grant);
    steps = u64_min(steps, UINT64_MAX - mail->budget->steps);
    mail->steps_to_grant -= steps;
    mail->budget->steps += steps;
}

/* `off` counts from the start of the body, and lies within it. */
static enum err piece_fetch(struct sieve_mail *mail, uint64_t off, struct slice *out)
{
    struct slice piece = {NULL, 0};
    mail->window.n = 0;
    buf_reset(&mail->scratch);
    TRY(mail->message->read(mail->message->user, off, &mail->scratch, &piece));
    if (piece.n == 0) {
        return ERR_HERE(ERR_IO); /* the body is shorter than it was said to be */
    }
    if (piece.p == buf_slice(&mail->scratch).p) {
        mail->window = piece;
        mail->window_off = off;
    }
    *out = slice_sub(piece, 0, SIEVE_PIECE_BYTES);
    return sieve_budget_spend(mail->budget, READ_STEPS + mail->scratch.len / READ_BYTES_PER_STEP);
}

/* Small parts follow each other closely, so the last piece often has the next one too. */
static enum err piece_at(struct sieve_mail *mail, uint64_t off, struct slice *out)
{
    if (off < mail->window_off || off - mail->window_off >= mail->window.n) {
        return piece_fetch(mail, off, out);
    }
    *out = slice_sub(mail->window, off - mail->window_off, mail->window.n);
    return OK;
}

enum err sieve_mail_stream(struct sieve_mail *mail, uint64_t off, uint64_t bytes, struct sieve_sink *sink)
{
    uint64_t at = u64_minus(off, sieve_mail_body_off(mail));
    uint64_t end = u64_min(u64_minus(off + bytes, sieve_mail_body_off(mail)), mail->message->body_bytes);
    while (at < end && !sink->has_enough) {
        struct slice piece;
        TRY(piece_at(mail, at, &piece));
        piece = slice_sub(piece, 0, end - at);
        at += piece.n;
        sieve_mail_grant(mail, piece.n);
        TRY(sink->put(sink, piece));
    }
    return OK;
}

enum err sieve_sink_collect(struct sieve_sink *sink, struct slice piece)
{
    return buf_append_slice(sink->user, piece);
}

/* --- the outline --- */

struct outlining {
    struct sieve_budget *budget;
    struct msg_parser *parser;
};

static void outlining_fini(struct outlining *o)
{
    msg_parser_free(o->parser);
}

static enum err outlining_put(struct sieve_sink *sink, struct slice piece)
{
    struct outlining *o = sink->user;
    uint64_t before = msg_outline_work(o->parser);
    TRY(msg_parser_feed(o->parser, piece));
    return sieve_budget_spend(o->budget, piece.n + WORK_STEPS * (msg_outline_work(o->parser) - before));
}

static enum err outline_make(struct sieve_mail *mail)
{
    SCOPED(outlining_fini) struct outlining o = {.budget = mail->budget};
    struct sieve_sink sink = {.put = outlining_put, .user = &o};
    struct msg_outline outline;
    TRY(msg_outline_parser_new(&o.parser));
    TRY(outlining_put(&sink, mail->message->header));
    if (mail->message->has_body) {
        TRY(outlining_put(&sink, slice_str("\r\n")));
        TRY(sieve_mail_stream(mail, sieve_mail_body_off(mail), mail->message->body_bytes, &sink));
    }
    TRY(msg_outline_finish(o.parser, mail->arena, &outline));
    TRY(sieve_budget_spend(mail->budget, (uint64_t)PART_STEPS * outline.n_parts));
    mail->part_caches = arena_calloc(mail->arena, outline.n_parts, sizeof(*mail->part_caches));
    TRY_ALLOC(mail->part_caches);
    mail->outline = outline;
    return OK;
}

enum err sieve_mail_outline(struct sieve_mail *mail, struct msg_outline *out)
{
    if (mail->outline.n_parts == 0) {
        TRY(outline_make(mail));
    }
    *out = mail->outline;
    return OK;
}

static enum err outline_part_at(struct sieve_mail *mail, uint32_t part, const struct msg_outline_part **out)
{
    struct msg_outline outline;
    TRY(sieve_mail_outline(mail, &outline));
    if (part >= outline.n_parts) {
        return ERR_INVAL;
    }
    *out = &outline.parts[part];
    return OK;
}

enum err sieve_mail_part_end(struct sieve_mail *mail, uint32_t part, uint32_t *out_end)
{
    const struct msg_outline_part *found;
    TRY(outline_part_at(mail, part, &found));
    *out_end = found->end;
    return OK;
}

/* --- the headers of parts --- */

static void part_headers_forget(struct sieve_mail *mail)
{
    arena_reset(&mail->part_headers);
    for (uint32_t i = 0; i < mail->outline.n_parts; i++) {
        mail->part_caches[i].fields = NULL;
    }
}

static enum err part_header_load(struct sieve_mail *mail, const struct msg_part *part)
{
    SCOPED_BUF(read, PART_HEADER_BYTES_MAX);
    struct sieve_sink sink = {.put = sieve_sink_collect, .user = &read};
    struct slice block;
    TRY(sieve_budget_spend(mail->budget, PART_STEPS));
    TRY(sieve_mail_stream(mail, part->header_off, u32_min(part->header_bytes, PART_HEADER_BYTES_MAX), &sink));
    TRY(sieve_mail_keep(&mail->part_headers, buf_slice(&read), &block));
    struct sieve_fields *fields = arena_alloc(&mail->part_headers, sizeof(*fields));
    TRY_ALLOC(fields);
    *fields = (struct sieve_fields){.arena = &mail->part_headers, .budget = mail->budget, .in_part = true};
    TRY(sieve_fields_read(fields, block));
    mail->part_caches[part->index].fields = fields;
    return OK;
}

enum err sieve_mail_part_fields(struct sieve_mail *mail, uint32_t part, struct sieve_fields **out)
{
    const struct msg_outline_part *found;
    TRY(outline_part_at(mail, part, &found));
    if (mail->part_caches[part].fields == NULL) {
        if (mail->part_headers.used_bytes > PART_HEADERS_KEPT_BYTES) {
            part_headers_forget(mail);
        }
        TRY(part_header_load(mail, &found->part));
    }
    *out = mail->part_caches[part].fields;
    return OK;
}
