#include "frontend/imap/mailboxes/imap_list_ranges.h"

#include "frontend/backend/share_spelling.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/folder_range.h"

#define INBOX_LEVEL "INBOX/"
#define ANY_DEPTH SIZE_MAX
#define RANGES_MAX 512 /* with the longest starts they fit into a request */

/* As FolderRange. */
struct range {
    struct slice start;
    size_t depth;
};

struct ranges {
    const struct imap_list *l;
    const char *escaped_prefix; /* as in share_spelling.h */
    struct arena *arena;
    struct buf list; /* an array of pointers into the arena */
    bool all;        /* the whole list is needed */
    /* Translates the range of a pattern, in the client's names. */
    enum err (*add)(struct ranges *r, struct range client);
    struct slice root; /* the prefix of other users' mailboxes, or the level of one owner */
};

static void ranges_fini(struct ranges *r)
{
    buf_fini(&r->list);
}

static size_t count_separators(struct slice text)
{
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        n += text.p[i] == '/';
    }
    return n;
}

/* Whether one text is the beginning of the other. */
static bool begin_alike(struct slice a, struct slice b)
{
    return slice_eq(slice_sub(a, 0, b.n), slice_sub(b, 0, a.n));
}

/* The part of a range that begins with a text, which begins like its start. */
static struct range range_within(struct range range, struct slice text)
{
    return (struct range){range.start.n < text.n ? text : range.start, range.depth};
}

/* The same without that text, which ends with "/". At least the first level is left. */
static struct range range_below(struct range range, struct slice text)
{
    const size_t levels = count_separators(text);
    return (struct range){slice_sub(range.start, text.n, range.start.n),
                          range.depth == ANY_DEPTH ? ANY_DEPTH : size_max(range.depth, levels + 1) - levels};
}

/* --- from the client's names to the stored ones --- */

static enum err stored_add(struct ranges *r, struct range range)
{
    r->all = r->all || (range.start.n == 0 && range.depth == ANY_DEPTH) || r->list.len == RANGES_MAX * sizeof(void *);
    if (r->all) {
        return OK;
    }
    Pb__FolderRange *m = arena_alloc(r->arena, sizeof(*m));
    char *start = arena_slice_str(r->arena, slice_sub(range.start, 0, FOLDER_RANGE_START_BYTES_MAX));
    if (m == NULL || start == NULL) {
        return ERR_LIMIT;
    }
    pb__folder_range__init(m);
    m->start = start;
    m->depth = range.depth == ANY_DEPTH ? 0 : (uint32_t)range.depth;
    return buf_append(&r->list, &m, sizeof(m));
}

/* Under the prefix of other users' mailboxes a name is the user's own folder if it has one, and a share otherwise. So
 * one subscription there cannot stand for the others. */
static enum err prefixed_stored_add(struct ranges *r, struct range range)
{
    if (imap_list_needs_whole(r->l) && begin_alike(range.start, r->root)) {
        TRY(stored_add(r, (struct range){range_within(range, r->root).start, ANY_DEPTH}));
    }
    return stored_add(r, range);
}

/* Stored names get the prefix, but for those that have it already, and for subscriptions to shares. */
static enum err prefixed_add(struct ranges *r, struct range client)
{
    const struct slice inbox = slice_str(INBOX_LEVEL);
    if (begin_alike(client.start, r->root)) {
        TRY(prefixed_stored_add(r, range_within(client, r->root)));
    }
    if (!begin_alike(client.start, inbox)) {
        return OK;
    }
    if (client.depth > 1 || imap_list_needs_whole(r->l)) {
        TRY(prefixed_stored_add(r, range_below(client, inbox)));
    }
    return stored_add(r, range_within(client, inbox));
}

/* For the levels down to the owner's it matters whether the owner shows any folder. */
static enum err shared_add(struct ranges *r, struct range client)
{
    if (!begin_alike(client.start, r->root)) {
        return OK;
    }
    return stored_add(r, range_below(client, r->root));
}

/* --- from patterns to ranges --- */

