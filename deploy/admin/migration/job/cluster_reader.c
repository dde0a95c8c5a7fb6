#include "deploy/admin/migration/job/cluster_reader.h"

#include <stdio.h>

#include "deploy/admin/verbs/accounts/fetch_rows.h"
#include "deploy/admin/verbs/directory/names.h"
#include "frontend/pop3/pop3_drop.h"
#include "frontend/sieve_host/script_store.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/namespace.h"
#include "storage/mailbox/pb.h"

#define PAGE_BYTES_MAX ((size_t)16 << 20)
#define STALL_MS 5000
#define STALLS_MAX 3
#define LIST_COLUMNS (FETCH_COL_FLAGS | FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE | FETCH_COL_ESTIMATE)
#define BODY_COLUMNS (FETCH_COL_SIZE | FETCH_COL_CONTENT)

struct cluster_reader {
    struct mail_reader base;
    struct backend *backend;
    struct account_ref account;
    unsigned stalls; /* Reads of archived mail that have failed slowly since the last quick failure. */
};

static struct cluster_reader *cluster_of(struct mail_reader *r)
{
    return (struct cluster_reader *)(void *)r;
}

/* The reply is allocated in the arena; out_attach, if given, is appended to. */
static enum err cluster_read(struct cluster_reader *r, struct method_call call, struct arena *arena,
                             struct buf *out_attach)
{
    SCOPED_REPLY(reply);
    TRY(backend_account_call(r->backend, &r->account, call, slice_str(""), arena, &reply));
    if (out_attach != NULL) {
        TRY(buf_append_slice(out_attach, reply.attach));
    }
    return OK;
}

static enum err cluster_explain(enum err e, const char *what, struct buf *why)
{
    if (e == OK) {
        return OK;
    }
    return EXPLAIN(why, e, "%s cannot be read from the cluster: %s", what, err_text(e));
}

/* --- the account --- */

/* Gathers pointers to MailboxInfo. */
static enum err cluster_infos_read(struct cluster_reader *r, struct arena *arena, struct buf *out)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = r->account.id.v;
    do {
        const Pb__ReadMailboxesResult *page;
        TRY(cluster_read(r, rpc_mailboxes(&req, &page), arena, NULL));
        TRY(buf_append(out, page->mailboxes, page->n_mailboxes * sizeof(void *)));
        req.from = page->next;
        req.after = page->last;
    } while (req.from != 0);
    return OK;
}

static enum err cluster_folders_read(struct cluster_reader *r, struct arena *arena, struct reader_account *io)
{
    SCOPED_BUF(infos, PAGE_BYTES_MAX);
    TRY(cluster_infos_read(r, arena, &infos));
    const size_t n = infos.len / sizeof(void *);
    io->folders = arena_calloc(arena, n + 1, sizeof(*io->folders));
    io->subscriptions = arena_calloc(arena, n + 1, sizeof(*io->subscriptions));
    if (io->folders == NULL || io->subscriptions == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        Pb__MailboxInfo *m;
        memcpy(&m, buf_slice(&infos).p + i * sizeof(void *), sizeof(void *));
        if (m->subscribed) {
            io->subscriptions[io->n_subscriptions++] = m->name;
        }
        if (!m->nonexistent) {
            io->folders[io->n_folders++] = (struct reader_folder){.name = m->name,
                                                                  .noselect = m->noselect,
                                                                  .special_use = m->special_use,
                                                                  .messages = m->messages,
                                                                  .own = m};
        }
    }
    return OK;
}

static enum err cluster_scripts_read(struct cluster_reader *r, struct arena *arena, struct reader_account *io)
{
    struct script_info *infos;
    TRY(script_store_list(r->backend, &r->account, arena, &infos, &io->n_scripts));
    io->scripts = arena_calloc(arena, io->n_scripts + 1, sizeof(*io->scripts));
    TRY_ALLOC(io->scripts);
    for (size_t i = 0; i < io->n_scripts; i++) {
        io->scripts[i] = (struct reader_script){.name = infos[i].name, .active = infos[i].active};
        TRY(script_store_get(r->backend, &r->account, infos[i].name, arena, &io->scripts[i].text));
    }
    return OK;
}

