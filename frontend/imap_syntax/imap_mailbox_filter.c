#include "frontend/imap_syntax/imap_mailbox_filter.h"

#include "proto/base/assert.h"
#include "proto/base/scope.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"

static const char *const kind_words[] = {
    [IMAP_FILTER_SELECTED] = "selected",       [IMAP_FILTER_SELECTED_DELAYED] = "selected-delayed",
    [IMAP_FILTER_INBOXES] = "inboxes",         [IMAP_FILTER_PERSONAL] = "personal",
    [IMAP_FILTER_SUBSCRIBED] = "subscribed",   [IMAP_FILTER_SUBTREE] = "subtree",
    [IMAP_FILTER_SUBTREE_ONE] = "subtree-one", [IMAP_FILTER_MAILBOXES] = "mailboxes",
};

/* names: an array of pointers into the arena. */
static enum err add_forms(struct arena *arena, char *name, struct buf *names)
{
    struct slice given = slice_str(name);
    TRY(buf_append(names, &name, sizeof(name)));
    for (int form = NORMAL_NFC; form <= NORMAL_NFD && !utf8_is_ascii(given); form++) {
        struct slice other;
        TRY(normal_stable(arena, given, (enum normal_form)form, &other));
        if (slice_eq(other, given)) {
            continue;
        }
        char *copy = arena_slice_str(arena, other);
        TRY_ALLOC(copy);
        TRY(buf_append(names, &copy, sizeof(copy)));
    }
    return OK;
}

/* one-or-more-mailbox = mailbox / "(" mailbox *(SP mailbox) ")" */
static bool parse_filter_names(struct imap_cursor *c, struct imap_mailbox_filter *f)
{
    SCOPED_BUF(names, c->arena->limit_bytes);
    bool list = imap_take_open(c);
    do {
        char *name;
        if (!imap_parse_mailbox(c, &name)) {
            return false;
        }
        if (add_forms(c->arena, name, &names) != OK) {
            return imap_parse_nomem(c);
        }
    } while (list && imap_take_sp(c));
    f->names = arena_dup(c->arena, buf_slice(&names).p, names.len);
    f->n_names = names.len / sizeof(char *);
    if (f->names == NULL) {
        return imap_parse_nomem(c);
    }
    return !list || imap_parse_close(c);
}

/* filter-mailboxes = "selected" / "selected-delayed" / "inboxes" / "personal" / "subscribed" /
 *                    ("subtree" / "subtree-one" / "mailboxes") SP one-or-more-mailbox */
bool imap_parse_mailbox_filter(struct imap_cursor *c, struct imap_mailbox_filter *out)
{
    for (size_t i = 0; i < sizeof(kind_words) / sizeof(kind_words[0]); i++) {
        if (imap_take_word(c, kind_words[i])) {
            *out = (struct imap_mailbox_filter){.kind = (enum imap_filter_kind)i};
            return out->kind < IMAP_FILTER_SUBTREE || (imap_parse_sp(c) && parse_filter_names(c, out));
        }
    }
    return imap_parse_fail(c, "Unknown mailbox filter");
}

static bool root_has(enum imap_filter_kind kind, const char *root, const char *name)
{
    size_t n = strlen(root);
    if (strncmp(name, root, n) != 0) {
        return false;
    }
    if (name[n] != '/' || kind == IMAP_FILTER_MAILBOXES) {
        return name[n] == '\0';
    }
    return kind == IMAP_FILTER_SUBTREE || strchr(name + n + 1, '/') == NULL;
}

static bool names_have(const struct imap_mailbox_filter *f, const char *name)
{
    for (size_t i = 0; i < f->n_names; i++) {
        if (root_has(f->kind, f->names[i], name)) {
            return true;
        }
    }
    return false;
}

bool imap_mailbox_filter_has(const struct imap_mailbox_filter *f, const char *name, bool own, bool subscribed)
{
    switch (f->kind) {
    case IMAP_FILTER_SELECTED:
    case IMAP_FILTER_SELECTED_DELAYED:
        return false;
    case IMAP_FILTER_INBOXES: /* Sieve and subaddresses can deliver to any folder (RFC 5465, 6.3) */
    case IMAP_FILTER_PERSONAL:
        return own;
    case IMAP_FILTER_SUBSCRIBED:
        return subscribed;
    case IMAP_FILTER_SUBTREE:
    case IMAP_FILTER_SUBTREE_ONE:
    case IMAP_FILTER_MAILBOXES:
        return names_have(f, name);
    }
    UNREACHABLE();
}

bool imap_mailbox_filter_meets(const struct imap_mailbox_filter *f, const char *path)
{
    for (size_t i = 0; i < f->n_names && f->kind != IMAP_FILTER_MAILBOXES; i++) {
        if (root_has(IMAP_FILTER_SUBTREE, f->names[i], path) || root_has(IMAP_FILTER_SUBTREE, path, f->names[i])) {
            return true;
        }
    }
    return false;
}
