#include "deploy/admin/verbs/json/writer.h"

#include <inttypes.h>

#include "deploy/admin/verbs/context/result.h"
#include "deploy/admin/verbs/context/text.h"
#include "proto/base/assert.h"
#include "proto/base/bidi.h"
#include "proto/base/minmax.h"
#include "proto/message/utf8.h"

/* --- strings --- */

static enum err character_append(struct buf *out, struct slice character, bool escape_bidi)
{
    if (character.n == 0) {
        return buf_append_str(out, UTF8_REPLACEMENT);
    }
    if (verb_text_is_control(character)) {
        return buf_printf(out, "\\u%04x", character.p[character.n - 1]);
    }
    if (escape_bidi && bidi_control(character) != 0) {
        return buf_printf(out, "\\u%04x", bidi_control(character));
    }
    if (character.p[0] == '"' || character.p[0] == '\\') {
        TRY(buf_append_u8(out, '\\'));
    }
    return buf_append_slice(out, character);
}

/* How many bytes at the start are ASCII that needs no escape. */
static size_t plain_bytes(struct slice text)
{
    size_t n = 0;
    while (n < text.n && text.p[n] >= ' ' && text.p[n] <= '~' && text.p[n] != '"' && text.p[n] != '\\') {
        n++;
    }
    return n;
}

static enum err quoted_append(struct buf *out, struct slice text, bool escape_bidi)
{
    TRY(buf_append_u8(out, '"'));
    while (text.n > 0) {
        size_t n = plain_bytes(text);
        if (n > 0) {
            TRY(buf_append(out, text.p, n));
        } else {
            n = utf8_character_bytes(text);
            TRY(character_append(out, slice_sub(text, 0, n), escape_bidi));
        }
        text = slice_sub(text, size_max(n, 1), text.n);
    }
    return buf_append_u8(out, '"');
}

enum err verb_json_string(struct buf *out, struct slice text)
{
    return quoted_append(out, text, false);
}

/* --- phrases --- */

static enum err phrase_members_append(struct buf *out, const struct phrase *p, const char *sentence);

static enum err argument_append(struct buf *out, const struct phrase *value, const char *sentence)
{
    if (phrase_code(value).n == 0) {
        return verb_json_string(out, slice_str(phrase_text(value)));
    }
    TRY(phrase_members_append(out, value, sentence));
    if (strstr(sentence, phrase_text(value)) != NULL) {
        TRY(buf_append_str(out, ",\"text\":"));
        TRY(verb_json_string(out, slice_str(phrase_text(value))));
    }
    return buf_append_u8(out, '}');
}

/* Leaves the object open. */
static enum err phrase_members_append(struct buf *out, const struct phrase *p, const char *sentence)
{
    const char *before = "";
    TRY(buf_append_str(out, "{\"code\":"));
    TRY(verb_json_string(out, phrase_code(p)));
    TRY(buf_append_str(out, ",\"args\":{"));
    for (struct phrase_args arg = phrase_args_of(p); phrase_args_next(&arg);) {
        const bool is_said = phrase_code(arg.value).n > 0 || strstr(sentence, phrase_text(arg.value)) != NULL;
        if (is_said && !slice_eq_str(arg.name, "_")) {
            TRY(buf_append_str(out, before));
            TRY(verb_json_string(out, arg.name));
            TRY(buf_append_u8(out, ':'));
            TRY(argument_append(out, arg.value, sentence));
            before = ",";
        }
    }
    return buf_append_u8(out, '}');
}

enum err verb_json_phrase(struct buf *out, const struct phrase *p, const char *subject, const char *sentence)
{
    TRY(phrase_members_append(out, p, sentence));
    if (subject != NULL && subject[0] != '\0' && strstr(sentence, subject) != NULL) {
        TRY(buf_append_str(out, ",\"subject\":"));
        TRY(verb_json_string(out, slice_str(subject)));
    }
    return buf_append_u8(out, '}');
}

/* --- members --- */

static void error_keep(struct verb_json *j, enum err e)
{
    if (j->error == OK) {
        j->error = e;
    }
}

static struct verb_json_part *part_open(struct verb_json *j, bool object)
{
    ASSERT(j->depth > 0 && j->parts[j->depth - 1].object == object);
    return &j->parts[j->depth - 1];
}

