/* Asks a server for the account's folders in each way in which a client may come upon one, and counts their messages.
 */
#include <stdlib.h>

#include "deploy/admin/migration/count/count.h"
#include "deploy/admin/readers/protocols/imap_client.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define NAMES_MAX 500000 /* with those that several commands give */
#define LEVELS_MAX 32
#define SCRATCH_BYTES_MAX ((size_t)1 << 30)

/* The commands that give names, the most reliable one first. */
enum name_origin { NAMED_BY_LIST_ALL, NAMED_BY_LIST, NAMED_BY_LSUB };

struct server_folder {
    const char *name; /* as the server sends it */
    const char *quoted;
    enum name_origin named_by;
    struct imap_listed listed;
    bool children_known; /* one has been named, or the server was asked */
    bool answered;       /* STATUS */
    struct imap_counts counts;
};

struct batched_command {
    const char *command;
    const char *subject;
    const char *arguments;
};

struct imap_count {
    struct count *count;
    struct imap_client *client;
    struct imap_namespace namespaces[IMAP_NAMESPACES_MAX];
    size_t n_namespaces;
    enum name_origin naming; /* the command under way */
    struct buf folders;      /* of struct server_folder; the first `n` are sorted, and each is there once */
    size_t n;
    struct batched_command batch[IMAP_CLIENT_PIPELINE_MAX];
    size_t n_batch;
    struct arena arena;
    struct buf *why;
};

static void imap_count_fini(struct imap_count *s)
{
    s->client->folder.name = NULL;
    buf_fini(&s->folders);
    arena_fini(&s->arena);
}

static struct server_folder *server_folder_at(const struct imap_count *s, size_t i)
{
    return (struct server_folder *)(void *)s->folders.base + i;
}

static int server_folder_name_compare(const void *name, const void *folder)
{
    return slice_cmp(*(const struct slice *)name, slice_str(((const struct server_folder *)folder)->name));
}

static struct server_folder *server_folder_find(const struct imap_count *s, struct slice name)
{
    if (s->n == 0) {
        return NULL;
    }
    return bsearch(&name, s->folders.base, s->n, sizeof(struct server_folder), server_folder_name_compare);
}

/* --- commands --- */

static enum err server_answer_keep(void *user, const struct imap_response *r);

static enum err batch_try(struct imap_count *s)
{
    for (const struct batched_command *c = s->batch; c < s->batch + s->n_batch; c++) {
        TRY(imap_client_queue(s->client, c->command, c->subject, c->arguments));
    }
    return imap_client_await(s->client, server_answer_keep, s, s->why);
}

/* A command that is refused gives no answer, and is no error, unless the server throttles. */
static enum err batch_send(struct imap_count *s)
{
    const size_t why_bytes = s->why->len;
    struct backoff_retries retries = {0};
    enum err e;
    do {
        TRY(imap_client_connect(s->client, s->why));
        e = batch_try(s);
    } while (imap_client_retries(s->client, e, &retries, s->why, why_bytes));
    if (e == OK && s->client->given_up) {
        return imap_client_refused(s->client, "to count", s->why);
    }
    s->n_batch = 0;
    return e;
}

static enum err batch_add(struct imap_count *s, const char *command, const char *subject, const char *arguments)
{
    s->batch[s->n_batch++] = (struct batched_command){command, subject, arguments};
    if (s->n_batch < IMAP_CLIENT_PIPELINE_MAX) {
        return OK;
    }
    return batch_send(s);
}

/* --- names --- */

static enum err prefixes_keep(void *user, const struct imap_response *r)
{
    struct imap_count *s = user;
    for (size_t i = 0; r->kind == IMAP_RESPONSE_NAMESPACE && i < r->n && s->n_namespaces < IMAP_NAMESPACES_MAX; i++) {
        const char *prefix = arena_slice_str(&s->arena, r->namespaces[i].prefix);
        TRY_ALLOC(prefix);
        s->namespaces[s->n_namespaces] = r->namespaces[i];
        s->namespaces[s->n_namespaces++].prefix = slice_str(prefix);
    }
    return OK;
}

/* Other users' folders and public ones are not the account's. A namespace's own level is the prefix without its end. */
static bool is_own_name(const struct imap_count *s, struct slice name)
{
    size_t longest[2] = {0, 0}; /* of the prefixes that fit, plus 1: the others', and the personal ones */
    for (const struct imap_namespace *n = s->namespaces; n < s->namespaces + s->n_namespaces; n++) {
        const struct slice p = n->prefix;
        const bool is_level = p.n == name.n + 1 && p.p[name.n] == (uint8_t)n->separator;
        size_t *best = &longest[n->kind == IMAP_NAMESPACE_PERSONAL];
        if (slice_eq(slice_sub(name, 0, p.n), slice_sub(p, 0, p.n - is_level)) && p.n >= *best) {
            *best = p.n + 1;
        }
    }
    return longest[1] >= longest[0] || slice_ieq_str(name, "INBOX");
}

