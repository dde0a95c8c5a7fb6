#include "frontend/acme/acme_account.h"

#include <stdio.h>

#include "frontend/acme/acme_key.h"
#include "frontend/acme/acme_store.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/message/domain_name.h"

#define PAUSE_S_MAX ACME_HOUR_S
#define PAUSES_PER_RETRY 5 /* the first pause is a minute when a name's is five */

/* What was noted of another authority does not count. */
static void account_adopt(const struct acme *a, Pb__AcmeAccount *account)
{
    if (account->authority != a->plan.authority) {
        account->authority = a->plan.authority;
        account->paused_until_s = 0;
        account->failures = 0;
    }
}

static enum err key_read_or_make(struct acme *a, struct buf *out_key)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    TRY(acme_store_get(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", &arena, &setting));
    Pb__AcmeAccount *account = setting->acme_account;
    account_adopt(a, account);
    if (account->paused_until_s > acme_wall_s(a)) {
        return ERR_THROTTLED;
    }
    if (account->key.len > 0) {
        return buf_append(out_key, account->key.data, account->key.len);
    }
    TRY(acme_key_generate(out_key));
    account->key = (ProtobufCBinaryData){.len = out_key->len, .data = out_key->base};
    return acme_store_put(a->cfg.backend, setting);
}

enum err acme_account_key(struct acme *a, struct buf *out_key)
{
    TRY(key_read_or_make(a, out_key));
    const uint64_t hash = hash_table_key(buf_slice(out_key).p, out_key->len);
    if (hash != a->account_key) { /* `ctl key replace` */
        a->account_key = hash;
        a->urls.account[0] = '\0';
    }
    return OK;
}

struct note {
    const struct acme_client *client;
    bool pauses_all;
    int64_t pause_s;
};

/* One customer's rate limit must not delay other customers. If the authority does not say whose limit it is, the limit
 * counts as the account's once it has refused two registered domains in a row. */
static bool failure_pauses_all(const struct acme_client *c, const char *name)
{
    char *last = c->acme->limited_domain;
    const enum acme_limit limit = acme_problem_limit(c->json, name);
    if (c->failure_scope != ACME_SCOPE_LIMIT) {
        last[0] = '\0';
        return c->failure_scope == ACME_SCOPE_AUTHORITY;
    }
    if (limit != ACME_LIMIT_UNKNOWN) {
        last[0] = '\0';
        return limit == ACME_LIMIT_OF_ACCOUNT;
    }
    const struct slice domain = domain_name_registered(slice_str(name));
    const bool is_second = last[0] != '\0' && !slice_eq_str(domain, last);
    (void)snprintf(last, sizeof(c->acme->limited_domain), "%.*s", (int)domain.n, (const char *)domain.p);
    return is_second;
}

/* A rate limit may be one name's and last for days. So its Retry-After holds for that name, and all others wait only
 * as long as failures in a row make them. */
static int64_t pause_for(const struct acme_client *c, uint32_t failures)
{
    int64_t pause_s = acme_pause_s(c->acme->plan.retry_s / PAUSES_PER_RETRY + 1, failures, PAUSE_S_MAX);
    if (c->failure_scope == ACME_SCOPE_AUTHORITY && c->retry_after_s > pause_s) {
        return c->retry_after_s;
    }
    return pause_s;
}

/* ERR_EXISTS: there is nothing to change. */
static enum err account_edit(Pb__Setting *setting, struct arena *arena, void *user)
{
    struct note *n = user;
    Pb__AcmeAccount *account = setting->acme_account;
    int64_t now_s = acme_wall_s(n->client->acme);
    (void)arena;
    account_adopt(n->client->acme, account);
    if (!n->pauses_all) {
        bool ends_a_row = account->failures > 0 && account->paused_until_s <= now_s;
        account->failures = 0;
        return ends_a_row ? OK : ERR_EXISTS;
    }
    /* Orders that were under way together count as one failure. */
    account->failures += account->paused_until_s <= now_s;
    n->pause_s = pause_for(n->client, account->failures);
    if (account->paused_until_s >= now_s + n->pause_s) {
        return ERR_EXISTS;
    }
    account->paused_until_s = now_s + n->pause_s;
    return OK;
}

enum err acme_account_note(const struct acme_client *c, const char *name, const char *error)
{
    struct note n = {.client = c, .pauses_all = failure_pauses_all(c, name)};
    if (c->failure_scope != ACME_SCOPE_NAME) {
        c->acme->urls.account[0] = '\0'; /* so one order at a time finds out whether it works again */
    }
    enum err e = acme_store_change(c->acme->cfg.backend, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", account_edit, &n);
    if (e == ERR_EXISTS) {
        return OK;
    }
    TRY(e);
    if (n.pause_s > 0) {
        log_warn("acme.paused", "all ACME certificate orders are paused", LOG_I64("seconds", n.pause_s),
                 LOG_STR("why", error));
    }
    return OK;
}
