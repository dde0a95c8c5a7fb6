/* ReadDirectoryList: domains, accounts or aliases in the order of their keys (domain, then local part), paged: `after`
 * is the last name of the page before. */
#include "proto/base/scope.h"
#include "storage/directory/directory.h"
#include "storage/method/read.h"

#define LIST_MAX 1000

struct lister {
    struct read_context *rc;
    const struct store *store;
    const Pb__ReadDirectoryList *req;
    enum directory_table table;
    Pb__DirectoryItem **items;
    size_t n;
    size_t max;
    size_t bytes;
};

static enum err add_item(struct lister *l, const struct dir_name *name)
{
    Pb__DirectoryItem *item = arena_alloc(l->rc->arena, sizeof(*item));
    if (item == NULL) {
        return ERR_NOMEM;
    }
    pb__directory_item__init(item);
    if (l->table == DIRECTORY_DOMAINS) {
        item->name = arena_slice_str(l->rc->arena, name->domain);
    } else {
        item->name = dir_name_text(l->rc->arena, name);
    }
    if (item->name == NULL) {
        return ERR_NOMEM;
    }
    l->items[l->n++] = item;
    l->bytes += strlen(item->name) + 32;
    return OK;
}

/* The targets of one alias lie in rows of their own, which come one after another. */
static enum err add_alias_target(struct lister *l, Pb__DirectoryItem *item, struct slice target)
{
    if (item->targets == NULL) {
        item->targets = arena_calloc(l->rc->arena, DIR_TARGETS_MAX, sizeof(*item->targets));
    }
    char *text = arena_slice_str(l->rc->arena, target);
    if (item->targets == NULL || text == NULL) {
        return ERR_NOMEM;
    }
    if (item->n_targets == DIR_TARGETS_MAX) {
        return ERR_CORRUPT;
    }
    item->targets[item->n_targets++] = text;
    l->bytes += target.n + 4;
    return OK;
}

static enum err key_split(const struct lister *l, struct slice rest, struct dir_name *out, uint8_t *out_seq)
{
    if (l->table != DIRECTORY_DOMAINS) {
        return dir_key_split(l->table, rest, out, out_seq);
    }
    out->domain = rest;
    out->local = slice_make(NULL, 0);
    *out_seq = 0;
    return OK;
}

/* The domain's other spelling (storage/directory/spelling.c), if it is stored too. */
static enum err add_other_spelling(struct lister *l, struct slice domain, Pb__DirectoryItem *item)
{
    struct dir_spellings ours;
    TRY(dir_domain_find(l->store, l->rc->arena, domain, &ours));
    for (size_t i = 0; i < ours.n; i++) {
        if (!slice_eq(ours.list[i], domain)) {
            item->other_spelling = arena_slice_str(l->rc->arena, ours.list[i]);
            if (item->other_spelling == NULL) {
                return ERR_NOMEM;
            }
            return OK;
        }
    }
    return OK;
}

/* ERR_LIMIT: the page is full. */
static enum err take_row(struct lister *l, struct slice rest, struct slice value)
{
    struct dir_name name;
    struct dir_account account;
    uint8_t seq;
    TRY(key_split(l, rest, &name, &seq));
    if (seq == 0) {
        if (l->n == l->max || l->bytes > REPLY_BYTES_MAX - DIR_TARGETS_MAX * (DIR_ADDRESS_BYTES_MAX + 4)) {
            return ERR_LIMIT;
        }
        TRY(add_item(l, &name));
    }
    if (l->n == 0) {
        return ERR_CORRUPT;
    }
    Pb__DirectoryItem *item = l->items[l->n - 1];
    if (l->table == DIRECTORY_DOMAINS) {
        return add_other_spelling(l, name.domain, item);
    }
    if (l->table == DIRECTORY_ALIASES) {
        return add_alias_target(l, item, value);
    }
    TRY(dir_account_decode(value, &account));
    item->account = account.account.v;
    item->shard = account.shard.v;
    return OK;
}

