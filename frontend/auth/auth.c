#include "frontend/auth/auth.h"

#include <string.h>

#include "frontend/auth/auth_attempt.h"
#include "frontend/limits/counters_share.h"
#include "frontend/net/conn.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"

#define THROTTLE_DELAY_MS 1000
#define REFUSAL_STEP_MS 50
#define ARENA_BYTES (64 * 1024)

METRIC_COUNTER_L(metric_ok, "pillarbox_auth_logins_total", "Number of logins, by result.", "result=\"ok\"");
METRIC_COUNTER_L(metric_cached, "pillarbox_auth_logins_total", "Number of logins, by result.", "result=\"ok_cached\"");
METRIC_COUNTER_L(metric_failed, "pillarbox_auth_logins_total", "Number of logins, by result.", "result=\"failed\"");
METRIC_COUNTER_L(metric_throttled, "pillarbox_auth_logins_total", "Number of logins, by result.",
                 "result=\"throttled\"");
METRIC_COUNTER_L(metric_error, "pillarbox_auth_logins_total", "Number of logins, by result.", "result=\"error\"");

/* --- life --- */

static uint32_t or_default(uint32_t v, uint32_t fallback)
{
    if (v == 0) {
        return fallback;
    }
    return v;
}

static enum err limits_open(struct auth *a, struct buf *why)
{
    const struct auth_limits_config cfg = {.per_minute_ip = or_default(a->cfg.failures_per_minute_ip, 60),
                                           .per_minute_user = or_default(a->cfg.failures_per_minute_user, 20),
                                           .trusted = a->cfg.trusted_networks,
                                           .network_factor = a->cfg.network_factor};
    TRY(auth_limits_open(&cfg, &a->limits, why));
    return counters_share_open(a->cfg.backend, auth_limits_counters(a->limits), &a->failures_share);
}

static enum err memory_open(struct auth *a, struct buf *why)
{
    uint8_t id[32];
    bool shared;
    TRY(auth_key_load(a->cfg.key_file, a->key, &shared, why));
    credentials_fingerprint(a->key, (struct account_id){0}, slice_make(NULL, 0), id);
    a->key_id = get_le64(id);
    bool kept = a->cfg.cache_entries > 0 && a->cfg.cache_ms > 0;
    uint32_t entries_each = shared ? 2 : 1; /* of a login: the password, and the client's address (address_make) */
    TRY(verified_open(a->cfg.cache_entries * entries_each, a->cfg.cache_ms, &a->verified));
    TRY(verified_open(u32_min(a->cfg.cache_entries, MASTERS_MAX), a->cfg.cache_ms, &a->verified_masters));
    if (shared && kept) {
        return auth_resend_open(a->cfg.backend, a->verified, &a->resend);
    }
    return OK;
}

static enum err parts_open(struct auth *a, struct buf *why)
{
    TRY(limits_open(a, why));
    TRY(memory_open(a, why));
    TRY(auth_last_login_open(a->cfg.backend, &a->last_login));
    const struct auth_pool_config cfg = {.threads = a->cfg.threads,
                                         .queue_max = or_default(a->cfg.queue_max, UINT32_MAX),
                                         .loop_max = or_default(a->cfg.loop_waiting_max, 2048)};
    return auth_pool_open(&cfg, &a->pool);
}

enum err auth_open(const struct auth_config *cfg, struct auth **out, struct buf *why)
{
    struct auth *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    a->cfg = *cfg;
    enum err e = parts_open(a, why);
    if (e != OK) {
        if (why->len == 0) {
            (void)!buf_printf(why, "logins: %s", err_text(e));
        }
        auth_close(a);
        return e;
    }
    *out = a;
    return OK;
}

void auth_close(struct auth *a)
{
    auth_pool_close(a->pool);
    auth_last_login_close(a->last_login);
    auth_resend_close(a->resend);
    verified_close(a->verified);
    verified_close(a->verified_masters);
    counters_share_close(a->failures_share);
    auth_limits_close(a->limits);
    explicit_bzero(a->key, sizeof(a->key));
    mem_free(a);
}

bool auth_allowed(const struct auth *a, const struct conn *c)
{
    return a->cfg.insecure_auth || conn_is_tls(c);
}

void auth_login_record(struct auth *a, const struct account_ref *account)
{
    if (account->last_login_due) {
        auth_last_login_note(a->last_login, account);
    }
}

