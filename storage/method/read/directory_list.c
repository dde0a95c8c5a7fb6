/* ReadDirectoryList: domains, accounts or aliases in the order of their keys (domain, then local part), paged: `after`
 * is the last name of the page before. A search reads a bounded number of rows for each page. */
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/scope.h"
#include "storage/directory/alias_origin.h"
#include "storage/directory/referrer_search.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/name.h"
#include "storage/method/read.h"
#include "storage/directory/alias_rows.h"

#define LIST_MAX 1000
#define SEARCH_ROWS_MAX 20000
#define DISPLAY_NAME_ROWS 3 /* reading and folding one counts as so many rows of a search */
#define DISPLAY_NAME_ARENA_BYTES (1024 * 1024)
#define TABLE_KEY_BYTES (STORE_PREFIX_BYTES + 2)

struct lister {
    struct read_context *rc;
    const struct store *store;
    const Pb__ReadDirectoryList *req;
    enum directory_table table;
    Pb__DirectoryItem **items;
    size_t n;
    size_t max;
    size_t bytes;
    size_t passed;       /* rows that the search has left out */
    bool matches;        /* the last name does */
    bool team;           /* it has a SETTING_TEAM */
    struct slice domain; /* of the request, as it is stored */
    char last[DIR_LOCAL_BYTES_MAX + DIR_DOMAIN_BYTES_MAX + 2];
};

static enum err add_item(struct lister *l, const char *display_name)
{
    Pb__DirectoryItem *item = arena_alloc(l->rc->arena, sizeof(*item));
    TRY_ALLOC(item);
    pb__directory_item__init(item);
    item->team = l->team;
    item->name = arena_strdup(l->rc->arena, l->last);
    TRY_ALLOC(item->name);
    if (display_name[0] != '\0') {
        item->display_name = arena_strdup(l->rc->arena, display_name);
        TRY_ALLOC(item->display_name);
    }
    l->items[l->n++] = item;
    l->bytes += strlen(item->name) + strlen(display_name) + 32;
    return OK;
}

/* The search also finds a user by the display name. */
static enum err take_named_user(struct lister *l)
{
    Pb__Setting *setting = NULL;
    struct slice folded;
    SCOPED_ARENA(arena, DISPLAY_NAME_ARENA_BYTES);
    TRY(store_optional(dir_setting_get(l->store, PB__SETTING_KIND__SETTING_DISPLAY_NAME, l->last, &arena, &setting)));
    const char *text = setting != NULL ? setting->display_name->text : "";
    if (!l->matches && text[0] != '\0') {
        const enum err e = name_casefold(&arena, slice_str(text), &folded);
        if (e == ERR_NOMEM) {
            return e;
        }
        l->matches = e == OK && memmem(folded.p, folded.n, l->req->search, strlen(l->req->search)) != NULL;
        l->passed += DISPLAY_NAME_ROWS;
    }
    return l->matches ? add_item(l, text) : OK;
}

static enum err match_team(struct lister *l, const struct dir_name *name)
{
    TRY(dir_setting_exists(l->store, PB__SETTING_KIND__SETTING_TEAM, slice_str(l->last), &l->team));
    if (l->team) {
        return OK;
    }
    return dir_referrer_may_be_granted(l->store, name, l->last, &l->matches);
}