static enum err cluster_namespace_read(struct cluster_reader *r, struct arena *arena, struct reader_account *io)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *row = NULL;
    req.account = r->account.id.v;
    TRY(cluster_read(r, rpc_account(&req, &row), arena, NULL));
    const struct folder_namespace names = namespace_of(row->folder_namespace);
    io->prefix = namespace_prefix(names);
    io->separator = namespace_separator(names)[0];
    return OK;
}

static enum err cluster_account(struct mail_reader *base, struct arena *arena, struct reader_account *out,
                                struct buf *why)
{
    struct reader_account account = {.has_scripts = true};
    TRY(cluster_explain(cluster_namespace_read(cluster_of(base), arena, &account), "the account", why));
    TRY(cluster_explain(cluster_folders_read(cluster_of(base), arena, &account), "the list of folders", why));
    TRY(cluster_explain(cluster_scripts_read(cluster_of(base), arena, &account), "a script", why));
    *out = account;
    return OK;
}

/* --- pages of messages --- */

typedef enum err (*cluster_row_fn)(void *user, const Pb__ReadFetchResult *page, const struct fetch_row *row);

static enum err cluster_rows_visit(struct cluster_reader *r, uint64_t mailbox, const struct uidset *uids,
                                   uint32_t columns, cluster_row_fn visit, void *user)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_BUF(encoded, PAGE_BYTES_MAX);
    TRY(uidset_encode(uids, &encoded));
    req.account = r->account.id.v;
    req.mailbox = mailbox;
    req.columns = columns;
    req.uids = pb_bytes(buf_slice(&encoded));
    for (req.from_uid = 1; req.from_uid != 0;) {
        SCOPED_ARENA(arena, PAGE_BYTES_MAX);
        SCOPED_BUF(texts, PAGE_BYTES_MAX);
        const Pb__ReadFetchResult *page;
        struct fetch_rows rows;
        TRY(cluster_read(r, rpc_fetch(&req, &page), &arena, &texts));
        TRY(fetch_rows_begin(page, columns, buf_slice(&texts), &rows));
        for (size_t i = 0; i < page->rows; i++) {
            struct fetch_row row;
            TRY(fetch_rows_next(&rows, &row));
            TRY(visit(user, page, &row));
        }
        req.from_uid = page->next_uid;
    }
    return OK;
}

/* --- a folder's list --- */

struct cluster_listing {
    struct reader_list list;
    size_t cap;
    struct arena *arena;
    size_t next_pop3; /* in the page */
};

static enum err listing_keywords_set(struct cluster_listing *l, const Pb__ReadFetchResult *page,
                                     const struct fetch_row *row, struct reader_message *m)
{
    char *keywords[FETCH_ROW_KEYWORDS_MAX];
    SCOPED_BUF(text, PAGE_BYTES_MAX);
    const size_t n = fetch_row_keywords(page, row, keywords);
    if (n == 0) {
        return OK;
    }
    for (size_t i = 0; i < n; i++) {
        TRY(buf_printf(&text, " %s", keywords[i]));
    }
    m->keywords = arena_slice_str(l->arena, slice_sub(buf_slice(&text), 1, text.len));
    return m->keywords != NULL ? OK : ERR_NOMEM;
}

static enum err listing_pop3_set(struct cluster_listing *l, const Pb__ReadFetchResult *page, struct reader_message *m)
{
    if (l->next_pop3 == page->n_pop3 || page->pop3[l->next_pop3]->uid != m->uid) {
        return OK;
    }
    const Pb__Pop3Entry *entry = page->pop3[l->next_pop3++];
    m->place = entry->place;
    if (entry->uidl.len == 0) {
        return OK;
    }
    m->uidl = arena_slice_str(l->arena, pb_slice(entry->uidl));
    return m->uidl != NULL ? OK : ERR_NOMEM;
}

static enum err listing_row_add(void *user, const Pb__ReadFetchResult *page, const struct fetch_row *row)
{
    struct cluster_listing *l = user;
    if (l->list.n == l->cap) { /* an import that runs meanwhile adds messages below UIDNEXT */
        return ERR_STALE;
    }
    if (row->index == 0) {
        l->next_pop3 = 0;
    }
    struct reader_message *m = &l->list.messages[l->list.n++];
    *m = (struct reader_message){.uid = row->uid,
                                 .size = row->size,
                                 .flags = (uint8_t)(row->flags & FLAG_SYSTEM_MASK),
                                 .internal_s = row->internal_s,
                                 .saved_s = row->saved_s};
    if (page->estimates.len == (size_t)page->rows * sizeof(uint32_t)) {
        m->estimate = get_le32(page->estimates.data + row->index * sizeof(uint32_t));
    }
    TRY(listing_keywords_set(l, page, row, m));
    return listing_pop3_set(l, page, m);
}

