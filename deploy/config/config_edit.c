#include "deploy/config/config_edit.h"

#include <stdio.h>
#include <yaml.h>

#include "deploy/config/config_load.h"
#include "proto/base/bom.h"
#include "proto/base/scope.h"

#define DEPTH_MAX 8

/* A walk through the file that looks for one key. */
struct search {
    const char *key;
    const char *value;
    char path[256];
    size_t ends[DEPTH_MAX + 1]; /* length of the path at each open mapping */
    unsigned depth;
    bool have_key;
    bool found;
    bool equal;        /* it has the value already */
    size_t start, end; /* of its value, in characters */
};

static void scalar_visit(struct search *s, const yaml_event_t *ev)
{
    const char *text = (const char *)ev->data.scalar.value;
    size_t base = s->ends[s->depth];
    if (!s->have_key) {
        snprintf(s->path + base, sizeof(s->path) - base, "%.*s%s", base > 0, ".", text);
    } else if (strcmp(s->path, s->key) == 0) {
        s->found = true;
        s->equal = strcmp(text, s->value) == 0;
        s->start = ev->start_mark.index;
        s->end = ev->end_mark.index;
    }
    s->have_key = !s->have_key;
}

static enum err event_visit(struct search *s, const yaml_event_t *ev)
{
    if (ev->type == YAML_SCALAR_EVENT) {
        scalar_visit(s, ev);
    } else if (ev->type == YAML_MAPPING_START_EVENT) {
        if (s->depth == DEPTH_MAX) {
            return ERR_INVAL;
        }
        s->ends[++s->depth] = strlen(s->path);
        s->have_key = false;
    } else if (ev->type == YAML_MAPPING_END_EVENT) {
        s->depth--;
    } else if (ev->type == YAML_DOCUMENT_START_EVENT) {
        s->path[0] = '\0';
    }
    return OK;
}

static enum err events_visit(yaml_parser_t *parser, struct search *s)
{
    for (bool more = true; more;) {
        SCOPED(yaml_event_delete) yaml_event_t ev = {0};
        if (!yaml_parser_parse(parser, &ev)) {
            return ERR_INVAL;
        }
        TRY(event_visit(s, &ev));
        more = ev.type != YAML_STREAM_END_EVENT;
    }
    return OK;
}

static enum err key_search(struct slice text, struct search *s)
{
    yaml_parser_t parser;
    if (text.n == 0) {
        return OK;
    }
    if (!yaml_parser_initialize(&parser)) {
        return ERR_NOMEM;
    }
    yaml_parser_set_input_string(&parser, text.p, text.n);
    yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
    enum err e = events_visit(&parser, s);
    yaml_parser_delete(&parser);
    return e;
}

/* libyaml counts characters. */
static size_t octets_of(struct slice text, size_t characters)
{
    size_t at = 0;
    for (; characters > 0 && at < text.n; characters--) {
        do {
            at++;
        } while (at < text.n && (text.p[at] & 0xc0) == 0x80);
    }
    return at;
}

static enum err value_replace(struct slice text, const struct search *s, struct buf *out)
{
    size_t start = octets_of(text, s->start);
    size_t end = octets_of(text, s->end);
    TRY(buf_append_slice(out, slice_sub(text, 0, start)));
    if (start == end) { /* there was nothing behind the colon */
        TRY(buf_append_u8(out, ' '));
    }
    TRY(config_text_print(s->value, out));
    size_t kept = slice_trim(slice_sub(text, start, end)).n; /* a block scalar includes its line ends */
    return buf_append_slice(out, slice_sub(text, start + kept, text.n));
}

static enum err line_append(struct slice text, const struct search *s, struct buf *out)
{
    TRY(buf_append_slice(out, text));
    if (text.n > 0 && text.p[text.n - 1] != '\n') {
        TRY(buf_append_u8(out, '\n'));
    }
    TRY(buf_printf(out, "%s: ", s->key));
    TRY(config_text_print(s->value, out));
    return buf_append_u8(out, '\n');
}

/* The text is without a byte order mark. The result is read again, to be sure that it means what it should. */
static enum err edited_append(struct slice text, const char *key, const char *value, struct buf *out)
{
    struct search before = {.key = key, .value = value};
    struct search after = before;
    size_t start = out->len;
    TRY(key_search(text, &before));
    if (before.equal) {
        return buf_append_slice(out, text);
    }
    if (before.found) {
        TRY(value_replace(text, &before, out));
    } else {
        TRY(line_append(text, &before, out));
    }
    TRY(key_search(slice_sub(buf_slice(out), start, out->len), &after));
    if (!after.equal) {
        return ERR_INVAL;
    }
    return OK;
}

enum err config_edit(struct buf *io_text, const char *key, const char *value)
{
    struct slice text = buf_slice(io_text);
    SCOPED_BUF(edited, io_text->limit_bytes);
    if (slice_istarts_with(text, UTF8_BOM)) {
        TRY(buf_append_str(&edited, UTF8_BOM));
    }
    TRY(edited_append(slice_sub(text, edited.len, text.n), key, value, &edited));
    struct buf old = *io_text;
    *io_text = edited;
    edited = old;
    return OK;
}
