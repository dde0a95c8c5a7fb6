#include "storage/node/requests/busy_accounts.h"

#include "proto/base/minmax.h"
#include "proto/rpc/method.h"

#define BUSY_LEVEL_US 300000
#define BUSY_LEVEL_US_MAX 600000
#define BUSY_REQUEST_US_MAX 200000 /* One request raises the level by at most this much. */
#define BUSY_DRAIN_US_PER_MS 100

static struct busy_account *busy_set_of(struct busy_accounts *all, struct account_id account)
{
    return all->entries[(account.v * UINT64_C(0x9e3779b97f4a7c15) >> 32) % BUSY_ACCOUNTS_SETS];
}

static void levels_drain(struct busy_account *a, uint64_t now_ms)
{
    const uint64_t drained = u64_minus(now_ms, a->drained_ms) * BUSY_DRAIN_US_PER_MS;
    a->drained_ms = u64_max(a->drained_ms, now_ms);
    for (size_t work = 0; work < BUSY_WORKS; work++) {
        if (a->waiting[work] == 0) {
            a->level_us[work] = (uint32_t)u64_minus(a->level_us[work], drained);
        }
    }
}

struct busy_account *busy_accounts_find(struct busy_accounts *all, const struct rpc_head *request, uint64_t now_ms)
{
    struct busy_account *set = busy_set_of(all, request->account);
    for (size_t i = 0; i < BUSY_ACCOUNTS_WAYS && request->account.v != 0; i++) {
        if (set[i].account.v == request->account.v && set[i].shard.v == request->shard.v) {
            levels_drain(&set[i], now_ms);
            return &set[i];
        }
    }
    return NULL;
}

/* Replaces the entry with the lowest levels. Returns NULL if all entries of the set have delayed requests. */
static struct busy_account *busy_entry_add(struct busy_accounts *all, const struct rpc_head *request, uint64_t now_ms)
{
    struct busy_account *set = busy_set_of(all, request->account);
    struct busy_account *lowest = NULL;
    uint32_t lowest_us = UINT32_MAX;
    for (size_t i = 0; i < BUSY_ACCOUNTS_WAYS; i++) {
        uint32_t sum_us = 0;
        uint32_t waiting = 0;
        levels_drain(&set[i], now_ms);
        for (size_t work = 0; work < BUSY_WORKS; work++) {
            sum_us += set[i].level_us[work];
            waiting += set[i].waiting[work];
        }
        if (waiting == 0 && sum_us < lowest_us) {
            lowest = &set[i];
            lowest_us = sum_us;
        }
    }
    if (lowest != NULL) {
        *lowest = (struct busy_account){.account = request->account, .shard = request->shard, .drained_ms = now_ms};
    }
    return lowest;
}

const struct busy_account *busy_accounts_count(struct busy_accounts *all, const struct rpc_head *request,
                                               enum busy_work work, uint64_t took_us, uint64_t now_ms)
{
    struct busy_account *a = busy_accounts_find(all, request, now_ms);
    if (a == NULL) {
        a = busy_entry_add(all, request, now_ms);
    }
    if (a == NULL) {
        return NULL;
    }
    if (request->method == METHOD_STAGE_CHUNK && !busy_account_is_busy(a, work)) {
        a->staged_us = (uint32_t)u64_min(a->staged_us + took_us, BUSY_REQUEST_US_MAX);
        return a;
    }
    if (request->method == METHOD_APPEND) {
        took_us += a->staged_us;
        a->staged_us = 0;
    }
    a->level_us[work] = (uint32_t)u64_min(a->level_us[work] + u64_min(took_us, BUSY_REQUEST_US_MAX), BUSY_LEVEL_US_MAX);
    return a;
}

bool busy_account_is_busy(const struct busy_account *a, enum busy_work work)
{
    return a != NULL && (a->level_us[work] > BUSY_LEVEL_US || a->waiting[work] > 0);
}

bool busy_account_is_busy_with_any(const struct busy_account *a)
{
    return busy_account_is_busy(a, BUSY_SEARCH) || busy_account_is_busy(a, BUSY_READ) ||
           busy_account_is_busy(a, BUSY_WRITE);
}