static enum err cluster_list_read(struct cluster_reader *r, const struct reader_folder *folder, struct arena *arena,
                                  struct reader_list *out)
{
    Pb__ReadSelect req = PB__READ_SELECT__INIT;
    const Pb__ReadSelectResult *selected;
    SCOPED_ARENA(reply, PAGE_BYTES_MAX);
    SCOPED_UIDSET(all);
    req.account = r->account.id.v;
    req.mailbox = ((const Pb__MailboxInfo *)folder->own)->mailbox;
    req.pages = true;
    TRY(cluster_read(r, rpc_select(&req, &selected), &reply, NULL));
    const Pb__MailboxInfo *now = selected->info;
    struct cluster_listing l = {
        .list = {.uidvalidity = now->uidvalidity, .uidnext = now->uidnext, .highestmodseq = now->highestmodseq},
        .cap = now->messages,
        .arena = arena};
    l.list.messages = arena_calloc(arena, l.cap + 1, sizeof(*l.list.messages));
    TRY_ALLOC(l.list.messages);
    if (now->messages > 0) {
        const uint32_t pop3 = strcmp(folder->name, "INBOX") == 0 ? FETCH_COL_POP3 : 0;
        TRY(uidset_add_range(&all, 1, now->uidnext - 1));
        TRY(cluster_rows_visit(r, req.mailbox, &all, LIST_COLUMNS | pop3, listing_row_add, &l));
    }
    *out = l.list;
    return OK;
}

static enum err cluster_list(struct mail_reader *base, const struct reader_folder *folder, struct arena *arena,
                             struct reader_list *out, struct buf *why)
{
    return cluster_explain(cluster_list_read(cluster_of(base), folder, arena, out), "the folder's list of messages",
                           why);
}

static enum err cluster_pop3(struct mail_reader *base, struct reader_list *inbox, struct arena *arena, struct buf *why)
{
    (void)base;
    for (struct reader_message *m = inbox->messages; m < inbox->messages + inbox->n; m++) {
        char own[POP3_OWN_UIDL_BYTES + 1];
        if (m->uidl == NULL) {
            pop3_uidl_own(inbox->uidvalidity, m->uid, own);
            m->uidl = arena_strdup(arena, own);
        }
        if (m->uidl == NULL) {
            return cluster_explain(ERR_NOMEM, "the POP3 UIDLs", why);
        }
    }
    return OK;
}

/* --- bodies --- */

struct cluster_bodies {
    struct cluster_reader *reader;
    uint64_t mailbox;
    const struct reader_message *const *wanted;
    size_t n, next;
    reader_body_fn fn;
    void *user;
    enum err refused; /* by fn */
};

static enum err bodies_give(struct cluster_bodies *b, enum err e, struct slice octets)
{
    const char *why = e == ERR_COLD ? "its archived attachment cannot be read; `pillarbox ctl archive verify` shows why"
                                    : "it is damaged in the cluster";
    const struct reader_body body = {b->wanted[b->next++], e, why, octets};
    b->refused = b->fn(b->user, &body);
    return b->refused;
}

/* The messages that the pages have passed over are gone. */
static enum err bodies_skip_below(struct cluster_bodies *b, uint64_t uid)
{
    while (b->next < b->n && b->wanted[b->next]->uid < uid) {
        TRY(bodies_give(b, ERR_EXPUNGED, slice_str("")));
    }
    return OK;
}

