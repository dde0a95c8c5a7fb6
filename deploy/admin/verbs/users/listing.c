#include "deploy/admin/verbs/users/listing.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/verbs/accounts/batch.h"
#include "proto/base/hex.h"
#include "proto/base/scope.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "proto/message/normal.h"

#define NEAR_PERCENT 90
#define FILTER_CALLS_MAX 10 /* for a page of the API */
#define SORTED_USERS_MAX 10000
#define SORTED_CALLS_MAX 1000 /* a search may find few among very many */
#define SORTED_BYTES_MAX (32 * 1024 * 1024)
#define KEY_NAME_BYTES 64

enum sort { SORT_ADDRESS, SORT_NAME, SORT_SPACE, SORT_LAST_LOGIN }; /* as the parameter's choices */

/* --- what the shards know --- */

/* For an account that has just moved, or lies on an older node. */
static enum err hold_read(struct verb *v, struct verb_listed_user *io)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    const Pb__ReadSendCountsResult *reply = NULL;
    req.account = io->item->account;
    const enum err e = verb_call(v, (struct shard_id){io->item->shard}, (struct account_id){req.account},
                                 rpc_send_counts(&req, &reply));
    if (e == ERR_NOTFOUND || e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    io->held = reply->held[0] != '\0';
    return OK;
}

static enum err listed_user_fill(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *all)
{
    struct verb_listed_user *u = (struct verb_listed_user *)all + i;
    u->usage = verb_usage_of(account);
    u->last_login_s = account->last_login_s;
    u->disabled = account->disabled;
    u->held = account->held;
    if (account->hold_read) {
        return OK;
    }
    return hold_read(v, u);
}

enum err verb_listing_read(struct verb *v, Pb__DirectoryItem *const *items, size_t n, struct verb_listed_user **out)
{
    struct verb_listed_user *users = arena_calloc(&v->arena, n + 1, sizeof(*users));
    struct verb_batch_item *batch = arena_calloc(&v->arena, n + 1, sizeof(*batch));
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = users, .visit = listed_user_fill};
    TRY_ALLOC(users);
    TRY_ALLOC(batch);
    for (size_t i = 0; i < n; i++) {
        users[i].item = items[i];
        batch[i] = (struct verb_batch_item){{items[i]->shard}, {items[i]->account}, i};
    }
    TRY(verb_batch_read(v, &reader, batch, n));
    *out = users;
    return OK;
}

/* --- filters: in the directory's order, so the list may have any length --- */

static bool passes_filters(const struct verb *v, const struct verb_listed_user *u)
{
    return (u->held || !verb_given(v, "held")) &&
           (verb_usage_percent(&u->usage) >= NEAR_PERCENT || !verb_given(v, "near_quota"));
}

struct filtered_page {
    verb_listing_give give;
    size_t rows_left;
    size_t calls;
};

static enum err filtered_give(struct verb *v, struct verb_list_part *part, void *page)
{
    struct filtered_page *p = page;
    struct verb_listed_user *users;
    TRY(verb_listing_read(v, part->items, part->n, &users));
    size_t n = 0;
    for (size_t i = 0; i < part->n && n < p->rows_left; i++) {
        if (passes_filters(v, &users[i])) {
            users[n++] = users[i];
        }
    }
    TRY(p->give(v, users, n));
    p->rows_left -= n;
    if (n > 0 && p->rows_left == 0) {
        part->stop = true;
        return verb_next(v, users[n - 1].item->name);
    }
    if (part->next != NULL && ++p->calls == FILTER_CALLS_MAX && verb_form(v) == FORM_DATA) {
        part->stop = true;
        return verb_next(v, part->next);
    }
    return OK;
}

/* --- sorting: each page reads the whole list --- */

struct whole_list {
    struct arena *arena;
    Pb__DirectoryItem **items;
    size_t n;
    size_t calls;
};

struct sorted_user {
    const char *key; /* it is also the cursor, so a page begins rightly although users have come or gone */
    const struct verb_listed_user *user;
};

static enum err whole_list_add(struct verb *v, struct verb_list_part *part, void *list)
{
    struct whole_list *all = list;
    if (all->n + part->n > SORTED_USERS_MAX || ++all->calls > SORTED_CALLS_MAX) {
        verb_code(v, "too_many_to_sort");
        return verb_fail(v, ERR_LIMIT, "sort",
                         CODED("user.many_to_sort",
                               "at most 10,000 users can be sorted; narrow the list with a domain or a search"));
    }
    for (size_t i = 0; i < part->n; i++) {
        Pb__DirectoryItem *copy = arena_alloc(all->arena, sizeof(*copy));
        TRY_ALLOC(copy);
        pb__directory_item__init(copy);
        copy->account = part->items[i]->account;
        copy->shard = part->items[i]->shard;
        copy->name = arena_strdup(all->arena, part->items[i]->name);
        copy->display_name = arena_strdup(all->arena, part->items[i]->display_name);
        TRY_ALLOC(copy->name);
        TRY_ALLOC(copy->display_name);
        all->items[all->n++] = copy;
    }
    return OK;
}