/* --- addresses that users have logged in from: leaders remember them over a frontend's restart --- */

/* An address is remembered as a password is: the client's address takes the password's place in the digest. */
static struct verified address_make(const struct auth_attempt *t, uint64_t version)
{
    struct verified v = {.account = t->account.id,
                         .shard = t->account.shard,
                         .version = version,
                         .since_ms = clock_mono_ms(clock_system())};
    uint8_t text[1 + sizeof(t->who.address.b)] = {0}; /* no password begins with a NUL */
    struct slice client = network_address_client(&t->who.address);
    memcpy(text + 1, client.p, client.n);
    credentials_fingerprint(t->auth->key, t->account.id, slice_make(text, 1 + client.n), v.digest);
    v.key = get_le64(v.digest);
    return v;
}

static void address_remember(struct auth_attempt *t)
{
    struct verified v = address_make(t, t->login.version);
    if (t->auth->resend != NULL && !verified_has(t->auth->verified, &v, clock_mono_ms(clock_system())) &&
        auth_share_publish(t->auth->cfg.backend, &t->account, &v, &t->arena)) {
        verified_put(t->auth->verified, &v);
    }
}

/* Whether the attempt may pass after all: a user who is known at this address has a limit of its own. */
static bool address_recalled(struct auth_attempt *t)
{
    struct auth_shared known;
    if (t->auth->resend == NULL || (t->target == NULL && attempt_find(t) != OK)) {
        return false;
    }
    struct verified v = address_make(t, 0);
    if (auth_share_lookup(t->auth->cfg.backend, &t->account, &v, &t->arena, &known) != OK ||
        known.match != VERIFIED_SAME || clock_mono_ms(clock_system()) >= known.since_ms + t->auth->cfg.cache_ms) {
        return false;
    }
    auth_limits_passed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
    return !attempt_throttled(t);
}

/* --- an attempt --- */

static enum err proof_check(struct auth_attempt *t)
{
    bool found;
    if (t->token.n > 0) {
        return auth_token_check(t);
    }
    TRY(auth_app_password_check(t, &found));
    if (found) {
        return OK;
    }
    if (t->target->has_login_url) {
        return auth_external_password_check(t);
    }
    return auth_password_check(t);
}

static enum err limits_check(struct auth_attempt *t)
{
    if (attempt_throttled(t) && !address_recalled(t)) {
        return ERR_THROTTLED;
    }
    return OK;
}

/* ERR_STALE: the name may have another owner by now, and no password was compared. */
static enum err user_check(struct auth_attempt *t)
{
    enum err e = attempt_find(t);
    if (e == ERR_NOTFOUND && t->token.n > 0) {
        return ERR_AUTH;
    }
    if (e == ERR_NOTFOUND) {
        return attempt_hash(t, NULL);
    }
    TRY(e);
    if (!slice_eq(t->who.user, t->address)) { /* all names of a user share one limit */
        t->who.user = t->address;
        TRY(limits_check(t));
    }
    e = proof_check(t);
    if (e == ERR_NOTFOUND) {
        return t->mode == RESOLVE_FRESH ? ERR_AUTH : ERR_STALE;
    }
    TRY(e);
    TRY(attempt_tenant_check(t));
    TRY(attempt_access_check(t));
    address_remember(t);
    if (t->protocol != LOGIN_CONSOLE && backend_has(t->auth->cfg.backend, FEATURE_LAST_LOGIN)) {
        auth_login_record(t->auth, &t->account);
    }
    return OK;
}

static enum err user_login(struct auth_attempt *t)
{
    const struct auth_who typed = t->who;
    TRY(limits_check(t));
    t->address = typed.user;
    enum err e = user_check(t);
    if (e == ERR_STALE) {
        t->mode = RESOLVE_FRESH;
        t->address = typed.user;
        t->who.user = typed.user;
        e = user_check(t);
    }
    if (e == OK && !slice_eq(typed.user, t->who.user)) {
        auth_limits_passed(t->auth->limits, &typed, clock_mono_ms(clock_system()));
    }
    return e;
}

/* Whether the text looks like an address: "@" and a domain with a dot. A password typed as the user's name hardly
 * ever does. */
static bool is_address(struct slice user)
{
    struct slice domain = mail_address_split(user).domain;
    return domain.n > 0 && slice_find(domain, '.') < domain.n;
}

