#include "frontend/sieve/mail/mail_body.h"

#include "frontend/sieve/mail/mail_internal.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/charset.h"

/* Scripts often have many body tests, so what has been decoded is kept, until it is this much. A text that is shorter
 * than the second number is always kept: its decoder costs more than it does. */
#define KEPT_BYTES (4 * 1024 * 1024)
#define SHORT_TEXT_BYTES 128

/* For each decoder, and for each byte that it takes. */
#define DECODER_STEPS 2000
#define DECODE_STEPS 2
#define ICONV_STEPS 10
#define MARKUP_STEPS 4

struct decoding {
    struct sieve_budget *budget;
    uint64_t steps_per_byte;
    struct sieve_sink *to;
    struct msg_view view;
    struct buf text;
    bool keeps; /* `kept` has all the text so far */
    struct buf kept;
};

static void decoding_fini(struct decoding *d)
{
    msg_view_close(&d->view);
    buf_fini(&d->text);
    buf_fini(&d->kept);
}

static enum err decoding_hand_over(struct decoding *d)
{
    if (d->keeps && d->text.len > d->kept.limit_bytes - d->kept.len) {
        d->keeps = false;
        buf_fini(&d->kept);
    }
    if (d->keeps) {
        TRY(buf_append_slice(&d->kept, buf_slice(&d->text)));
    }
    if (d->text.len > 0 && !d->to->has_enough) {
        TRY(d->to->put(d->to, buf_slice(&d->text)));
    }
    buf_reset(&d->text);
    return OK;
}

/* A text that can be kept is decoded to its end. */
static enum err decoding_put(struct sieve_sink *sink, struct slice piece)
{
    struct decoding *d = sink->user;
    TRY(sieve_budget_spend(d->budget, d->steps_per_byte * piece.n));
    TRY(msg_view_feed(&d->view, piece, &d->text));
    TRY(decoding_hand_over(d));
    sink->has_enough = d->to->has_enough && !d->keeps;
    return OK;
}

bool sieve_part_is_readable(const struct msg_outline_part *part)
{
    return part->view != MSG_VIEW_NONE && part->type.n > 0 && part->part.encoding != MSG_ENC_OTHER;
}

/* A part counts once among the converters of a run, however often it is read. */
static bool part_gets_converter(struct sieve_mail *mail, struct sieve_part_cache *cache)
{
    if (!cache->has_converter && mail->n_converters < SIEVE_MAIL_CONVERTERS_MAX) {
        cache->has_converter = true;
        mail->n_converters++;
    }
    return cache->has_converter;
}

static enum err decoding_open(struct decoding *d, struct sieve_mail *mail, const struct msg_outline_part *part,
                              enum sieve_body_form form)
{
    enum msg_view_kind kind = MSG_VIEW_PLAIN;
    const char *charset = NULL;
    if (form == SIEVE_BODY_TEXT) {
        kind = part->view;
    }
    if (form == SIEVE_BODY_TEXT || part->part.is_text) {
        charset = part->part.charset;
    }
    bool needs_iconv = charset != NULL && msg_charset_needs_iconv(slice_str(charset));
    if (needs_iconv && !part_gets_converter(mail, &mail->part_caches[part->part.index])) {
        charset = "utf-8";
    } else if (needs_iconv) {
        d->steps_per_byte = ICONV_STEPS;
        TRY(sieve_budget_spend(mail->budget, SIEVE_CONVERTER_STEPS));
    }
    if (kind > MSG_VIEW_PLAIN) {
        d->steps_per_byte += MARKUP_STEPS;
    }
    TRY(sieve_budget_spend(mail->budget, DECODER_STEPS));
    return msg_view_open(&d->view, kind, part->part.encoding, charset);
}

static enum err body_decode_anew(struct sieve_mail *mail, const struct msg_outline_part *part,
                                 enum sieve_body_form form, struct sieve_sink *to)
{
    struct sieve_part_cache *cache = &mail->part_caches[part->part.index];
    SCOPED(decoding_fini) struct decoding d = {.budget = mail->budget, .steps_per_byte = DECODE_STEPS, .to = to};
    struct sieve_sink sink = {.put = decoding_put, .user = &d};
    d.keeps = !cache->is_too_long[form];
    buf_init(&d.text, SIEVE_MAIL_NO_LIMIT);
    buf_init(&d.kept, u64_max(u64_minus(KEPT_BYTES, mail->part_bodies.used_bytes), SHORT_TEXT_BYTES));
    TRY(decoding_open(&d, mail, part, form));
    TRY(sieve_mail_stream(mail, part->part.body_off, part->part.body_bytes, &sink));
    TRY(msg_view_finish(&d.view, &d.text));
    TRY(decoding_hand_over(&d));
    cache->is_too_long[form] = !d.keeps;
    if (!d.keeps) {
        return OK;
    }
    return sieve_mail_keep(&mail->part_bodies, buf_slice(&d.kept), &cache->bodies[form]);
}

enum err sieve_mail_decode(struct sieve_mail *mail, const struct msg_outline_part *part, enum sieve_body_form form,
                           struct sieve_sink *sink)
{
    struct slice kept = mail->part_caches[part->part.index].bodies[form];
    if (kept.p == NULL) {
        return body_decode_anew(mail, part, form, sink);
    }
    for (size_t at = 0; at < kept.n && !sink->has_enough; at += SIEVE_PIECE_BYTES) {
        struct slice piece = slice_sub(kept, at, at + SIEVE_PIECE_BYTES);
        sieve_mail_grant(mail, piece.n);
        TRY(sink->put(sink, piece));
    }
    return OK;
}