/* In lower case and without accents, U+0300 to U+033F, so that a name with an umlaut is found under its vowel. */
static enum err name_plain(struct arena *a, struct slice name, struct slice *out)
{
    size_t n = 0;
    TRY(normal_casefold(a, name, &name));
    TRY(normal_stable(a, name, NORMAL_NFD, &name));
    uint8_t *plain = arena_alloc(a, name.n + 1);
    TRY_ALLOC(plain);
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] != 0xcc && (i == 0 || name.p[i - 1] != 0xcc)) {
            plain[n++] = name.p[i];
        }
    }
    *out = slice_make(plain, n);
    return OK;
}

/* Users without a name come last. NULL without memory. */
static const char *name_key(struct arena *a, const Pb__DirectoryItem *item)
{
    char hex[2 * KEY_NAME_BYTES + 1] = "z";
    struct slice plain = slice_str(item->display_name);
    SCOPED_ARENA(scratch, SORTED_BYTES_MAX);
    if (plain.n > 0 && name_plain(&scratch, plain, &plain) == ERR_NOMEM) {
        return NULL;
    }
    hex_encode(slice_sub(plain, 0, KEY_NAME_BYTES), hex);
    return arena_printf(a, "%s/%s", hex, item->name);
}

static const char *sort_key(struct arena *a, enum sort by, const struct verb_listed_user *u)
{
    switch (by) {
    case SORT_NAME:
        return name_key(a, u->item);
    case SORT_SPACE:
        return arena_printf(a, "%016" PRIx64 "/%s", u->usage.used_bytes, u->item->name);
    case SORT_LAST_LOGIN:
        return arena_printf(a, "%016" PRIx64 "/%s", (uint64_t)u->last_login_s, u->item->name);
    case SORT_ADDRESS:
        break;
    }
    return u->item->name;
}

static int sorted_user_compare(const void *x, const void *y)
{
    return strcmp(((const struct sorted_user *)x)->key, ((const struct sorted_user *)y)->key);
}

static enum err sorted_give(struct verb *v, const struct sorted_user *sorted, size_t n, verb_listing_give give)
{
    const bool descending = verb_given(v, "descending");
    const char *after = verb_text_or(v, "after", "");
    struct verb_listed_user *page = arena_calloc(&v->arena, n + 1, sizeof(*page));
    size_t n_page = 0;
    TRY_ALLOC(page);
    for (size_t i = 0; i < n; i++) {
        const struct sorted_user *s = &sorted[descending ? n - 1 - i : i];
        const int order = descending ? strcmp(after, s->key) : strcmp(s->key, after);
        if ((after[0] != '\0' && order <= 0) || !passes_filters(v, s->user)) {
            continue;
        }
        if (n_page == verb_page_limit(v)) {
            TRY(give(v, page, n_page));
            return verb_next(v, after);
        }
        page[n_page++] = *s->user;
        after = s->key;
    }
    return give(v, page, n_page);
}

static enum err sorted_page(struct verb *v, verb_listing_give give)
{
    struct verb_listed_user *users;
    SCOPED_ARENA(arena, SORTED_BYTES_MAX);
    struct whole_list all = {.arena = &arena, .items = arena_calloc(&arena, SORTED_USERS_MAX, sizeof(*all.items))};
    TRY_ALLOC(all.items);
    TRY(verb_list_scan(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, "", whole_list_add, &all));
    TRY(verb_listing_read(v, all.items, all.n, &users));
    struct sorted_user *sorted = arena_calloc(&arena, all.n + 1, sizeof(*sorted));
    TRY_ALLOC(sorted);
    for (size_t i = 0; i < all.n; i++) {
        sorted[i] = (struct sorted_user){sort_key(&arena, (enum sort)verb_number(v, "sort"), &users[i]), &users[i]};
        TRY_ALLOC(sorted[i].key);
    }
    qsort(sorted, all.n, sizeof(*sorted), sorted_user_compare);
    return sorted_give(v, sorted, all.n, give);
}

bool verb_listing_is_asked(const struct verb *v)
{
    return verb_given(v, "near_quota") || verb_given(v, "held") || verb_given(v, "sort");
}

enum err verb_listing_page(struct verb *v, verb_listing_give give)
{
    struct filtered_page page = {.give = give, .rows_left = verb_page_limit(v)};
    if (verb_given(v, "sort")) {
        return sorted_page(v, give);
    }
    return verb_list_scan(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, verb_text_or(v, "after", ""), filtered_give,
                          &page);
}
