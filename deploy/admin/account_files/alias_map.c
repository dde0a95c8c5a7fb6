/* Postfix's virtual(5), "address target, target", and aliases(5), "name: target, target". A line that begins with a
 * space continues the one before. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

struct map_line {
    uint32_t number;
    struct slice key, value; /* in the scratch arena */
};

/* Appends a line with its continuations, between which comments may stand. */
static enum err logical_line_take(struct import_lines *lines, uint32_t *out_number, struct buf *out)
{
    struct slice line;
    for (struct import_lines next = *lines; import_line_take(&next, &line); *lines = next) {
        if (import_is_comment(line)) {
            continue;
        }
        if (out->len > 0 && line.p[0] != ' ' && line.p[0] != '\t') {
            break;
        }
        if (out->len == 0) {
            *out_number = next.number;
        }
        TRY(buf_append_slice(out, line));
    }
    return OK;
}

static struct slice quotes_remove(struct slice text)
{
    if (text.n >= 2 && text.p[0] == '"' && text.p[text.n - 1] == '"') {
        return slice_sub(text, 1, text.n - 1);
    }
    return text;
}

/* The number 0: there was no line left. */
static enum err map_line_take(struct import_set *s, struct import_lines *lines, struct map_line *out)
{
    SCOPED_BUF(joined, IMPORT_FILE_BYTES_MAX);
    *out = (struct map_line){.number = 0};
    arena_reset(&s->scratch);
    TRY(logical_line_take(lines, &out->number, &joined));
    const char *copy = arena_slice_str(&s->scratch, buf_slice(&joined));
    TRY_ALLOC(copy);
    struct slice text = import_trim(slice_str(copy));
    size_t n = import_find_any(text, s->options.format == IMPORT_ALIASES ? ":" : " \t");
    out->key = quotes_remove(import_trim(slice_sub(text, 0, n)));
    out->value = import_trim(slice_sub(text, n + 1, text.n));
    return OK;
}

/* "example.com anything" only tells Postfix that the domain is its own. */
static bool declares_domain(struct import_set *s, const struct map_line *l)
{
    const char *name = arena_printf(&s->scratch, "@%.*s", (int)l->key.n, (const char *)l->key.p);
    if (s->options.format != IMPORT_VIRTUAL || slice_find(l->key, '.') == l->key.n || mail_address_has_at(l->key) ||
        mail_address_has_at(l->value)) {
        return false;
    }
    return slice_iamong(l->value, "anything domain virtual ok x - ") ||
           (name != NULL && import_address_fold(&s->scratch, slice_str(name), &name) == OK &&
            import_domain_find(s, name + 1) != NULL);
}

/* Takes off what only marks a target: quotes around it, and the backslash of "\user". */
static enum err targets_unmark(struct slice value, struct buf *out)
{
    while (value.n > 0) {
        struct slice target = quotes_remove(piece_take(&value, ','));
        target = slice_sub(target, slice_istarts_with(target, "\\") || slice_istarts_with(target, "\"|"), target.n);
        TRY(buf_append_slice(out, target));
        TRY(buf_append_u8(out, ' '));
    }
    return OK;
}

/* NULL: nothing is wrong with its form. */
static const struct phrase *map_line_problem(const struct import_set *s, const struct map_line *l, struct slice targets)
{
    if (slice_istarts_with(l->key, "/")) {
        return PHRASE(
            "import.map_pattern",
            "is a pattern of a regexp or pcre table, which is not supported; put each address on a line of its own");
    }
    if (import_trim(targets).n == 0 && s->options.format == IMPORT_ALIASES) {
        return PHRASE("import.map_colon", "is not followed by a colon and targets");
    }
    if (import_trim(targets).n == 0) {
        return PHRASE("import.map_no_targets", "has no targets");
    }
    if (memmem(targets.p, targets.n, " #", 2) != NULL || memmem(targets.p, targets.n, "\t#", 2) != NULL) {
        return PHRASE(
            "import.map_comment",
            "has a comment after its targets, which Postfix would read as more targets; move the comment to a line "
            "of its own");
    }
    return NULL;
}

static enum err map_line_add(struct import_set *s, const struct map_line *l)
{
    struct import_row row = {.line = l->number, .targets_once = true, .cells[FIELD_ADDRESS] = l->key};
    SCOPED_BUF(targets, IMPORT_FILE_BYTES_MAX);
    if (declares_domain(s, l)) {
        return import_note(s, l->number,
                           CODED("import.domain_line domain", "%s only declares a domain, and is left out"),
                           import_shown(s, l->key));
    }
    TRY(targets_unmark(l->value, &targets));
    const struct phrase *problem = map_line_problem(s, l, buf_slice(&targets));
    if (problem != NULL) {
        TRY(import_go_on(import_bad(s, l->number, CODED("import.entry address reason", "%s %p"),
                                    import_shown(s, l->key), NESTED(problem))));
        return import_row_reject(s, &row);
    }
    row.cells[FIELD_TARGETS] = buf_slice(&targets);
    return import_row_add(s, &row);
}

static enum err map_pass(struct import_set *s, struct slice text, bool with_domain)
{
    struct import_lines lines = {.rest = text};
    while (lines.rest.n > 0) {
        struct map_line l;
        TRY(map_line_take(s, &lines, &l));
        if (l.number != 0 && with_domain == mail_address_has_at(l.key)) {
            TRY(import_go_on(map_line_add(s, &l)));
        }
    }
    return OK;
}

/* Whole addresses come first: their domains tell a line that declares one from a name with a dot. */
enum err import_map_read(struct import_set *s, struct slice text)
{
    TRY(map_pass(s, text, true));
    return map_pass(s, text, false);
}