/* ERR_LIMIT: the page is full. */
static enum err take_name(struct lister *l, const struct dir_name *name)
{
    char *end = l->last;
    if (l->n == l->max || l->passed >= SEARCH_ROWS_MAX ||
        l->bytes > REPLY_BYTES_MAX - (DIR_TARGETS_MAX + 2) * (DIR_ADDRESS_BYTES_MAX + 4)) {
        return ERR_LIMIT;
    }
    if (name->local.n > DIR_LOCAL_BYTES_MAX || name->domain.n > DIR_DOMAIN_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (l->table != DIRECTORY_DOMAINS) {
        end = mempcpy(end, name->local.p, name->local.n);
        *end++ = '@';
    }
    end = mempcpy(end, name->domain.p, name->domain.n);
    *end = '\0';
    l->matches = strstr(l->last, l->req->search) != NULL;
    if (l->table == DIRECTORY_NAMES && l->req->display_names && !l->req->teams) {
        return take_named_user(l);
    }
    if (l->matches && l->req->teams && l->table == DIRECTORY_NAMES) {
        TRY(match_team(l, name));
    }
    if (!l->matches) {
        return OK;
    }
    return add_item(l, "");
}

/* Adds the targets from `from` on, as far as they fit into the reply. */
static enum err targets_fill(struct lister *l, const struct dir_targets *all, size_t from, Pb__DirectoryItem *item)
{
    item->targets = arena_calloc(l->rc->arena, all->n, sizeof(*item->targets));
    TRY_ALLOC(item->targets);
    for (size_t i = from; i < all->n && l->bytes + all->list[i].n + 4 <= REPLY_BYTES_MAX; i++) {
        item->targets[item->n_targets++] = (char *)(uintptr_t)all->list[i].p;
        l->bytes += all->list[i].n + 4;
    }
    return OK;
}

/* An alias that does not fit is left to the next page. If it exceeds a whole page, it is returned in parts. ERR_LIMIT:
 * the page is full. */
static enum err add_alias_targets(struct lister *l, const struct dir_name *name, Pb__DirectoryItem *item)
{
    struct dir_targets all;
    TRY(store_required(dir_alias_get(l->store, name, l->rc->arena, &all)));
    TRY(targets_fill(l, &all, l->n == 1 ? l->req->targets_from : 0, item));
    if (item->n_targets == all.n) {
        return OK;
    }
    if (l->n > 1) {
        l->n--;
        snprintf(l->last, sizeof(l->last), "%s", l->items[l->n - 1]->name);
        return ERR_LIMIT;
    }
    item->targets_total = (uint32_t)all.n;
    item->targets_digest = dir_targets_digest(&all);
    l->max = l->n;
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
            TRY_ALLOC(item->other_spelling);
            return OK;
        }
    }
    return OK;
}

/* An alias with a user's name is that user's forward. */
static enum err add_forwarder(const struct lister *l, const struct dir_name *name, Pb__DirectoryItem *item)
{
    struct dir_account user = {.account = {0}};
    TRY(store_optional(dir_account_get(l->store, name, &user)));
    item->account = user.account.v;
    item->shard = user.shard.v;
    if (!l->req->imports) {
        return OK;
    }
    return dir_alias_origin_get(l->store, name, &item->origin);
}

static enum err add_alias(struct lister *l, const struct dir_name *name, Pb__DirectoryItem *item)
{
    TRY(add_forwarder(l, name, item));
    return l->req->no_targets ? OK : add_alias_targets(l, name, item);
}