static enum err attempt_run(struct auth_attempt *t, const struct auth_request *r)
{
    const Pb__Setting *master = NULL;
    struct slice user = r->user;
    struct slice authzid = r->authzid;
    if (slice_eq(authzid, r->user)) {
        authzid.n = 0;
    }
    if (r->token.n > 0) {
        TRY(auth_token_take(t, r->token, &user));
    }
    TRY(attempt_name(t, user));
    t->who.user = t->address;
    if (is_address(t->name)) {
        memcpy(t->account.name, t->name.p, t->name.n);
    }
    if (t->token.n == 0) {
        TRY(auth_master_find(t, authzid, &master));
    }
    if (master != NULL) {
        return auth_master_login(t, master);
    }
    return user_login(t);
}

static void attempt_finish(struct auth_attempt *t, enum err e, uint64_t start_ms)
{
    if (e == OK) {
        metric_inc(t->recalled ? &metric_cached : &metric_ok);
        auth_limits_passed(t->auth->limits, &t->who, start_ms);
    } else if (e == ERR_AUTH) {
        metric_inc(&metric_failed);
        attempt_count_failure(t);
        /* The answer comes after a multiple of this time, which hides how much longer an imported hash took than
         * Argon2id. */
        attempt_pause(t, REFUSAL_STEP_MS - (clock_mono_ms(clock_system()) - start_ms) % REFUSAL_STEP_MS);
    } else if (e == ERR_AUTHZ) {
        metric_inc(&metric_failed);
    } else if (e == ERR_THROTTLED) {
        metric_inc(&metric_throttled);
        if (t->conn != NULL) { /* the console has a rate of its own, and would hold a thread */
            conn_pause(t->conn, THROTTLE_DELAY_MS);
        }
    } else {
        metric_inc(&metric_error);
    }
}

static struct network_address client_address(const struct auth *a, const struct conn *c, struct slice origin)
{
    struct network_address peer = {{0}};
    struct network_address behind;
    if (c != NULL) {
        peer = network_address_of(conn_peer_addr(c));
    }
    if ((c == NULL || auth_limits_trust(a->limits, &peer)) && network_address_parse_forwarded(origin, &behind) == OK) {
        return behind;
    }
    return peer;
}

static void attempt_free(struct auth_attempt *t)
{
    if (t->token_text != NULL) {
        explicit_bzero(t->token_text, t->token.n);
    }
    arena_fini(&t->arena);
    explicit_bzero(t, sizeof(*t));
    mem_free(t);
}

static bool has_secret(const struct auth_request *r)
{
    return r->token.n > 0 || (r->user.n > 0 && r->password.n > 0 && r->password.n <= AUTH_PASSWORD_BYTES_MAX);
}

enum err auth_login(struct auth *a, struct conn *c, const struct auth_request *request, struct account_ref *out_account)
{
    uint64_t start_ms = clock_mono_ms(clock_system());
    memset(out_account, 0, sizeof(*out_account));
    if (!has_secret(request) || request->user.n > AUTH_USER_BYTES_MAX ||
        slice_find(request->user, '\0') < request->user.n) {
        return ERR_AUTH;
    }
    struct auth_attempt *t = mem_zalloc(sizeof(*t));
    if (t == NULL) {
        return ERR_OVERLOAD;
    }
    t->auth = a;
    t->conn = c;
    t->protocol = request->protocol;
    t->mode = RESOLVE_KNOWN;
    t->verified = a->verified;
    t->who.address = client_address(a, c, request->origin);
    if (request->token.n == 0) {
        memcpy(t->password_text, request->password.p, request->password.n);
        t->password = slice_make(t->password_text, request->password.n);
    }
    arena_init(&t->arena, ARENA_BYTES);
    enum err e = attempt_run(t, request);
    if (e == ERR_PERM && t->protocol == LOGIN_CONSOLE) {
        e = ERR_AUTH;
    }
    attempt_finish(t, e, start_ms);
    if (e == OK) {
        t->account.version = t->login.version;
        *out_account = t->account;
    } else {
        memcpy(out_account->name, t->account.name, sizeof(out_account->name));
        out_account->restricted = e == ERR_PERM && t->account.restricted;
    }
    attempt_free(t);
    return e;
}
