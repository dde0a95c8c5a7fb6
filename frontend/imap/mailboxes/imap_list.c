#include "frontend/imap/mailboxes/imap_list.h"

#include <stdio.h>
#include <stdlib.h>

#include "frontend/backend/folders.h"
#include "frontend/backend/share_spelling.h"
#include "frontend/imap/mailboxes/imap_acl.h"
#include "frontend/imap/mailboxes/imap_match.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"

/* Steps that one LIST may take: so many, and some more for each byte of the names, which is enough to match each name
 * with a few patterns. Patterns that are made to be slow reach the limit within a second or two. */
#define STEPS_MAX 50000000
#define STEPS_A_BYTE 4

/* A mailbox, or the name of a parent that does not exist. */
struct entry {
    const Pb__MailboxInfo *info;
    bool child_selected; /* a mailbox below it satisfies the selection options */
    bool child_hidden;   /* one of those does not match the patterns: this entry is answered in its place */
};

struct lister {
    const struct imap_list *l;
    struct entry *entries; /* by name, in memory order: descendants of a name are contiguous */
    size_t n;
    struct imap_list_patterns patterns;
    uint64_t steps_left;
    bool children_unknown; /* storage tells a guest of them only in a list */
    struct imap_out *out;
};

static int by_name(const void *a, const void *b)
{
    const Pb__MailboxInfo *const *x = a;
    const Pb__MailboxInfo *const *y = b;
    return slice_cmp(slice_str((*x)->name), slice_str((*y)->name));
}

/* Without memory the command ends as if it had used up its steps. */
static bool matches(struct lister *ls, const char *plain)
{
    SCOPED_BUF(escaped, IMAP_LIST_BYTES_MAX);
    const char *shown;
    if (share_spelling_escape(ls->out->shared_prefix, plain, &escaped, &shown) != OK) {
        ls->steps_left = 0;
        return false;
    }
    const struct slice name = slice_str(shown);
    for (size_t i = 0; i < ls->patterns.n; i++) {
        if (imap_match(ls->patterns.list[i], name, &ls->steps_left)) {
            return true;
        }
    }
    return false;
}

/* Charges work other than matching. */
static void list_spend(struct lister *ls, uint64_t steps)
{
    ls->steps_left -= size_min(steps, ls->steps_left);
    fiber_yield();
}

static bool selects_subscribed(const struct imap_list *l)
{
    return l->lsub || l->select_subscribed;
}

static bool selected(const struct imap_list *l, const Pb__MailboxInfo *m)
{
    if (selects_subscribed(l) ? !m->subscribed : m->nonexistent) {
        return false;
    }
    return !l->select_special_use || m->special_use != SPECIAL_USE_NONE;
}