/* INBOX matches in any case. */
static enum err cases_add(struct ranges *r, struct range client)
{
    const struct slice inbox = slice_sub(slice_str(INBOX_LEVEL), 0, client.start.n);
    const struct slice head = slice_sub(client.start, 0, inbox.n);
    TRY(r->add(r, client));
    if (!slice_ieq(head, inbox) || slice_eq(head, inbox)) {
        return OK;
    }
    uint8_t *upper = arena_dup(r->arena, client.start.p, client.start.n);
    if (upper == NULL) {
        return ERR_LIMIT;
    }
    memcpy(upper, inbox.p, inbox.n);
    return r->add(r, (struct range){slice_make(upper, client.start.n), client.depth});
}

/* A pattern has the names of shares as they are shown. An escape counts only if it is whole, and known to be one. */
static enum err unescaped_add(struct ranges *r, struct range client)
{
    const size_t first = slice_find(client.start, '^');
    if (r->escaped_prefix == NULL || first == client.start.n) {
        return OK;
    }
    while (client.start.n > 0 && client.start.p[client.start.n - 1] == '^') {
        client.start.n--;
    }
    char *plain = arena_slice_str(r->arena, client.start);
    if (plain == NULL) {
        return ERR_LIMIT;
    }
    share_spelling_unescape(r->escaped_prefix, plain);
    client.start = slice_eq_str(client.start, plain) ? slice_sub(client.start, 0, first) : slice_str(plain);
    return begin_alike(client.start, slice_str(r->escaped_prefix)) ? r->add(r, client) : OK;
}

static enum err imap_list_ranges_pattern_add(struct ranges *r, struct slice pattern)
{
    const size_t star = slice_find(pattern, '*');
    struct range client = {slice_sub(pattern, 0, size_min(star, slice_find(pattern, '%'))), ANY_DEPTH};
    if (star == pattern.n && !(r->l->recursive_match && r->l->select_special_use)) {
        client.depth = count_separators(pattern) + 1;
    }
    if (client.start.n == pattern.n) { /* one name, and not those that begin like it */
        const char *start = arena_printf(r->arena, "%.*s/", (int)pattern.n, (const char *)pattern.p);
        if (start == NULL) {
            return ERR_LIMIT;
        }
        client.start = slice_str(start);
    }
    TRY(unescaped_add(r, client));
    return cases_add(r, client);
}

static enum err request_narrow(struct ranges *r, Pb__ReadMailboxes *io)
{
    struct imap_list_patterns patterns;
    buf_init(&r->list, RANGES_MAX * sizeof(void *));
    TRY(imap_list_patterns_make(r->l, r->arena, &patterns));
    for (size_t i = 0; i < patterns.n && !r->all; i++) {
        TRY(imap_list_ranges_pattern_add(r, patterns.list[i]));
    }
    if (r->all) {
        return OK;
    }
    if (r->list.len == 0) { /* the least that can be asked for */
        TRY(stored_add(r, (struct range){slice_str(INBOX_LEVEL), 1}));
    }
    io->ranges = arena_dup(r->arena, buf_slice(&r->list).p, r->list.len);
    if (io->ranges == NULL) {
        return ERR_LIMIT;
    }
    io->n_ranges = r->list.len / sizeof(void *);
    return OK;
}

/* A name that is only subscribed is selected, or marks a share as subscribed. */
static bool needs_subscriptions(const struct imap_list *l, const char *shared_prefix)
{
    return l->lsub || l->select_subscribed ||
           (l->return_subscribed && imap_list_may_match(l, shared_prefix, IMAP_LIST_SUBTREE));
}

enum err imap_list_ranges_own(const struct imap_list_answer *answer, struct folder_namespace names,
                              const char *shared_prefix, struct arena *arena, Pb__ReadMailboxes *io)
{
    SCOPED(ranges_fini)
    struct ranges r = {.l = answer->list,
                       .escaped_prefix = answer->out->shared_prefix,
                       .arena = arena,
                       .add = names.inbox_prefix ? prefixed_add : stored_add,
                       .root = slice_str(shared_prefix)};
    TRY(request_narrow(&r, io));
    io->folders_only = io->n_ranges > 0 && !needs_subscriptions(r.l, shared_prefix);
    return OK;
}

enum err imap_list_ranges_shared(const struct imap_list_answer *answer, const char *root, struct arena *arena,
                                 Pb__ReadMailboxes *io)
{
    SCOPED(ranges_fini)
    struct ranges r = {.l = answer->list,
                       .escaped_prefix = answer->out->shared_prefix,
                       .arena = arena,
                       .add = shared_add,
                       .root = slice_str(root)};
    return request_narrow(&r, io);
}
