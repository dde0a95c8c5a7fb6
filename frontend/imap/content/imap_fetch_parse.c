#include "frontend/imap/content/imap_fetch_parse.h"

#include <string.h>

#include "proto/base/assert.h"

const struct imap_fetch_item *imap_fetch_item_find(struct slice name)
{
    for (size_t i = 0; imap_fetch_table[i] != NULL; i++) {
        if (slice_ieq_str(name, imap_fetch_table[i]->name)) {
            return imap_fetch_table[i];
        }
    }
    return NULL;
}

static uint64_t item_bit(const struct imap_fetch_item *item)
{
    unsigned i = 0;
    while (imap_fetch_table[i] != item) {
        i++;
    }
    ASSERT(i < 64);
    return UINT64_C(1) << i;
}

/* Programs look for UID, FLAGS and the like only before the first literal, because Dovecot sends them there. So these
 * short items precede content, envelopes and body structures. Each group keeps the order of the request. */
static void args_insert(struct imap_fetch *f, const struct imap_fetch_arg *arg)
{
    size_t at = f->n;
    if (arg->section == NULL && (arg->columns & FETCH_COL_WHOLE) == 0) {
        at = f->n_short++;
    }
    memmove(f->args + at + 1, f->args + at, (f->n - at) * sizeof(*f->args));
    f->args[at] = *arg;
    f->n++;
}

bool imap_fetch_add(struct imap_cursor *c, struct imap_fetch *f, const struct imap_fetch_item *item)
{
    struct imap_fetch_arg arg = {.item = item, .columns = item->columns};
    if (item->parse != NULL && !item->parse(c, &arg)) {
        return false;
    }
    const uint64_t bit = arg.section == NULL ? item_bit(item) : 0;
    if ((f->plain_items & bit) != 0) {
        return true;
    }
    f->args = imap_parse_grow(c, f->args, f->n, sizeof(*f->args));
    if (f->args == NULL) {
        return false;
    }
    args_insert(f, &arg);
    f->plain_items |= bit;
    f->columns |= arg.columns;
    f->content = f->content || arg.content;
    f->sets_seen = f->sets_seen || arg.sets_seen;
    f->may_refuse = f->may_refuse || item->answers != NULL;
    f->condstore = f->condstore || item->condstore;
    return true;
}

static bool is_item_char(uint8_t b)
{
    return (b >= 'A' && b <= 'Z') || (b >= 'a' && b <= 'z') || (b >= '0' && b <= '9') || b == '.' || b == '-';
}

static bool parse_item(struct imap_cursor *c, struct imap_fetch *f)
{
    const uint8_t *from = c->p;
    while (c->p < c->end && is_item_char(*c->p)) {
        c->p++;
    }
    const struct imap_fetch_item *item = imap_fetch_item_find(slice_make(from, (size_t)(c->p - from)));
    if (item == NULL) {
        return imap_parse_fail(c, "Unknown FETCH item");
    }
    return imap_fetch_add(c, f, item);
}

/* RFC 3501, 6.4.5: macros stand alone, not in a list. */
static const struct {
    const char *name;
    const char *items[6];
} macros[] = {
    {"FAST", {"FLAGS", "INTERNALDATE", "RFC822.SIZE", NULL}},
    {"ALL", {"FLAGS", "INTERNALDATE", "RFC822.SIZE", "ENVELOPE", NULL}},
    {"FULL", {"FLAGS", "INTERNALDATE", "RFC822.SIZE", "ENVELOPE", "BODY", NULL}},
};

static bool take_macro(struct imap_cursor *c, struct imap_fetch *f, bool *out_taken)
{
    *out_taken = false;
    for (size_t i = 0; i < sizeof(macros) / sizeof(macros[0]); i++) {
        if (!imap_take_word(c, macros[i].name)) {
            continue;
        }
        *out_taken = true;
        for (size_t j = 0; macros[i].items[j] != NULL; j++) {
            if (!imap_fetch_add(c, f, imap_fetch_item_find(slice_str(macros[i].items[j])))) {
                return false;
            }
        }
        return true;
    }
    return true;
}

bool imap_parse_fetch_items(struct imap_cursor *c, struct imap_fetch *f)
{
    bool macro;
    if (!take_macro(c, f, &macro)) {
        return false;
    }
    if (macro) {
        return true;
    }
    if (!imap_take_open(c)) {
        return parse_item(c, f);
    }
    do {
        if (!parse_item(c, f)) {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_close(c);
}
