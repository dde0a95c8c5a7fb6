#include "deploy/admin/verbs/context/text.h"

#include <stdio.h>

#include "proto/base/scope.h"

bool verb_text_is_control(struct slice text)
{
    const uint8_t *p = text.p;
    return p[0] < 0x20 || p[0] == 0x7f || (text.n > 1 && p[0] == 0xc2 && p[1] >= 0x80 && p[1] < 0xa0);
}

bool verb_printable(const char *text)
{
    struct slice s = slice_str(text);
    while (s.n > 0 && !verb_text_is_control(s)) {
        s = slice_sub(s, 1, s.n);
    }
    return s.n == 0;
}

const char *verb_safe(struct arena *arena, const char *text)
{
    if (verb_printable(text)) {
        return text;
    }
    char *safe = arena_zalloc(arena, strlen(text) + 1);
    if (safe == NULL) {
        return "?";
    }
    struct slice rest = slice_str(text);
    for (size_t n = 0; rest.n > 0; n++) {
        const bool control = verb_text_is_control(rest);
        safe[n] = control ? '?' : (char)rest.p[0];
        rest = slice_sub(rest, 1 + (size_t)(control && rest.p[0] == 0xc2), rest.n);
    }
    return safe;
}

const struct phrase *verb_safe_phrase(struct arena *arena, const struct phrase *p)
{
    const struct slice bytes = phrase_bytes(p);
    char *safe = arena_alloc(arena, bytes.n);
    if (safe == NULL) {
        return phrase_of_error(ERR_NOMEM);
    }
    char *end = safe;
    for (size_t at = 0; at < bytes.n; at += strlen(phrase_text(p) + at) + 1) {
        end = stpcpy(end, verb_safe(arena, phrase_text(p) + at)) + 1;
    }
    return (const struct phrase *)safe;
}

const char *verb_option_name(const char *param, char out[64])
{
    snprintf(out, 64, "--%s", param);
    for (char *p = strchr(out, '_'); p != NULL; p = strchr(p, '_')) {
        *p = '-';
    }
    return out;
}

const char *verb_text_of(struct arena *arena, enum err (*describe)(const void *of, struct buf *out), const void *of)
{
    SCOPED_BUF(text, arena->limit_bytes);
    if (describe(of, &text) != OK) {
        return NULL;
    }
    return arena_slice_str(arena, slice_trim(buf_slice(&text)));
}