/* The page begins after this key. */
static enum err start_key(const struct lister *l, struct key *out)
{
    struct dir_name after;
    struct slice after_text = slice_str(l->req->after);
    dir_key(out, l->store, l->table);
    if (l->table == DIRECTORY_DOMAINS) {
        if (after_text.n > DIR_DOMAIN_BYTES_MAX) {
            return ERR_INVAL;
        }
        key_bytes(out, after_text.p, after_text.n);
        if (after_text.n > 0) {
            key_u8(out, 0);
        }
        return OK;
    }
    if (after_text.n == 0 && l->table == DIRECTORY_ALIASES && l->req->alias[0] != '\0') {
        TRY(dir_name_parse_alias(l->rc->arena, slice_str(l->req->alias), &after));
        dir_key_name(out, l->store, l->table, &after);
    }
    if (after_text.n == 0) {
        return OK;
    }
    TRY(dir_name_parse_alias(l->rc->arena, after_text, &after));
    dir_key_name(out, l->store, l->table, &after);
    key_u8(out, l->table == DIRECTORY_ALIASES ? UINT8_MAX : 0);
    return OK;
}

/* The spelling in which the domain is stored. */
static enum err stored_domain(const struct lister *l, struct slice domain, struct slice *out)
{
    struct dir_spellings ours;
    TRY(dir_domain_find(l->store, l->rc->arena, domain, &ours));
    if (ours.n == 0) {
        return dir_domain_parse(l->rc->arena, domain, out);
    }
    *out = ours.list[0];
    return OK;
}

/* The page begins at out_at, and its rows have the prefix: that of the table, or of the domain that was asked for. */
static enum err list_range(const struct lister *l, struct key *out_prefix, struct key *out_at)
{
    struct slice domain;
    dir_key(out_prefix, l->store, l->table);
    TRY(start_key(l, out_at));
    if (l->req->domain[0] == '\0' || l->table == DIRECTORY_DOMAINS) {
        return OK;
    }
    TRY(stored_domain(l, slice_str(l->req->domain), &domain));
    key_bytes(out_prefix, domain.p, domain.n);
    key_u8(out_prefix, 0);
    if (slice_cmp(key_slice(out_at), key_slice(out_prefix)) < 0) {
        *out_at = *out_prefix;
    }
    return OK;
}

/* ERR_LIMIT: the page is full. ERR_NOTFOUND: the last row was taken. */
static enum err list_page(struct lister *l, const struct key *prefix, const struct key *at)
{
    struct slice rest;
    struct slice value;
    /* dir_key_split wants the key from behind the table's byte on; the prefix may hold the domain, too. */
    size_t cut = prefix->n - (STORE_PREFIX_BYTES + 2);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, l->store, prefix));
    TRY(scan_seek(&sc, at, &rest, &value));
    for (;;) {
        TRY(take_row(l, slice_make(rest.p - cut, rest.n + cut), value));
        TRY(scan_next(&sc, &rest, &value));
    }
}

static enum err directory_list_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadDirectoryList *req = (const Pb__ReadDirectoryList *)request;
    struct store s = method_store(rc);
    struct lister l = {.rc = rc, .store = &s, .req = req, .table = DIRECTORY_DOMAINS};
    struct key prefix;
    struct key at;
    Pb__ReadDirectoryListResult answer = PB__READ_DIRECTORY_LIST_RESULT__INIT;
    (void)attach;
    if (req->what == PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS) {
        l.table = DIRECTORY_NAMES;
    } else if (req->what == PB__READ_DIRECTORY_LIST__WHAT__ALIASES) {
        l.table = DIRECTORY_ALIASES;
    } else if (req->what != PB__READ_DIRECTORY_LIST__WHAT__DOMAINS) {
        return ERR_INVAL;
    }
    l.max = req->limit > 0 && req->limit < LIST_MAX ? req->limit : LIST_MAX;
    l.items = arena_calloc(rc->arena, l.max, sizeof(Pb__DirectoryItem *));
    if (l.items == NULL) {
        return ERR_NOMEM;
    }
    TRY(list_range(&l, &prefix, &at));
    enum err e = list_page(&l, &prefix, &at);
    if (e != ERR_LIMIT && e != ERR_NOTFOUND) {
        return e;
    }
    answer.items = l.items;
    answer.n_items = l.n;
    answer.more = e == ERR_LIMIT;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(directory_list) = {
    .method = METHOD_DIRECTORY_LIST,
    .run = directory_list_run,
};
