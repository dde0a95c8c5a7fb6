#include "frontend/imap/append/imap_append_parse.h"

#include "frontend/imap_syntax/imap_date.h"

struct line {
    struct imap_cursor *c;
    struct imap_append_grammar *g;
    struct imap_append_step **tail;
    bool ended; /* by a literal's header */
};

static bool step_add(struct line *l, struct imap_append_step step)
{
    *l->tail = arena_dup(l->c->arena, &step, sizeof(step));
    if (*l->tail == NULL) {
        return imap_parse_nomem(l->c);
    }
    l->tail = &(*l->tail)->next;
    return true;
}

static bool parse_literal_step(struct line *l, enum imap_append_step_kind kind, enum imap_literal_form form)
{
    struct imap_append_step step = {.kind = kind, .form = form};
    l->ended = true;
    return imap_parse_literal_header(l->c, &step.bytes, &step.sync) && step_add(l, step);
}

/* literal / literal8 */
static bool parse_text_literal(struct line *l)
{
    return parse_literal_step(l, IMAP_APPEND_TEXT, imap_take(l->c, '~') ? IMAP_LITERAL_BINARY : IMAP_LITERAL_PLAIN);
}

/* After "UTF8": SP "(" literal8 ")". Some clients leave out the tilde. */
static bool parse_utf8(struct line *l)
{
    if (!imap_parse_sp(l->c) || !imap_parse_open(l->c)) {
        return false;
    }
    l->g->in_utf8 = true;
    return parse_literal_step(l, IMAP_APPEND_TEXT, imap_take(l->c, '~') ? IMAP_LITERAL_UTF8 : IMAP_LITERAL_PLAIN);
}

/* cat-part = "TEXT" SP (literal / literal8) / "URL" SP astring / "UTF8" SP "(" literal8 ")" */
static bool parse_cat_part(struct line *l)
{
    struct imap_append_step step = {.kind = IMAP_APPEND_URL};
    if (imap_take_word(l->c, "TEXT")) {
        return imap_parse_sp(l->c) && parse_text_literal(l);
    }
    if (imap_take_word(l->c, "UTF8")) {
        return parse_utf8(l);
    }
    if (!imap_take_word(l->c, "URL")) {
        return imap_parse_fail(l->c, "Expected TEXT or URL");
    }
    if (!imap_parse_sp(l->c)) {
        return false;
    }
    if (imap_take_binary_mark(l->c) || imap_peek(l->c) == '{') {
        return parse_literal_step(l, IMAP_APPEND_URL_LITERAL, IMAP_LITERAL_PLAIN);
    }
    return imap_parse_astring(l->c, &step.url) && step_add(l, step);
}

/* append-message = [SP flag-list] [SP date-time] SP append-data
 * append-data = literal / literal8 / "UTF8" SP "(" literal8 ")" / "CATENATE" SP "(" cat-part *(SP cat-part) ")"
 * Of CATENATE this takes the first part. */
static bool parse_message(struct line *l)
{
    struct imap_cursor *c = l->c;
    struct imap_append_step step = {.kind = IMAP_APPEND_MESSAGE};
    if (imap_peek(c) == '(' && (!imap_parse_flag_list(c, &step.flags) || !imap_parse_sp(c))) {
        return false;
    }
    step.has_internal_s = imap_peek(c) == '"';
    if (step.has_internal_s && (!imap_parse_date_time(c, &step.internal_s) || !imap_parse_sp(c))) {
        return false;
    }
    step.catenates = imap_take_word(c, "CATENATE");
    l->g->begun = true;
    l->g->in_catenate = step.catenates;
    if (!step_add(l, step)) {
        return false;
    }
    if (step.catenates) {
        return imap_parse_sp(c) && imap_parse_open(c) && parse_cat_part(l);
    }
    return imap_take_word(c, "UTF8") ? parse_utf8(l) : parse_text_literal(l);
}

static bool parse_rest_of_catenate(struct line *l)
{
    if (imap_take_sp(l->c)) {
        return parse_cat_part(l);
    }
    l->g->in_catenate = false;
    return imap_parse_close(l->c);
}

bool imap_parse_append_line(struct imap_cursor *c, struct imap_append_grammar *g, struct imap_append_step **out)
{
    struct line l = {.c = c, .g = g, .tail = out};
    bool good = !g->in_utf8 || imap_parse_close(c);
    g->in_utf8 = false;
    *out = NULL;
    while (good && !l.ended) {
        if (g->in_catenate) {
            good = parse_rest_of_catenate(&l);
        } else if (!g->begun) {
            good = imap_parse_sp(c) && parse_message(&l);
        } else if (!g->single && imap_take_sp(c)) {
            good = parse_message(&l);
        } else {
            return imap_parse_end(c);
        }
    }
    return good;
}

bool imap_parse_append(struct imap_cursor *c, struct imap_append_args *io)
{
    return imap_parse_sp(c) && imap_parse_mailbox(c, &io->mailbox) &&
           imap_parse_append_line(c, &io->grammar, &io->steps);
}
