#include "frontend/imap/imap_list.h"

#include "frontend/backend/folders.h"
#include <stdlib.h>

#include "frontend/imap/imap_match.h"
#include "frontend/net/fiber.h"
#include "frontend/imap/imap_quota.h"
#include "proto/base/folder_list.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"
#include "proto/rpc/flags.h"

/* Steps that one LIST may take: so many, and some more for each byte of the names, which is enough to match each name
 * with a few patterns. Patterns that are made to be slow reach the limit within a second or two. */
#define STEPS_MAX 50000000
#define STEPS_A_BYTE 4
/* Memory for a list that is needed as a whole: 12,000 names of 1,000 bytes fit. */
#define WHOLE_LIST_BYTES_MAX ((size_t)16 * 1024 * 1024)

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
    struct slice patterns[3 * IMAP_LIST_PATTERNS_MAX]; /* with the reference; as given, in NFC and in NFD */
    size_t n_patterns;
    uint64_t steps_left;
    struct imap_out *out;
};

static int by_name(const void *a, const void *b)
{
    const Pb__MailboxInfo *const *x = a;
    const Pb__MailboxInfo *const *y = b;
    return slice_cmp(slice_str((*x)->name), slice_str((*y)->name));
}

static bool matches(struct lister *ls, struct slice name)
{
    for (size_t i = 0; i < ls->n_patterns; i++) {
        if (imap_match(ls->patterns[i], name, &ls->steps_left)) {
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

static void attributes(struct lister *ls, const Pb__MailboxInfo *m)
{
    bool first = true;
    const char *use = folders_use_name(m->special_use);
    if (m->nonexistent && ls->l->extended) {
        list_word(ls->out, &first, "\\NonExistent");
    } else if (m->noselect || m->nonexistent) {
        list_word(ls->out, &first, "\\Noselect");
    }
    list_word(ls->out, &first, m->has_children ? "\\HasChildren" : "\\HasNoChildren");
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
    imap_out_str(o, ") \"/\" ");
    imap_out_mailbox(o, e->info->name);
    if (ls->l->recursive_match && e->child_selected) {
        out_childinfo(ls);
    }
    imap_out_str(o, "\r\n");
    if (ls->l->return_status && !e->info->noselect && !e->info->nonexistent) {
        imap_out_status(o, &ls->l->status, e->info);
    }
}

void imap_list_write_one(struct imap_out *o, const Pb__MailboxInfo *m, const char *oldname)
{
    static const struct imap_list extended = {.extended = true, .return_subscribed = true};
    struct lister ls = {.l = &extended, .out = o};
    imap_out_str(o, "* LIST (");
    attributes(&ls, m);
    imap_out_str(o, ") \"/\" ");
    imap_out_mailbox(o, m->name);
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
    if (copy == NULL || !matches(ls, name)) {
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
        bool hidden = !matches(ls, name);
        lift_parents(ls, name, hidden, previous, arena);
        if (hidden) {
            previous = name;
        }
    }
}

/* Other commands find a folder by either normal form, so a client that is told that it exists must find it here. */
static enum err pattern_add(struct lister *ls, struct slice pattern, struct arena *arena)
{
    ls->patterns[ls->n_patterns++] = pattern;
    for (int form = NORMAL_NFC; form <= NORMAL_NFD && !utf8_is_ascii(pattern); form++) {
        struct slice other;
        TRY(normal_stable(arena, pattern, (enum normal_form)form, &other));
        if (!slice_eq(other, pattern)) {
            ls->patterns[ls->n_patterns++] = other;
        }
    }
    return OK;
}

static bool patterns_init(struct lister *ls, struct arena *arena)
{
    for (size_t i = 0; i < ls->l->n_patterns; i++) {
        char *joined = arena_printf(arena, "%s%s", ls->l->reference, ls->l->patterns[i]);
        if (joined == NULL || pattern_add(ls, slice_str(joined), arena) == ERR_NOMEM) {
            return false;
        }
    }
    return true;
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

static enum err format_within(const struct imap_list *l, Pb__MailboxInfo **mailboxes, size_t n, struct arena *arena,
                              uint64_t *io_steps, struct imap_out *out)
{
    struct lister ls = {.l = l, .out = out, .steps_left = *io_steps};
    ls.entries = arena_calloc(arena, n + 1, sizeof(struct entry));
    if (ls.entries == NULL || !patterns_init(&ls, arena)) {
        return ERR_LIMIT;
    }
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
    for (size_t i = 0; i < ls.n && out->err == OK && ls.steps_left > 0; i++) {
        const struct entry *e = &ls.entries[i];
        bool is_selected = selected(l, e->info);
        if ((is_selected || e->child_hidden) && matches(&ls, slice_str(e->info->name))) {
            out_line(&ls, e, is_selected);
        }
    }
    *io_steps = ls.steps_left;
    if (ls.steps_left > 0) {
        return OK;
    }
    return ERR_LIMIT;
}

enum err imap_list_format(const struct imap_list *l, Pb__MailboxInfo **mailboxes, size_t n, struct arena *arena,
                          struct imap_out *out)
{
    uint64_t steps = STEPS_MAX;
    return format_within(l, mailboxes, n, arena, &steps, out);
}

/* --- the pages of storage --- */

struct pages {
    struct imap_session *session;
    const struct imap_status_items *status;
    Pb__ReadMailboxes req; /* for the next page */
    struct buf after;
    uint8_t beginning; /* `after` of the first page, if it has one */
    bool more;
};

static void pages_fini(struct pages *p)
{
    buf_fini(&p->after);
}

/* The reply's message stays in the arena. */
static enum err page_read(struct pages *p, struct arena *arena, const Pb__ReadMailboxesResult **out)
{
    SCOPED_REPLY(reply);
    TRY(imap_call(p->session, &p->session->account, METHOD_MAILBOXES, &p->req.base, arena, &reply));
    const Pb__ReadMailboxesResult *r = (const Pb__ReadMailboxesResult *)reply.message;
    if (r->next != 0 && r->next <= p->req.from) {
        return ERR_CORRUPT; /* it would never end */
    }
    TRY(imap_quota_measure_deleted(p->session, &p->session->account, p->status, r->mailboxes, r->n_mailboxes));
    buf_reset(&p->after);
    TRY(buf_append(&p->after, r->last.data, r->last.len));
    p->req.after = (ProtobufCBinaryData){.len = p->after.len, .data = (uint8_t *)(uintptr_t)buf_slice(&p->after).p};
    p->req.from = r->next;
    p->more = r->next != 0;
    *out = r;
    return OK;
}

/* Answers page by page, so that no list is too long for the memory of a session. */
static enum err list_by_pages(struct pages *p, const struct imap_list *l)
{
    uint64_t steps = STEPS_MAX;
    while (p->more && p->session->out.err == OK) {
        const Pb__ReadMailboxesResult *r;
        SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
        TRY(page_read(p, &arena, &r));
        TRY(format_within(l, r->mailboxes, r->n_mailboxes, &arena, &steps, &p->session->out));
    }
    return OK;
}

static enum err list_at_once(struct pages *p, const struct imap_list *l)
{
    SCOPED_ARENA(arena, WHOLE_LIST_BYTES_MAX);
    SCOPED_BUF(all, WHOLE_LIST_BYTES_MAX); /* an array of pointers into the arena */
    while (p->more) {
        const Pb__ReadMailboxesResult *r;
        TRY(page_read(p, &arena, &r));
        TRY(buf_append(&all, r->mailboxes, r->n_mailboxes * sizeof(Pb__MailboxInfo *)));
    }
    Pb__MailboxInfo **list = arena_dup(&arena, buf_slice(&all).p, all.len);
    if (list == NULL) {
        return ERR_LIMIT;
    }
    return imap_list_format(l, list, all.len / sizeof(Pb__MailboxInfo *), &arena, &p->session->out);
}

/* Whether the answer for a name can depend on its descendants. For LSUB it cannot when the pattern ends with "*": what
 * is below a name that matches then matches, too. */
static bool needs_whole_list(const struct imap_list *l)
{
    if (l->lsub) {
        return l->patterns[0][strlen(l->patterns[0]) - 1] != '*';
    }
    return l->recursive_match;
}

/* Asks for a list in which a selected name keeps its place while folders come and go. */
static void pages_choose(struct pages *p, const struct imap_list *l)
{
    if (selects_subscribed(l) && backend_has(p->session->cfg->backend, FEATURE_FOLDERS)) {
        p->beginning = needs_whole_list(l) ? FOLDER_LIST_UNSUBSCRIBED_FIRST : FOLDER_LIST_SUBSCRIBED;
        p->req.after = (ProtobufCBinaryData){.len = 1, .data = &p->beginning};
    }
}

enum err imap_list_run(struct imap_session *s, const struct imap_list *l)
{
    /* An empty pattern asks for the separator (RFC 3501, 6.3.8). */
    if (!l->extended && l->patterns[0][0] == '\0') {
        imap_out_str(&s->out, l->lsub ? "* LSUB" : "* LIST");
        imap_out_str(&s->out, " (\\Noselect) \"/\" \"\"\r\n");
        return OK;
    }
    SCOPED(pages_fini)
    struct pages p = {.session = s, .status = &l->status, .req = PB__READ_MAILBOXES__INIT, .more = true};
    buf_init(&p.after, IMAP_ARENA_BYTES_MAX);
    p.req.account = s->account.id.v;
    pages_choose(&p, l);
    if (needs_whole_list(l)) {
        return list_at_once(&p, l);
    }
    return list_by_pages(&p, l);
}
