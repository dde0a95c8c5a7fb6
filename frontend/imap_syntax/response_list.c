#include "frontend/imap_syntax/response_list.h"

#include <string.h>

/* False: the response ends behind them. */
static bool spaces_skip(struct imap_cursor *c)
{
    while (imap_take(c, ' ')) {
    }
    return c->p < c->end;
}

/* A string, or the bytes up to one of `ends`. */
static bool string_or_word_parse(struct imap_cursor *c, const char *ends, struct slice *out)
{
    if (imap_at_string(c)) {
        return imap_parse_string(c, out);
    }
    const uint8_t *from = c->p;
    while (c->p < c->end && strchr(ends, *c->p) == NULL) {
        c->p++;
    }
    *out = slice_make(from, (size_t)(c->p - from));
    return out->n > 0;
}

/* tagged-ext-val = tagged-ext-simple / "(" [tagged-ext-comp] ")" */
static bool extended_value_skip(struct imap_cursor *c)
{
    struct slice ignored;
    size_t depth = 0;
    do {
        (void)spaces_skip(c);
        if (imap_take(c, '(')) {
            depth++;
        } else if (depth > 0 && imap_take(c, ')')) {
            depth--;
        } else if (!string_or_word_parse(c, " ()\"", &ignored)) {
            return false;
        }
    } while (depth > 0);
    return true;
}

/* mbox-list-extended = "(" [mbox-list-extended-item *(SP mbox-list-extended-item)] ")"
 * mbox-list-extended-item = mbox-list-extended-item-tag SP tagged-ext-val */
static bool extended_data_skip(struct imap_cursor *c)
{
    struct slice tag;
    if (!imap_take(c, '(')) {
        return false;
    }
    while (spaces_skip(c) && imap_peek(c) != ')') {
        if (!imap_parse_astring(c, &tag) || !imap_take(c, ' ') || !extended_value_skip(c)) {
            return false;
        }
    }
    return imap_take(c, ')');
}

/* The end of the name `Old (May 2019)` is well-formed extended data too. Real tags are quoted, or registered ones. */
static bool may_continue_name(struct imap_cursor c)
{
    return imap_take(&c, '(') && imap_peek(&c) != ')' && !imap_at_string(&c) && !imap_take_word(&c, "CHILDINFO") &&
           !imap_take_word(&c, "OLDNAME");
}

/* mailbox [SP mbox-list-extended] */
bool response_list_name_parse(struct imap_cursor *c, struct slice *out)
{
    struct slice name;
    const bool bare = spaces_skip(c) && !imap_at_string(c);
    if (!string_or_word_parse(c, " ", &name)) {
        return false;
    }
    if (imap_take(c, ' ') && spaces_skip(c) && ((bare && may_continue_name(*c)) || !extended_data_skip(c))) {
        return false;
    }
    if (spaces_skip(c)) {
        return false;
    }
    *out = name;
    return true;
}