static enum err bodies_large_read(struct cluster_bodies *b, const struct fetch_row *row, struct buf *out)
{
    Pb__ReadBody req = PB__READ_BODY__INIT;
    req.account = b->reader->account.id.v;
    req.mailbox = b->mailbox;
    req.uid = row->uid;
    for (; req.offset < row->size; req.offset += req.length) {
        SCOPED_ARENA(arena, PAGE_BYTES_MAX);
        const Pb__ReadBodyResult *result;
        req.length = u32_min(row->size - req.offset, STAGE_CHUNK_BYTES);
        TRY(cluster_read(b->reader, rpc_body(&req, &result), &arena, out));
        if (out->len != req.offset + req.length) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    return OK;
}

/* A lost pack fails quickly. A stalled bucket would cost a timeout for every archived message, so reading stops. */
static bool archive_is_stalled(struct cluster_reader *r, uint64_t began_ms)
{
    if (clock_mono_ms(clock_system()) - began_ms < STALL_MS) {
        r->stalls = 0;
        return false;
    }
    return ++r->stalls >= STALLS_MAX;
}

static enum err bodies_row_give(void *user, const Pb__ReadFetchResult *page, const struct fetch_row *row)
{
    struct cluster_bodies *b = user;
    SCOPED_BUF(large, STAGE_BODY_BYTES_MAX);
    (void)page;
    TRY(bodies_skip_below(b, row->uid));
    if (b->next == b->n) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (row->content.n == row->size) {
        return bodies_give(b, OK, row->content);
    }
    const uint64_t began_ms = clock_mono_ms(clock_system());
    const enum err e = bodies_large_read(b, row, &large);
    if (e != OK && e != ERR_EXPUNGED && e != ERR_CORRUPT &&
        (e != ERR_COLD || archive_is_stalled(b->reader, began_ms))) {
        return e;
    }
    return bodies_give(b, e, buf_slice(&large));
}

static enum err bodies_read_all(struct cluster_bodies *b)
{
    while (b->next < b->n) {
        SCOPED_UIDSET(uids);
        for (size_t i = b->next; i < size_min(b->n, b->next + OP_UIDS_MAX); i++) {
            TRY(uidset_add(&uids, b->wanted[i]->uid));
        }
        TRY(cluster_rows_visit(b->reader, b->mailbox, &uids, BODY_COLUMNS, bodies_row_give, b));
        TRY(bodies_skip_below(b, (uint64_t)uidset_max(&uids) + 1));
    }
    return OK;
}

static enum err cluster_bodies(struct mail_reader *base, const struct reader_folder *folder,
                               const struct reader_message *const *wanted, size_t n, reader_body_fn fn, void *user,
                               struct buf *why)
{
    const Pb__MailboxInfo *info = folder->own;
    struct cluster_bodies b = {
        .reader = cluster_of(base), .mailbox = info->mailbox, .wanted = wanted, .n = n, .fn = fn, .user = user};
    const enum err e = bodies_read_all(&b);
    TRY(b.refused);
    return cluster_explain(e, "a message", why);
}

static enum err newest_row_give(void *user, const Pb__ReadFetchResult *page, const struct fetch_row *row)
{
    const struct cluster_bodies *b = user;
    (void)page;
    return b->fn(b->user, &(struct reader_body){.octets = row->content});
}

enum err cluster_reader_newest(struct mail_reader *r, const struct reader_folder *folder, uint32_t n, reader_body_fn fn,
                               void *user)
{
    const Pb__MailboxInfo *info = folder->own;
    struct cluster_bodies b = {.fn = fn, .user = user};
    SCOPED_UIDSET(uids);
    if (info->uidnext <= 1) {
        return OK;
    }
    TRY(uidset_add_range(&uids, info->uidnext > n ? info->uidnext - n : 1, info->uidnext - 1));
    return cluster_rows_visit(cluster_of(r), info->mailbox, &uids, BODY_COLUMNS, newest_row_give, &b);
}

/* --- opening --- */

static void cluster_close(struct mail_reader *base)
{
    mem_free(base);
}

enum err cluster_reader_open_account(struct verb *v, const struct account_ref *account, struct mail_reader **out)
{
    static const struct reader_ops ops = {.account = cluster_account,
                                          .list = cluster_list,
                                          .pop3 = cluster_pop3,
                                          .bodies = cluster_bodies,
                                          .close = cluster_close};
    struct cluster_reader *r = mem_alloc(sizeof(*r));
    TRY_ALLOC(r);
    *r = (struct cluster_reader){.base = {&ops}, .backend = v->backend, .account = *account};
    *out = &r->base;
    return OK;
}

enum err cluster_reader_open(struct verb *v, const char *address, struct mail_reader **out)
{
    const Pb__ResolvedTarget *user;
    struct backend *backend;
    TRY(verb_backend(v, &backend));
    TRY(verb_account_find(v, address, &user));
    struct account_ref account = {.id = {user->account}, .shard = {user->shard}};
    snprintf(account.name, sizeof(account.name), "%s", user->name);
    return cluster_reader_open_account(v, &account, out);
}
