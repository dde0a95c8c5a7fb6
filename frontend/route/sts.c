#include "frontend/route/sts.h"

#include "frontend/backend/settings.h"
#include "frontend/route/sts_fetch.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define REFRESH_S_MAX 86400
#define FAILED_FETCH_TTL_MS (5 * 60 * 1000) /* for one id, as RFC 8461, 3.3 suggests */

struct policy_search {
    struct router *router;
    char *domain;
    char *id;                  /* that DNS announces, else the kept one's; NULL: neither */
    const Pb__StsPolicy *kept; /* NULL: the directory has none that holds */
};

/* Well before it expires, so that an attacker would have to block many fetches. */
static uint32_t refresh_after_s(const struct sts_policy *policy)
{
    return u32_min(policy->max_age_s / 2 + 1, REFRESH_S_MAX);
}

static void store_policy(const struct policy_search *s, const struct sts_policy *policy)
{
    Pb__StsPolicy row = PB__STS_POLICY__INIT;
    row.id = s->id;
    row.text = (ProtobufCBinaryData){.len = policy->text.n, .data = (uint8_t *)policy->text.p};
    row.fetched_s = clock_wall_s(clock_system());
    row.expires_s = row.fetched_s + policy->max_age_s;
    Pb__Setting setting = PB__SETTING__INIT;
    setting.kind = PB__SETTING_KIND__SETTING_STS;
    setting.name = s->domain;
    setting.sts = &row;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    op.setting = &setting;
    op.remove = policy->mode != STS_MODE_ENFORCE;
    if (op.remove && s->kept == NULL) {
        return;
    }
    enum err e = settings_set(s->router->cfg.backend, &op);
    if (e != OK && e != ERR_NOTFOUND) {
        log_warn("route.sts_not_kept",
                 "the domain's new MTA-STS policy could not be stored, so only this process knows it",
                 LOG_STR("domain", s->domain), LOG_ERR(e));
    }
}

static enum err parse_copy(struct slice text, struct arena *arena, struct sts_policy *out)
{
    text.p = arena_dup(arena, text.p, text.n);
    TRY_ALLOC(text.p);
    return sts_policy_parse(text, out);
}

static enum err download(const struct policy_search *s, struct arena *arena, struct sts_policy *out, struct buf *why)
{
    SCOPED_BUF(text, STS_POLICY_BYTES_MAX);
    TRY(sts_fetch(s->router, s->domain, &text, why));
    enum err e = parse_copy(buf_slice(&text), arena, out);
    if (e == ERR_INVAL) {
        return EXPLAIN(why, e, "the document is not a valid MTA-STS policy");
    }
    return e;
}

static enum err policy_make(const void *arg, struct lookup_cache_item *item)
{
    const struct policy_search *s = arg;
    struct sts_policy *policy = arena_alloc(&item->arena, sizeof(*policy));
    TRY_ALLOC(policy);
    SCOPED_BUF(why, 1024);
    enum err e = download(s, &item->arena, policy, &why);
    if (e != OK) {
        item->ttl_ms = FAILED_FETCH_TTL_MS;
        log_warn("route.sts_failed", "the domain's MTA-STS policy could not be fetched", LOG_STR("domain", s->domain),
                 LOG_SLICE("why", buf_slice(&why)));
        return e;
    }
    store_policy(s, policy);
    item->value = policy;
    item->ttl_ms = (uint64_t)refresh_after_s(policy) * 1000;
    return OK;
}

static const char *failure_word(enum err e)
{
    if (e == ERR_AUTH) {
        return "sts-webpki-invalid";
    }
    if (e == ERR_INVAL) {
        return "sts-policy-invalid";
    }
    return "sts-policy-fetch-error";
}

/* When the fetch fails, the policy in the result stays. */
static enum err use_fetched(struct route_lookup *l, const struct policy_search *s, struct sts_result *result)
{
    const char *key = arena_printf(&l->scratch, "%s %s", s->domain, s->id);
    TRY_ALLOC(key);
    SCOPED_LOOKUP_CACHE_ITEM(item);
    enum err e = lookup_cache_get(&s->router->policies, slice_str(key), policy_make, s, &item);
    if (e == ERR_NOMEM) {
        return e;
    }
    l->ttl_ms = u64_min(l->ttl_ms, lookup_cache_left_ms(item));
    if (e != OK) {
        result->unknown = true;
        result->failure = failure_word(e);
        return OK;
    }
    const struct sts_policy *fetched = item->value;
    return parse_copy(fetched->text, &l->scratch, &result->policy);
}

static enum err use_kept(struct route_lookup *l, struct policy_search *s, struct sts_result *result)
{
    const Pb__Setting *setting = NULL;
    TRY(settings_get(s->router->cfg.backend, PB__SETTING_KIND__SETTING_STS, s->domain, &l->scratch, &setting));
    if (setting == NULL || setting->sts == NULL) {
        return OK;
    }
    const Pb__StsPolicy *row = setting->sts;
    int64_t now = clock_wall_s(clock_system());
    if (row->expires_s > now && sts_policy_parse(slice_make(row->text.data, row->text.len), &result->policy) == OK) {
        s->kept = row;
        s->id = row->id;
        l->ttl_ms = u64_min(l->ttl_ms, (uint64_t)(row->expires_s - now) * 1000);
    }
    return OK;
}

static enum err read_announcement(struct route_lookup *l, struct policy_search *s, struct sts_result *result)
{
    struct dns_answer txt = {.n_records = 0};
    result->unknown = route_lookup_query(l, STS_TXT_PREFIX, s->domain, DNS_TXT, &txt) != OK;
    struct slice id = sts_announced_id(&txt);
    if (id.n == 0) {
        return OK;
    }
    s->id = arena_slice_str(&l->scratch, id);
    TRY_ALLOC(s->id);
    return OK;
}

static bool needs_fetch(const struct policy_search *s, const struct sts_policy *kept_policy)
{
    if (s->kept == NULL) {
        return s->id != NULL;
    }
    return strcmp(s->id, s->kept->id) != 0 ||
           s->kept->fetched_s <= clock_wall_s(clock_system()) - refresh_after_s(kept_policy);
}

enum err sts_find(struct route_lookup *l, const char *domain, struct sts_result *out)
{
    struct policy_search s = {.router = l->router, .domain = (char *)domain};
    struct sts_result result = {.policy.mode = STS_MODE_NONE};
    TRY(use_kept(l, &s, &result));
    TRY(read_announcement(l, &s, &result));
    if (needs_fetch(&s, &result.policy)) {
        TRY(use_fetched(l, &s, &result));
    }
    *out = result;
    return OK;
}