/* Ends the nested objects that the name does not lie in. */
static enum err nests_leave(struct buf *out, struct verb_json_part *part, const char *name)
{
    while (part->nest.n > 0 && strncmp(name, (const char *)part->nest.p, part->nest.n) != 0) {
        do {
            part->nest.n--;
        } while (part->nest.n > 0 && part->nest.p[part->nest.n - 1] != '.');
        TRY(buf_append_u8(out, '}'));
    }
    return OK;
}

static enum err member_begin(struct verb_json *j, const char *name)
{
    struct verb_json_part *part = part_open(j, true);
    TRY(nests_leave(j->out, part, name));
    TRY(buf_append_u8(j->out, part->n++ == 0 ? '{' : ','));
    const char *rest = name + part->nest.n;
    for (const char *dot = strchr(rest, '.'); dot != NULL; dot = strchr(rest, '.')) {
        TRY(buf_printf(j->out, "\"%.*s\":{", (int)(dot - rest), rest));
        rest = dot + 1;
    }
    part->nest = slice_make(name, (size_t)(rest - name));
    return buf_printf(j->out, "\"%s\":", rest);
}

static enum err elements_append(struct verb_json *j, const struct verb_value *x)
{
    TRY(buf_append_u8(j->out, '['));
    for (size_t i = 0; i < x->n; i++) {
        if (i > 0) {
            TRY(buf_append_u8(j->out, ','));
        }
        if (x->cell->type == CELL_TEXTS) {
            TRY(quoted_append(j->out, slice_str(x->texts[i]), j->escape_bidi));
        } else {
            TRY(buf_append_u64_dec(j->out, x->numbers[i]));
        }
    }
    return buf_append_u8(j->out, ']');
}

static enum err text_member_append(struct verb_json *j, const struct verb_value *x)
{
    TRY(quoted_append(j->out, slice_str(x->text), j->escape_bidi));
    if (!j->with_codes || x->phrase == NULL || phrase_code(x->phrase).n == 0) {
        return OK;
    }
    TRY(buf_printf(j->out, ",\"%s" VERB_CODED_SUFFIX "\":", x->cell->name));
    return verb_json_phrase(j->out, x->phrase, NULL, x->text);
}

static enum err member_append(struct verb_json *j, struct verb *v, const struct verb_value *x)
{
    TRY(member_begin(j, x->cell->name));
    if (x->none) {
        return buf_append_str(j->out, "null");
    }
    switch (x->cell->type) {
    case CELL_TEXT:
        return text_member_append(j, x);
    case CELL_TEXTS:
    case CELL_NUMBERS:
        return elements_append(j, x);
    case CELL_NUMBER:
    case CELL_BYTES:
        return buf_append_u64_dec(j->out, x->number);
    case CELL_BOOL:
        return buf_append_str(j->out, x->flag ? "true" : "false");
    case CELL_TIME:
        return buf_printf(j->out, "%" PRId64, x->seconds);
    case CELL_TIME_MS:
        return buf_printf(j->out, "%" PRIu64 ".%03" PRIu64, x->number / 1000, x->number % 1000);
    case CELL_LIST:
        verb_rows_of(v, x);
        break;
    }
    return OK;
}

/* --- lists and objects --- */

void verb_json_begin(struct verb_json *j, enum verb_shape shape, const char *name)
{
    if (name != NULL) {
        error_keep(j, member_begin(j, name));
    }
    ASSERT(j->depth < sizeof(j->parts) / sizeof(j->parts[0]));
    j->parts[j->depth++] = (struct verb_json_part){.object = shape == SHAPE_OBJECT};
}

void verb_json_row(struct verb_json *j, struct verb *v, const struct verb_value *values, size_t n)
{
    const char *before = ",";
    if (part_open(j, false)->n++ == 0) {
        before = "[";
    } else if (j->row_lines && j->depth == 1) {
        before = ",\n";
    }
    error_keep(j, buf_append_str(j->out, before));
    verb_json_begin(j, SHAPE_OBJECT, NULL);
    verb_json_fields(j, v, values, n);
    verb_json_end(j);
}

void verb_json_fields(struct verb_json *j, struct verb *v, const struct verb_value *values, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!verb_value_is_left_out(&values[i])) {
            error_keep(j, member_append(j, v, &values[i]));
        }
    }
}

static enum err part_close(struct buf *out, struct verb_json_part *part)
{
    const char *brackets = part->object ? "{}" : "[]";
    TRY(nests_leave(out, part, ""));
    return buf_append_str(out, brackets + (part->n > 0));
}

void verb_json_end(struct verb_json *j)
{
    ASSERT(j->depth > 0);
    error_keep(j, part_close(j->out, &j->parts[--j->depth]));
}
