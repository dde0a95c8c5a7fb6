#include "storage/node/archive/cold_cache.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define SHARE_BYTES_MIN (3 * (uint64_t)ARCHIVE_RANGE_BYTES_MAX)

struct cold_account {
    struct hmap_node node; /* first; its hash is the account */
    struct list by_age;
    uint64_t bytes;
};

static uint64_t block_hash(const struct archive_name *pack, uint32_t offset)
{
    return get_le64(pack->id.b) + offset / COLD_BLOCK_BYTES;
}

static uint64_t block_cost(const struct cold_block *b)
{
    return sizeof(*b) + b->range.bytes;
}

static struct cold_account *account_find(const struct cold_cache *c, struct account_id a)
{
    return (struct cold_account *)(void *)hmap_first(&c->accounts, a.v);
}

void cold_cache_init(struct cold_cache *c, uint64_t bytes_max)
{
    *c = (struct cold_cache){.bytes_max = u64_max(bytes_max, SHARE_BYTES_MIN + ARCHIVE_RANGE_BYTES_MAX)};
    hmap_init(&c->blocks);
    hmap_init(&c->accounts);
    list_init(&c->by_age);
}

void cold_cache_fini(struct cold_cache *c)
{
    LIST_FOREACH_SAFE (it, &c->by_age) {
        cold_cache_drop(c, LIST_ENTRY(it, struct cold_block, by_age));
    }
    hmap_fini(&c->blocks);
    hmap_fini(&c->accounts);
}

struct cold_block *cold_cache_find(const struct cold_cache *c, const struct archive_name *pack, uint32_t offset)
{
    for (struct hmap_node *n = hmap_first(&c->blocks, block_hash(pack, offset)); n != NULL; n = hmap_next(n)) {
        struct cold_block *b = HMAP_ENTRY(n, struct cold_block, node);
        if (archive_name_eq(&b->range.pack, pack)) {
            return b;
        }
    }
    return NULL;
}

const struct cold_block *cold_cache_latest(const struct cold_cache *c, struct account_id a)
{
    const struct cold_account *account = account_find(c, a);
    if (account == NULL) {
        return NULL;
    }
    return LIST_ENTRY(account->by_age.prev, struct cold_block, by_age_in_account);
}

void cold_cache_use(struct cold_cache *c, struct cold_block *b)
{
    list_remove(&b->by_age);
    list_remove(&b->by_age_in_account);
    list_push_back(&c->by_age, &b->by_age);
    list_push_back(&b->account->by_age, &b->by_age_in_account);
}

void cold_cache_drop(struct cold_cache *c, struct cold_block *b)
{
    if (b == NULL) {
        return;
    }
    hmap_remove(&c->blocks, &b->node);
    list_remove(&b->by_age);
    list_remove(&b->by_age_in_account);
    c->bytes -= block_cost(b);
    b->account->bytes -= block_cost(b);
    if (b->account->bytes == 0) {
        hmap_remove(&c->accounts, &b->account->node);
        mem_free(b->account);
    }
    mem_free(b);
}

/* The block that has to go for a new one, or NULL. */
static struct cold_block *victim_find(const struct cold_cache *c, const struct cold_block *b)
{
    const struct cold_account *account = account_find(c, b->range.pack.account);
    if (account != NULL && account->bytes + block_cost(b) > u64_max(c->bytes_max / 4, SHARE_BYTES_MIN)) {
        return LIST_ENTRY(account->by_age.next, struct cold_block, by_age_in_account);
    }
    if (c->bytes + block_cost(b) > c->bytes_max) {
        return LIST_ENTRY(c->by_age.next, struct cold_block, by_age);
    }
    return NULL;
}

static enum err block_insert(struct cold_cache *c, struct cold_block *b)
{
    TRY(hmap_insert(&c->blocks, &b->node, block_hash(&b->range.pack, b->range.offset)));
    b->account = account_find(c, b->range.pack.account);
    if (b->account != NULL) {
        return OK;
    }
    b->account = mem_zalloc(sizeof(*b->account));
    if (b->account == NULL || hmap_insert(&c->accounts, &b->account->node, b->range.pack.account.v) != OK) {
        hmap_remove(&c->blocks, &b->node);
        mem_free(b->account);
        return ERR_NOMEM;
    }
    list_init(&b->account->by_age);
    return OK;
}

void cold_cache_add(struct cold_cache *c, struct cold_block *b)
{
    struct cold_block *victim = cold_cache_find(c, &b->range.pack, b->range.offset);
    do {
        cold_cache_drop(c, victim);
        victim = victim_find(c, b);
    } while (victim != NULL);
    if (block_insert(c, b) != OK) {
        mem_free(b);
        return;
    }
    c->bytes += block_cost(b);
    b->account->bytes += block_cost(b);
    list_push_back(&c->by_age, &b->by_age);
    list_push_back(&b->account->by_age, &b->by_age_in_account);
}