static struct entry *list_find(struct lister *ls, struct slice name)
{
    size_t lo = 0;
    size_t hi = ls->n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        int c = slice_cmp(slice_str(ls->entries[mid].info->name), name);
        if (c == 0) {
            return &ls->entries[mid];
        }
        if (c < 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return NULL;
}

static void list_word(struct imap_out *o, bool *io_first, const char *text)
{
    if (!*io_first) {
        imap_out_char(o, ' ');
    }
    *io_first = false;
    imap_out_str(o, text);
}

/* RFC 5819, 2: a mailbox that is listed without its STATUS must be \Noselect. */
static bool is_selectable(const struct imap_list *l, const Pb__MailboxInfo *m)
{
    return !m->noselect && !m->nonexistent && (!l->return_status || (imap_info_rights(m) & RIGHT_READ) != 0);
}

static void attributes(struct lister *ls, const Pb__MailboxInfo *m)
{
    bool first = true;
    const char *use = folders_use_name(m->special_use);
    if (m->nonexistent && ls->l->extended) {
        list_word(ls->out, &first, "\\NonExistent");
    } else if (!is_selectable(ls->l, m)) {
        list_word(ls->out, &first, "\\Noselect");
    }
    if (m->has_children) {
        list_word(ls->out, &first, "\\HasChildren");
    } else if (!ls->children_unknown) {
        list_word(ls->out, &first, "\\HasNoChildren");
    }
    if (m->subscribed && (ls->l->select_subscribed || ls->l->return_subscribed)) {
        list_word(ls->out, &first, "\\Subscribed");
    }
    if (use[0] != '\0') {
        list_word(ls->out, &first, use);
    }
}

static void out_childinfo(struct lister *ls)
{
    bool first = true;
    imap_out_str(ls->out, " (\"CHILDINFO\" (");
    if (ls->l->select_subscribed) {
        list_word(ls->out, &first, "\"SUBSCRIBED\"");
    }
    if (ls->l->select_special_use) {
        list_word(ls->out, &first, "\"SPECIAL-USE\"");
    }
    imap_out_str(ls->out, "))");
}

static void out_line(struct lister *ls, const struct entry *e, bool is_selected)
{
    struct imap_out *o = ls->out;
    imap_out_str(o, ls->l->lsub ? "* LSUB (" : "* LIST (");
    if (!ls->l->lsub) {
        attributes(ls, e->info);
    } else if (!is_selected || e->info->noselect || e->info->nonexistent) {
        imap_out_str(o, "\\Noselect");
    }
    imap_out_listed(o, e->info->name);
    if (ls->l->recursive_match && e->child_selected) {
        out_childinfo(ls);
    }
    imap_out_str(o, "\r\n");
    if (ls->l->return_status && is_selectable(ls->l, e->info)) {
        imap_out_status(o, &ls->l->status, e->info);
    }
    if (ls->l->return_myrights && is_selected && !e->info->noselect && !e->info->nonexistent) {
        imap_out_myrights(o, e->info->name, imap_info_rights(e->info));
    }
}

void imap_list_write_one(struct imap_out *o, const Pb__MailboxInfo *m, const char *oldname)
{
    static const struct imap_list extended = {.extended = true, .return_subscribed = true};
    struct lister ls = {.l = &extended, .out = o, .children_unknown = m->rights != 0};
    imap_out_str(o, "* LIST (");
    attributes(&ls, m);
    imap_out_listed(o, m->name);
    if (oldname != NULL) {
        imap_out_str(o, " (\"OLDNAME\" (");
        imap_out_mailbox(o, oldname);
        imap_out_str(o, "))");
    }
    imap_out_str(o, "\r\n");
}

static bool is_below(struct slice name, struct slice parent)
{
    return name.n > parent.n && name.p[parent.n] == '/' && memcmp(name.p, parent.p, parent.n) == 0;
}

static void out_missing_parent(struct lister *ls, struct slice name, struct arena *arena)
{
    Pb__MailboxInfo info = PB__MAILBOX_INFO__INIT;
    char *copy = arena_slice_str(arena, name);
    if (copy == NULL || !matches(ls, copy)) {
        return;
    }
    info.name = copy;
    info.nonexistent = true;
    info.has_children = true;
    struct entry e = {.info = &info, .child_selected = true, .child_hidden = true};
    out_line(ls, &e, false);
}

/* Marks the parents of a selected mailbox. hidden: it does not match the patterns itself. A parent that does not exist
 * has no entry and is answered here, once: not if `previous`, the hidden mailbox before this one, had it too. */
static void lift_parents(struct lister *ls, struct slice name, bool hidden, struct slice previous, struct arena *arena)
{
    for (size_t at = slice_find(name, '/'); at < name.n && ls->steps_left > 0; at++) {
        if (name.p[at] != '/') {
            continue;
        }
        struct slice parent = slice_sub(name, 0, at);
        list_spend(ls, at);
        struct entry *e = list_find(ls, parent);
        if (e != NULL) {
            e->child_selected = true;
            e->child_hidden = e->child_hidden || hidden;
        } else if (hidden && !is_below(previous, parent)) {
            out_missing_parent(ls, parent, arena);
        }
    }
}

/* LSUB (RFC 3501, 6.3.9, on "%") and RECURSIVEMATCH (RFC 5258, 3.5: redundant CHILDINFO is suppressed) answer with
 * the parent when only a descendant is selected. */
static void list_lift(struct lister *ls, struct arena *arena)
{
    struct slice previous = slice_make(NULL, 0);
    for (size_t i = 0; i < ls->n && ls->steps_left > 0; i++) {
        struct slice name = slice_str(ls->entries[i].info->name);
        if (!selected(ls->l, ls->entries[i].info)) {
            continue;
        }
        bool hidden = !matches(ls, ls->entries[i].info->name);
        lift_parents(ls, name, hidden, previous, arena);
        if (hidden) {
            previous = name;
        }
    }
}

/* Other commands find a folder by either normal form, so a client that is told that it exists must find it here. */
static enum err pattern_add(struct imap_list_patterns *io, struct slice pattern, struct arena *arena)
{
    io->list[io->n++] = pattern;
    for (int form = NORMAL_NFC; form <= NORMAL_NFD && !utf8_is_ascii(pattern); form++) {
        struct slice other;
        TRY(normal_stable(arena, pattern, (enum normal_form)form, &other));
        if (!slice_eq(other, pattern)) {
            io->list[io->n++] = other;
        }
    }
    return OK;
}

enum err imap_list_patterns_make(const struct imap_list *l, struct arena *arena, struct imap_list_patterns *out)
{
    out->n = 0;
    out->list = arena_calloc(arena, 3 * l->n_patterns, sizeof(*out->list));
    if (out->list == NULL) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < l->n_patterns; i++) {
        fiber_yield();
        char *joined = arena_printf(arena, "%s%s", l->reference, l->patterns[i]);
        if (joined == NULL || pattern_add(out, slice_str(joined), arena) == ERR_NOMEM) {
            return ERR_LIMIT;
        }
    }
    return OK;
}

