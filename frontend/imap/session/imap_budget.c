#include "frontend/imap/session/imap_budget.h"

#include "frontend/limits/account_usage.h"
#include "frontend/net/fiber.h"
#include "proto/base/hash.h"
#include "proto/base/metrics.h"
#include "proto/base/outage.h"

#define WAIT_STEP_MS 10

METRIC_GAUGE(metric_used, "pillarbox_imap_budget_used_bytes",
             "Memory currently used for IMAP sorting, threading and decompression.");
METRIC_COUNTER(metric_refused, "pillarbox_imap_budget_refusals_total",
               "Number of times that a session was refused memory because imap.memory_budget was exhausted.");

static struct account_usage granted_bytes = {.lock = PTHREAD_MUTEX_INITIALIZER};

void imap_budget_metrics_register(void)
{
    metric_register(&metric_used);
    metric_register(&metric_refused);
}

size_t imap_budget_cache_bytes(const struct imap_server_config *cfg)
{
    return cfg->budget_bytes / 4;
}

/* What all grants may hold together when one of this size is given. */
static size_t total_bytes_max(const struct imap_server_config *cfg, size_t grant_bytes)
{
    size_t for_small = grant_bytes > IMAP_BUDGET_SMALL_BYTES ? cfg->budget_bytes / 16 : 0;
    return cfg->budget_bytes - imap_budget_cache_bytes(cfg) - for_small;
}

size_t imap_budget_grant_bytes_max(const struct imap_server_config *cfg)
{
    return total_bytes_max(cfg, SIZE_MAX) / 2;
}

static void grant_shrink(struct imap_grant *grant, size_t bytes)
{
    if (bytes == grant->bytes) {
        return;
    }
    account_usage_refund(&granted_bytes, grant->account, grant->bytes - bytes);
    metric_add(&metric_used, -(int64_t)(grant->bytes - bytes));
    grant->bytes = bytes;
}

enum err imap_budget_try(const struct imap_server_config *cfg, struct account_id account, size_t bytes,
                         struct imap_grant *grant)
{
    if (bytes <= grant->bytes) {
        grant_shrink(grant, bytes);
        return OK;
    }
    size_t total_max = total_bytes_max(cfg, bytes);
    if (bytes > total_max / 2) {
        return ERR_LIMIT;
    }
    const struct account_usage_limits limits = {.account_max = total_max / 2, .total_max = total_max};
    TRY(account_usage_charge(&granted_bytes, account, bytes - grant->bytes, limits));
    metric_add(&metric_used, (int64_t)(bytes - grant->bytes));
    *grant = (struct imap_grant){.account = account, .bytes = bytes};
    return OK;
}

enum err imap_budget_take(const struct imap_server_config *cfg, struct account_id account, size_t bytes,
                          struct imap_grant *grant)
{
    enum err e = imap_budget_try(cfg, account, bytes, grant);
    for (uint64_t waited_ms = 0; e == ERR_OVERLOAD && waited_ms < cfg->budget_wait_ms; waited_ms += WAIT_STEP_MS) {
        fiber_sleep(WAIT_STEP_MS);
        e = imap_budget_try(cfg, account, bytes, grant);
    }
    if (e != OK) {
        metric_inc(&metric_refused);
        outage_note_doubtful(OUTAGE_IMAP_MEMORY, hash_table_key(&account.v, sizeof(account.v)));
    }
    return e;
}

void imap_budget_give(struct imap_grant *grant)
{
    grant_shrink(grant, 0);
}
