#include "frontend/imap/content/imap_structure.h"

#include <stdbool.h>

/* Parts nest less deep (proto/message). */
#define DEPTH_MAX 250

struct walk {
    struct imap_out *out;
    const uint8_t *from; /* start of the text that is not written yet */
    const uint8_t *p;
    const uint8_t *end;
    bool failed; /* it is not what the parser writes */
};

static bool structure_at(const struct walk *w, char c)
{
    return w->p < w->end && *w->p == (uint8_t)c;
}

static void expect(struct walk *w, char c)
{
    w->failed = w->failed || !structure_at(w, c);
    w->p += w->failed ? 0 : 1;
}

static void pass_quoted(struct walk *w)
{
    for (w->p++; w->p < w->end && *w->p != '"'; w->p++) {
        if (*w->p == '\\') {
            w->p++;
        }
    }
    if (w->p >= w->end) {
        w->p = w->end;
    }
    expect(w, '"');
}

/* literal = "{" number "}" CRLF *CHAR8 */
static void pass_literal(struct walk *w)
{
    uint64_t n = 0;
    for (w->p++; w->p < w->end && *w->p >= '0' && *w->p <= '9' && n < UINT32_MAX; w->p++) {
        n = n * 10 + (uint64_t)(*w->p - '0');
    }
    expect(w, '}');
    expect(w, '\r');
    expect(w, '\n');
    w->failed = w->failed || n > (uint64_t)(w->end - w->p);
    w->p += w->failed ? 0 : n;
}

/* One value: a string, an atom, or a list with all that is in it. */
static void pass_value(struct walk *w)
{
    uint32_t open = 0;
    do {
        if (structure_at(w, '(')) {
            open++;
            w->p++;
        } else if (structure_at(w, ')') && open > 0) {
            open--;
            w->p++;
        } else if (structure_at(w, '"')) {
            pass_quoted(w);
        } else if (structure_at(w, '{')) {
            pass_literal(w);
        } else {
            const uint8_t *from = w->p;
            while (w->p < w->end && *w->p != ' ' && *w->p != '(' && *w->p != ')') {
                w->p++;
            }
            w->failed = w->failed || (w->p == from && (open == 0 || !structure_at(w, ' ')));
            if (open > 0 && structure_at(w, ' ')) {
                w->p++;
            }
        }
    } while (open > 0 && !w->failed);
}

static void pass_values(struct walk *w, size_t n)
{
    for (size_t i = 0; i < n && !w->failed; i++) {
        expect(w, ' ');
        pass_value(w);
    }
}

static void structure_body(struct walk *w, uint32_t depth);

/* SP envelope SP body SP body-fld-lines. For message/global these three are left out of what is written. */
static void structure_message(struct walk *w, bool global, uint32_t depth)
{
    if (global) {
        imap_out_slice(w->out, slice_make(w->from, (size_t)(w->p - w->from)));
        pass_values(w, 3);
        w->from = w->p;
        return;
    }
    pass_values(w, 1);
    expect(w, ' ');
    structure_body(w, depth + 1);
    pass_values(w, 1);
}

static bool next_is(const struct walk *w, const char *word)
{
    size_t n = strlen(word);
    return (size_t)(w->end - w->p) >= n && slice_ieq_str(slice_make(w->p, n), word);
}

/* body = "(" (body-type-1part / body-type-mpart) ")" */
static void structure_body(struct walk *w, uint32_t depth)
{
    expect(w, '(');
    w->failed = w->failed || depth > DEPTH_MAX;
    if (structure_at(w, '(')) {
        while (structure_at(w, '(') && !w->failed) {
            structure_body(w, depth + 1);
        }
    } else {
        bool global = next_is(w, "\"message\" \"global\" ");
        bool nested = global || next_is(w, "\"message\" \"rfc822\" ");
        pass_value(w);
        pass_values(w, 6);
        if (nested && !w->failed) {
            structure_message(w, global, depth);
        }
    }
    while (structure_at(w, ' ') && !w->failed) {
        pass_values(w, 1);
    }
    expect(w, ')');
}

/* The search goes by the first letter, which is much rarer in a structure than quotes are. */
static bool has_global(struct slice text, char first)
{
    const uint8_t *end = text.p + text.n;
    for (const uint8_t *p = text.p + 1; (p = memchr(p, first, (size_t)(end - p))) != NULL; p++) {
        if (end - p > 7 && p[-1] == '"' && slice_ieq_str(slice_make(p, 7), "global\"")) {
            return true;
        }
    }
    return false;
}

/* A quick look for message/global, which nearly no message has: a part that is no multipart begins with its quoted
 * type and subtype. */
static bool may_have_global(struct slice text)
{
    if (text.n < 3 || (text.p[1] == '"' && (text.p[2] | 0x20) != 'm')) {
        return false;
    }
    return has_global(text, 'g') || has_global(text, 'G');
}

void imap_structure_write(struct imap_out *o, struct slice text)
{
    struct walk w = {.out = o, .from = text.p, .p = text.p, .end = text.p + text.n};
    if (!o->rev2 && may_have_global(text)) {
        structure_body(&w, 0);
    }
    imap_out_slice(o, slice_make(w.from, (size_t)(w.end - w.from)));
}
