#include "proto/message/view.h"

/* --- kinds --- */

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
            hints.others = hints.others || slice_ieq_str(word, "xhtml+xml") || msg_view_is_report(word);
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