static enum err add_import_id(struct lister *l, Pb__DirectoryItem *item)
{
    Pb__Setting *setting = NULL;
    if (l->req->imports) {
        TRY(store_optional(
            dir_setting_get(l->store, PB__SETTING_KIND__SETTING_IMPORT_ID, item->name, l->rc->arena, &setting)));
    }
    if (setting != NULL) {
        item->import_id = setting->import_id->text;
        item->import_missing = setting->import_id->missing;
        l->bytes += strlen(item->import_id) + 6;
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
        TRY(take_name(l, &name));
    }
    if (l->last[0] == '\0') {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (!l->matches) {
        l->passed++;
        return OK;
    }
    Pb__DirectoryItem *item = l->items[l->n - 1];
    if (l->table == DIRECTORY_DOMAINS) {
        return add_other_spelling(l, name.domain, item);
    }
    if (l->table == DIRECTORY_ALIASES) {
        return seq == 0 ? add_alias(l, &name, item) : OK;
    }
    TRY(dir_account_decode(value, &account));
    item->account = account.account.v;
    item->shard = account.shard.v;
    return add_import_id(l, item);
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

/* Takes the rows under a prefix, from `start` on. ERR_LIMIT: the page is full. */
static enum err list_rows(struct lister *l, const struct key *prefix, const struct key *start)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (slice_cmp(key_slice(start), key_slice(prefix)) < 0) {
        start = prefix;
    }
    /* dir_key_split wants the key from behind the table's byte on; the prefix may hold more. */
    const size_t cut = prefix->n - TABLE_KEY_BYTES;
    TRY(scan_open(&sc, l->store, prefix));
    enum err e = scan_seek(&sc, start, &rest, &value);
    for (; e == OK; e = scan_next(&sc, &rest, &value)) {
        TRY(take_row(l, slice_make(rest.p - cut, rest.n + cut), value));
    }
    return store_optional(e);
}

/* Those of a domain, or of the whole table if that is empty. */
static enum err list_range(struct lister *l, struct slice domain, const struct key *start)
{
    struct key prefix;
    dir_key(&prefix, l->store, l->table);
    if (domain.n > 0) {
        key_bytes(&prefix, domain.p, domain.n);
        key_u8(&prefix, 0);
    }
    return list_rows(l, &prefix, start);
}

static int domain_compare(const void *domain, const void *listed)
{
    return slice_cmp(*(const struct slice *)domain, slice_str(*(char *const *)listed));
}

static bool domain_is_wanted(const struct lister *l, struct slice domain)
{
    if (l->req->n_domains > 0) {
        return bsearch(&domain, l->req->domains, l->req->n_domains, sizeof(char *), domain_compare) != NULL;
    }
    return l->domain.n == 0 || slice_eq(l->domain, domain);
}

static enum err referrer_take(void *ctx, struct slice alias)
{
    struct lister *l = ctx;
    struct key k;
    if (!domain_is_wanted(l, slice_sub(alias, 0, slice_find(alias, 0)))) {
        return OK;
    }
    dir_key(&k, l->store, DIRECTORY_ALIASES);
    key_bytes(&k, alias.p, alias.n);
    return list_rows(l, &k, &k);
}

/* ERR_UNSUPPORTED: the index cannot tell them. */
static enum err list_referrers(struct lister *l, const struct key *start)
{
    if (l->table != DIRECTORY_ALIASES) {
        return ERR_UNSUPPORTED;
    }
    return dir_referrer_search_run(
        &(struct dir_referrer_search){.store = l->store,
                                      .kind = DIR_REFERRER_ALIAS,
                                      .addresses = l->req->targets,
                                      .n_addresses = l->req->n_targets,
                                      .from = slice_sub(key_slice(start), TABLE_KEY_BYTES, start->n),
                                      .visit = referrer_take,
                                      .ctx = l});
}

static bool domains_are_valid(const Pb__ReadDirectoryList *req)
{
    bool valid = req->n_domains <= LIST_MAX;
    for (size_t i = 0; i < req->n_domains && valid; i++) {
        const size_t bytes = strlen(req->domains[i]);
        valid =
            bytes > 0 && bytes <= DIR_DOMAIN_BYTES_MAX && (i == 0 || strcmp(req->domains[i - 1], req->domains[i]) < 0);
    }
    return valid;
}

/* ERR_LIMIT: the page is full. */
static enum err list_page(struct lister *l)
{
    struct key start;
    TRY(start_key(l, &start));
    if (l->table == DIRECTORY_DOMAINS) {
        return list_range(l, l->domain, &start);
    }
    if (l->req->n_domains == 0 && l->req->domain[0] != '\0') {
        TRY(stored_domain(l, slice_str(l->req->domain), &l->domain));
    }
    enum err e = list_referrers(l, &start);
    if (e != ERR_UNSUPPORTED) {
        return e;
    }
    if (l->req->n_domains == 0) {
        return list_range(l, l->domain, &start);
    }
    for (size_t i = 0; i < l->req->n_domains; i++) {
        TRY(list_range(l, slice_str(l->req->domains[i]), &start));
    }
    return OK;
}

/* An older caller would take a part of the targets for all of them. A caller that looks for a missing alias does not
 * need the large one that follows it. */
static enum err partial_alias_check(struct lister *l)
{
    const Pb__ReadDirectoryList *req = l->req;
    if (req->limit == 1 && req->alias[0] != '\0' && strcmp(req->alias, l->items[0]->name) != 0) {
        l->n = 0;
        return OK;
    }
    return req->partial_targets ? OK : ERR_LIMIT;
}

static enum err directory_list_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadDirectoryList *req = (const Pb__ReadDirectoryList *)request;
    struct store s = method_store(rc);
    struct lister l = {.rc = rc, .store = &s, .req = req, .table = DIRECTORY_DOMAINS};
    Pb__ReadDirectoryListResult answer = PB__READ_DIRECTORY_LIST_RESULT__INIT;
    (void)attach;
    if (req->what == PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS) {
        l.table = DIRECTORY_NAMES;
    } else if (req->what == PB__READ_DIRECTORY_LIST__WHAT__ALIASES) {
        l.table = DIRECTORY_ALIASES;
    } else if (req->what != PB__READ_DIRECTORY_LIST__WHAT__DOMAINS) {
        return ERR_INVAL;
    }
    if (!domains_are_valid(req)) {
        return ERR_INVAL;
    }
    l.max = req->limit > 0 && req->limit < LIST_MAX ? req->limit : LIST_MAX;
    l.items = arena_calloc(rc->arena, l.max, sizeof(Pb__DirectoryItem *));
    TRY_ALLOC(l.items);
    enum err e = list_page(&l);
    if (e != ERR_LIMIT) {
        TRY(e);
    }
    if (l.n > 0 && l.items[0]->targets_total > 0) {
        TRY(partial_alias_check(&l));
    }
    answer.items = l.items;
    answer.n_items = l.n;
    answer.more = e == ERR_LIMIT;
    if (answer.more) {
        answer.last = l.last;
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(directory_list) = {
    .method = METHOD_DIRECTORY_LIST,
    .run = directory_list_run,
};