/* The import reports a name that no command can carry. */
static enum err server_folder_keep(void *user, const struct imap_response *r)
{
    struct imap_count *s = user;
    struct slice name = r->mailbox;
    if (r->kind != IMAP_RESPONSE_LIST || name.n == 0 || !is_own_name(s, name)) {
        return OK;
    }
    name.n -= r->listed.noselect && name.p[name.n - 1] == (uint8_t)r->listed.separator;
    const struct server_folder f = {.name = arena_slice_str(&s->arena, name),
                                    .quoted = server_link_quoted(name, &s->arena),
                                    .named_by = s->naming,
                                    .listed = r->listed};
    TRY_ALLOC(f.name);
    if (f.quoted == NULL) {
        return OK;
    }
    return buf_append(&s->folders, &f, sizeof(f));
}

static int server_folders_compare(const void *left, const void *right)
{
    const struct server_folder *a = left;
    const struct server_folder *b = right;
    int order = slice_cmp(slice_str(a->name), slice_str(b->name));
    if (order == 0) {
        order = 2 * ((int)a->named_by - (int)b->named_by) + (a->listed.noselect - b->listed.noselect);
    }
    return order;
}

static void server_folders_merge(struct imap_count *s)
{
    const size_t all = s->folders.len / sizeof(struct server_folder);
    if (all > 0) {
        qsort(s->folders.base, all, sizeof(struct server_folder), server_folders_compare);
    }
    s->n = 0;
    for (size_t i = 0; i < all; i++) {
        const struct server_folder f = *server_folder_at(s, i);
        if (s->n == 0 || strcmp(server_folder_at(s, s->n - 1)->name, f.name) != 0) {
            *server_folder_at(s, s->n++) = f;
        }
        server_folder_at(s, s->n - 1)->children_known |= f.children_known;
    }
    buf_truncate(&s->folders, s->n * sizeof(struct server_folder));
    for (size_t i = 0; i < s->n; i++) {
        const struct server_folder *f = server_folder_at(s, i);
        const char *end = strrchr(f->name, f->listed.separator);
        struct server_folder *parent = NULL;
        if (end != NULL && f->named_by != NAMED_BY_LSUB) {
            parent = server_folder_find(s, slice_make(f->name, (size_t)(end - f->name)));
        }
        if (parent != NULL) {
            parent->children_known = true;
        }
    }
}

static enum err pattern_list(struct imap_count *s, const char *pattern)
{
    TRY_ALLOC(pattern);
    const char *quoted = server_link_quoted(slice_str(pattern), &s->arena);
    if (quoted == NULL) {
        return OK;
    }
    return batch_add(s, "LIST", "\"\"", quoted);
}

/* Asks for the children of each parent of which none is known. */
static enum err next_level_list(struct imap_count *s, bool *out_asked)
{
    *out_asked = false;
    for (size_t i = 0; i < s->n; i++) {
        struct server_folder *f = server_folder_at(s, i);
        if ((f->listed.noselect || f->listed.has_children) && !f->children_known && f->listed.separator != '\0') {
            f->children_known = *out_asked = true;
            TRY(pattern_list(s, arena_printf(&s->arena, "%s%c%%", f->name, f->listed.separator)));
        }
    }
    TRY(batch_send(s));
    server_folders_merge(s);
    return OK;
}

/* Dovecot's LIST "" "*" leaves out a namespace with `list = no`. */
static enum err server_folders_list(struct imap_count *s)
{
    if ((s->client->offers & OFFERS_NAMESPACE) != 0) {
        TRY(imap_client_run(s->client, "NAMESPACE", NULL, NULL, prefixes_keep, s, s->why));
    }
    s->naming = NAMED_BY_LIST_ALL;
    TRY(imap_client_run(s->client, "LIST", "\"\" \"*\"", NULL, server_folder_keep, s, s->why));
    s->naming = NAMED_BY_LSUB;
    TRY(imap_client_run(s->client, "LSUB", "\"\" \"*\"", NULL, server_folder_keep, s, s->why));
    s->naming = NAMED_BY_LIST;
    TRY(pattern_list(s, "%"));
    for (const struct imap_namespace *n = s->namespaces; n < s->namespaces + s->n_namespaces; n++) {
        if (n->kind == IMAP_NAMESPACE_PERSONAL && n->prefix.n > 0) {
            TRY(pattern_list(s, arena_printf(&s->arena, "%s*", (const char *)n->prefix.p)));
        }
    }
    TRY(batch_send(s));
    server_folders_merge(s);
    bool asked = true;
    for (unsigned level = 0; level < LEVELS_MAX && asked; level++) {
        TRY(next_level_list(s, &asked));
    }
    return OK;
}