/* A folder that was subscribed between two pages has come twice. */
static void entry_add(struct lister *ls, const Pb__MailboxInfo *m)
{
    if (ls->n == 0 || strcmp(ls->entries[ls->n - 1].info->name, m->name) != 0) {
        ls->entries[ls->n++].info = m;
    } else if (m->subscribed) {
        ls->entries[ls->n - 1].info = m;
    }
}

enum err imap_list_format(struct imap_list_answer *answer, Pb__MailboxInfo **mailboxes, size_t n, struct arena *arena)
{
    const struct imap_list *l = answer->list;
    struct lister ls = {.l = l, .out = answer->out, .steps_left = answer->steps_left};
    ls.entries = arena_calloc(arena, n + 1, sizeof(struct entry));
    if (ls.entries == NULL) {
        return ERR_LIMIT;
    }
    TRY(imap_list_patterns_make(l, arena, &ls.patterns));
    if (n > 0) {
        qsort(mailboxes, n, sizeof(mailboxes[0]), by_name);
    }
    for (size_t i = 0; i < n; i++) {
        entry_add(&ls, mailboxes[i]);
        ls.steps_left += STEPS_A_BYTE * strlen(mailboxes[i]->name);
    }
    if (l->lsub || l->recursive_match) {
        list_lift(&ls, arena);
    }
    for (size_t i = 0; i < ls.n && ls.out->err == OK && ls.steps_left > 0; i++) {
        const struct entry *e = &ls.entries[i];
        bool is_selected = selected(l, e->info);
        if ((is_selected || e->child_hidden) && matches(&ls, e->info->name)) {
            out_line(&ls, e, is_selected);
        }
    }
    answer->steps_left = ls.steps_left;
    if (ls.steps_left > 0) {
        return OK;
    }
    return ERR_LIMIT;
}

struct imap_list_answer imap_list_answer_make(const struct imap_list *l, struct imap_out *out)
{
    return (struct imap_list_answer){.list = l, .out = out, .steps_left = STEPS_MAX};
}

/* For LSUB a pattern that ends with "*" needs no descendants: what is below a name that matches then matches, too. */
bool imap_list_needs_whole(const struct imap_list *l)
{
    if (l->lsub) {
        return l->patterns[0][strlen(l->patterns[0]) - 1] != '*';
    }
    return l->recursive_match;
}

static size_t count_levels(const char *name)
{
    size_t n = 1;
    for (const char *at = strchr(name, '/'); at != NULL; at = strchr(at + 1, '/')) {
        n++;
    }
    return n;
}

/* The text before the first wildcard is compared. Only a difference in ASCII counts, since other text may be in another
 * normal form. */
static bool pattern_may_match(const char *pattern, const char *name, enum imap_list_reach reach)
{
    size_t n = 0;
    while (name[n] != '\0' && pattern[n] == name[n] && pattern[n] != '*' && pattern[n] != '%') {
        n++;
    }
    if (pattern[n] != '*' && pattern[n] != '%' && (uint8_t)pattern[n] < 0x80 && (uint8_t)name[n] < 0x80) {
        return name[n] == '\0' && (pattern[n] == '\0' || (pattern[n] == '/' && reach == IMAP_LIST_SUBTREE));
    }
    if (count_levels(pattern) > count_levels(name)) {
        return reach == IMAP_LIST_SUBTREE;
    }
    return count_levels(pattern) == count_levels(name) || strchr(pattern, '*') != NULL;
}

bool imap_list_may_match(const struct imap_list *l, const char *name, enum imap_list_reach reach)
{
    char joined[3 * 1024]; /* A longer pattern is assumed to match, and is compared with the folders later. */
    for (size_t i = 0; i < l->n_patterns; i++) {
        const int n = snprintf(joined, sizeof(joined), "%s%s", l->reference, l->patterns[i]);
        if ((size_t)n >= sizeof(joined) || pattern_may_match(joined, name, reach)) {
            return true;
        }
        fiber_yield();
    }
    return false;
}
