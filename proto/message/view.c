#include "proto/message/view.h"

#include "proto/message/param.h"

#define PARAMETER_BYTES 16

/* --- kinds --- */

static bool parameter_is(struct slice params, const char *name, const char *wanted)
{
    uint8_t room[2][PARAMETER_BYTES];
    struct msg_text scratch = {.b = room[0], .cap = PARAMETER_BYTES};
    struct msg_text value = {.b = room[1], .cap = PARAMETER_BYTES};
    return msg_param_get(params, name, &scratch, &value) && slice_ieq_str(msg_text_slice(&value), wanted);
}

static enum msg_view_kind kind_of_text(struct slice subtype, struct slice params)
{
    if (slice_ieq_str(subtype, "html")) {
        return MSG_VIEW_HTML;
    }
    if (!slice_ieq_str(subtype, "plain") || !parameter_is(params, "format", "flowed")) {
        return MSG_VIEW_PLAIN;
    }
    if (parameter_is(params, "delsp", "yes")) {
        return MSG_VIEW_FLOWED_DELSP;
    }
    return MSG_VIEW_FLOWED;
}

/* RFC 3464, 3886, 5965, 6533 and 8098. */
static bool is_report(struct slice subtype)
{
    static const char *const subtypes[] = {
        "delivery-status", "global-delivery-status", "disposition-notification", "global-disposition-notification",
        "global-headers",  "feedback-report",        "tracking-status"};
    for (size_t i = 0; i < sizeof(subtypes) / sizeof(subtypes[0]); i++) {
        if (slice_ieq_str(subtype, subtypes[i])) {
            return true;
        }
    }
    return false;
}

enum msg_view_kind msg_view_kind_of(bool is_text, struct slice content_type)
{
    struct msg_lex l = msg_lex_make(content_type);
    struct slice subtype = {NULL, 0};
    msg_lex_skip_cfws(&l);
    struct slice type = msg_lex_token(&l);
    msg_lex_skip_cfws(&l);
    if (l.p < l.end && *l.p++ == '/') {
        msg_lex_skip_cfws(&l);
        subtype = msg_lex_token(&l);
    }
    if (slice_ieq_str(type, "text") && subtype.n > 0) {
        return kind_of_text(subtype, slice_make(l.p, (size_t)(l.end - l.p)));
    }
    if (slice_ieq_str(type, "application") && slice_ieq_str(subtype, "xhtml+xml")) {
        return MSG_VIEW_HTML;
    }
    if (is_text || (slice_ieq_str(type, "message") && is_report(subtype))) {
        return MSG_VIEW_PLAIN;
    }
    return MSG_VIEW_NONE;
}

/* Each text between two quotes is looked at, also that between two strings: a hint too many does no harm. */
struct msg_view_hints msg_view_hints_of(const struct msg_record *r)
{
    bool lacks = msg_record_lacks(r, MSG_LACKS_BODYSTRUCTURE);
    struct msg_view_hints hints = {.flowed = lacks, .others = lacks};
    size_t from = 0;
    for (size_t i = 0; i < r->body.n; i++) {
        if (r->body.p[i] != '"') {
            continue;
        }
        struct slice word = slice_sub(r->body, from, i);
        if (word.n == strlen("flowed")) {
            hints.flowed = hints.flowed || slice_ieq_str(word, "flowed");
        } else if (word.n >= strlen("xhtml+xml")) {
            hints.others = hints.others || slice_ieq_str(word, "xhtml+xml") || is_report(word);
        }
        from = i + 1;
    }
    return hints;
}

bool msg_view_kind_by_hints(struct msg_view_hints hints, const struct msg_part *part, enum msg_view_kind *out)
{
    if (part->is_html) {
        *out = MSG_VIEW_HTML;
    } else if (part->is_text && !hints.flowed) {
        *out = MSG_VIEW_PLAIN;
    } else if (!part->is_text && !hints.others) {
        *out = MSG_VIEW_NONE;
    } else {
        return false;
    }
    return true;
}

/* --- text --- */

enum err msg_view_open(struct msg_view *v, enum msg_view_kind kind, enum msg_encoding encoding, const char *charset)
{
    *v = (struct msg_view){.kind = kind, .flowed = {.delsp = kind == MSG_VIEW_FLOWED_DELSP}};
    buf_init(&v->source, SIZE_MAX / 4);
    return msg_decoder_new(encoding, charset, &v->decoder);
}

void msg_view_close(struct msg_view *v)
{
    msg_decoder_free(v->decoder);
    v->decoder = NULL;
    buf_fini(&v->source);
}

static bool shows_source(const struct msg_view *v)
{
    return v->kind == MSG_VIEW_NONE || v->kind == MSG_VIEW_PLAIN;
}

static enum err source_show(struct msg_view *v, struct buf *out)
{
    if (v->kind == MSG_VIEW_HTML) {
        return msg_html_feed(&v->html, buf_slice(&v->source), out);
    }
    return msg_flowed_feed(&v->flowed, buf_slice(&v->source), out);
}

enum err msg_view_feed(struct msg_view *v, struct slice in, struct buf *out_utf8)
{
    if (shows_source(v)) {
        return msg_decoder_feed(v->decoder, in, out_utf8);
    }
    buf_reset(&v->source);
    TRY(msg_decoder_feed(v->decoder, in, &v->source));
    return source_show(v, out_utf8);
}

enum err msg_view_finish(struct msg_view *v, struct buf *out_utf8)
{
    if (shows_source(v)) {
        return msg_decoder_finish(v->decoder, out_utf8);
    }
    buf_reset(&v->source);
    TRY(msg_decoder_finish(v->decoder, &v->source));
    TRY(source_show(v, out_utf8));
    if (v->kind == MSG_VIEW_HTML) {
        return msg_html_finish(&v->html, out_utf8);
    }
    return msg_flowed_finish(&v->flowed, out_utf8);
}