/* --- numbers --- */

static enum err server_answer_keep(void *user, const struct imap_response *r)
{
    struct server_folder *f = r->kind == IMAP_RESPONSE_STATUS ? server_folder_find(user, r->mailbox) : NULL;
    if (f != NULL) {
        f->answered = true;
        f->counts = r->counts;
    }
    return server_folder_keep(user, r);
}

/* Of the folders that the copy has, or of the others. */
static enum err server_counts_ask(struct imap_count *s, bool copied)
{
    for (size_t i = 0; i < s->n; i++) {
        const struct server_folder *f = server_folder_at(s, i);
        const struct count_copied *found = count_copied_find(s->count, f->quoted);
        if (!f->listed.noselect && (found != NULL) == copied && (found == NULL || !found->skipped)) {
            TRY(batch_add(s, "STATUS", f->quoted, "(MESSAGES UIDNEXT UIDVALIDITY)"));
        }
    }
    return batch_send(s);
}

static struct slice last_level_of(const struct server_folder *f)
{
    const char *end = f->listed.separator == '\0' ? NULL : strrchr(f->name, f->listed.separator);
    return slice_str(end == NULL ? f->name : end + 1);
}

/* Servers keep further prefixes for old clients, under which they show the same folders again. */
static bool is_second_name(const struct imap_count *s, const struct server_folder *f)
{
    for (size_t i = 0; i < s->n && f->named_by != NAMED_BY_LIST_ALL && f->answered; i++) {
        const struct server_folder *other = server_folder_at(s, i);
        if (other->counts.uidvalidity == f->counts.uidvalidity && other->counts.uidnext == f->counts.uidnext &&
            other->counts.messages == f->counts.messages && slice_ieq(last_level_of(other), last_level_of(f)) &&
            count_copied_find(s->count, other->quoted) != NULL) {
            return true;
        }
    }
    return false;
}

static enum err empty_messages_subtract(void *user, const struct imap_response *r)
{
    size_t *n = user;
    *n -= r->kind == IMAP_RESPONSE_FETCH && (r->fetched.items & FETCHED_SIZE) != 0 && r->fetched.message.size == 0 &&
          *n > 0;
    return OK;
}

/* STATUS may be out of date, and includes messages without a byte, which no copy has. */
static enum err opened_folder_count(struct imap_count *s, const struct server_folder *f, struct count_place place,
                                    const struct count_copied *copied)
{
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    const enum err e = imap_client_examine(s->client, f->quoted, &reason);
    if (e != OK) {
        return count_report(s->count, place, "may hold mail, and cannot be read: %.*s", (int)reason.len,
                            (const char *)buf_slice(&reason).p);
    }
    size_t n = s->client->folder.counts.messages;
    if (copied != NULL && n > copied->messages) {
        TRY(imap_client_run(s->client, "FETCH", "1:*", "(RFC822.SIZE)", empty_messages_subtract, &n, s->why));
    }
    return count_compare(s->count, place, n, copied, "");
}

static enum err server_folder_count(struct imap_count *s, const struct server_folder *f)
{
    const struct count_place place = {f->quoted, f->name};
    const struct count_copied *copied = count_copied_find(s->count, f->quoted);
    if (f->listed.noselect || count_trusts(s->count, copied)) {
        return OK;
    }
    if (copied != NULL && f->answered && f->counts.messages <= copied->messages) {
        return OK;
    }
    /* A subscription outlasts its folder. */
    if (copied != NULL || (!f->answered && f->named_by != NAMED_BY_LSUB)) {
        return opened_folder_count(s, f, place, copied);
    }
    if (f->counts.messages == 0 || is_second_name(s, f)) {
        return OK;
    }
    return count_compare(
        s->count, place, f->counts.messages, NULL,
        f->named_by == NAMED_BY_LIST_ALL ? "" : "; the folder is missing from the server's list of all folders");
}

enum err count_imap(struct count *c, struct imap_client *client, struct buf *why)
{
    SCOPED(imap_count_fini) struct imap_count s = {.count = c, .client = client, .why = why};
    bool wants_all = c->numbers;
    buf_init(&s.folders, NAMES_MAX * sizeof(struct server_folder));
    arena_init(&s.arena, SCRATCH_BYTES_MAX);
    count_begin(c);
    client->folder.name = NULL;
    TRY(imap_client_connect(client, why));
    TRY(server_folders_list(&s));
    TRY(server_counts_ask(&s, false));
    for (size_t i = 0; i < s.n; i++) {
        wants_all |= server_folder_at(&s, i)->counts.messages > 0;
    }
    if (wants_all) {
        TRY(server_counts_ask(&s, true));
    }
    for (size_t i = 0; i < s.n; i++) {
        TRY(server_folder_count(&s, server_folder_at(&s, i)));
    }
    return OK;
}
