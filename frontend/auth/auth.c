#include "frontend/auth/auth.h"

#include <stdio.h>
#include <string.h>

#include "frontend/auth/auth_limits.h"
#include "frontend/auth/auth_pool.h"
#include "frontend/auth/auth_share.h"
#include "frontend/backend/backend_caches.h"
#include "frontend/limits/counters_share.h"
#include "frontend/net/conn.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define USER_BYTES_MAX 255
#define PASSWORD_BYTES_MAX 1024
#define THROTTLE_DELAY_MS 1000
#define REFUSAL_STEP_MS 50
#define ARENA_BYTES (64 * 1024)

METRIC_COUNTER_L(metric_ok, "pillarbox_auth_logins_total", "Logins by result", "result=\"ok\"");
METRIC_COUNTER_L(metric_cached, "pillarbox_auth_logins_total", "Logins by result", "result=\"ok_cached\"");
METRIC_COUNTER_L(metric_failed, "pillarbox_auth_logins_total", "Logins by result", "result=\"failed\"");
METRIC_COUNTER_L(metric_throttled, "pillarbox_auth_logins_total", "Logins by result", "result=\"throttled\"");
METRIC_COUNTER_L(metric_error, "pillarbox_auth_logins_total", "Logins by result", "result=\"error\"");

struct auth {
    struct auth_config cfg;
    struct auth_limits *limits;
    struct counters_share *failures_share;
    struct verified_table *verified;
    struct auth_resend *resend; /* NULL: the key is this process's own, and nobody else knows its digests */
    struct auth_pool *pool;
    uint8_t key[CREDENTIALS_KEY_BYTES];
    uint64_t key_id;
};

/* One attempt. The slices point into its own copies: the connection's buffers move while the fiber waits. */
struct attempt {
    struct auth *auth;
    struct conn *conn;
    struct auth_who who;
    struct slice password;
    struct verified login; /* the password's digest; version: of the credentials it was compared with, 0 before */
    enum resolve_mode mode;
    struct arena arena;
    char user_text[USER_BYTES_MAX + 1];
    uint8_t password_text[PASSWORD_BYTES_MAX];
};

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
    if (shared && kept) {
        return auth_resend_open(a->cfg.backend, a->verified, &a->resend);
    }
    return OK;
}

static enum err parts_open(struct auth *a, struct buf *why)
{
    TRY(limits_open(a, why));
    TRY(memory_open(a, why));
    const struct auth_pool_config cfg = {.threads = a->cfg.threads,
                                         .queue_max = or_default(a->cfg.queue_max, UINT32_MAX),
                                         .loop_max = or_default(a->cfg.loop_waiting_max, 2048)};
    return auth_pool_open(&cfg, &a->pool);
}

enum err auth_open(const struct auth_config *cfg, struct auth **out, struct buf *why)
{
    struct auth *a = mem_zalloc(sizeof(*a));
    if (a == NULL) {
        return ERR_NOMEM;
    }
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
    auth_resend_close(a->resend);
    verified_close(a->verified);
    counters_share_close(a->failures_share);
    auth_limits_close(a->limits);
    explicit_bzero(a->key, sizeof(a->key));
    mem_free(a);
}

bool auth_allowed(const struct auth *a, const struct conn *c)
{
    return a->cfg.insecure_auth || conn_is_tls(c);
}

/* --- an attempt --- */

static bool throttled(const struct attempt *t)
{
    return auth_limits_closed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
}

/* Counts a failure as soon as it is certain, so that attempts that are sent together do not all pass the limits. */
static void count_failure(struct attempt *t)
{
    auth_limits_failed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
}

/* The account that `user` names exactly: a login is not an alias and has no detail. ERR_NOTFOUND. ERR_STALE: the
 * name leads to others, by an answer that may be out of date. */
static enum err account_find(struct attempt *t, struct account_ref *out)
{
    const Pb__ReadResolveResult *r;
    TRY(backend_resolve_with(t->auth->cfg.backend, t->who.user, t->mode, &t->arena, &r));
    if (r->refusals_wait) { /* a device that hears "wrong password" may forget the right one */
        return ERR_UNAVAILABLE;
    }
    if (r->kind != PB__READ_RESOLVE_RESULT__KIND__LOCAL || r->n_targets != 1 || r->targets[0]->account == 0 ||
        !mail_address_same(&t->arena, slice_str(r->targets[0]->name), t->who.user) ||
        strlen(r->targets[0]->name) >= sizeof(out->name)) {
        return r->n_targets > 0 && t->mode != RESOLVE_FRESH ? ERR_STALE : ERR_NOTFOUND;
    }
    out->id.v = r->targets[0]->account;
    out->shard.v = r->targets[0]->shard;
    memcpy(out->name, r->targets[0]->name, strlen(r->targets[0]->name) + 1);
    return OK;
}

/* Runs on a hashing thread when the job's turn comes. Guesses that were sent together passed the limits before the
 * first one failed, so the limits are checked again. If a client opens several connections at once, only the first
 * login needs a hash. */
static bool shortcut_answered(void *user, enum err *out_result)
{
    const struct attempt *t = user;
    if (throttled(t)) {
        *out_result = ERR_THROTTLED;
        return true;
    }
    *out_result = OK;
    return t->login.version != 0 && verified_has(t->auth->verified, &t->login, clock_mono_ms(clock_system()));
}

/* c NULL: there is no such user; the hash is made for the time that it takes. */
static enum err password_hash(struct attempt *t, const Pb__Credentials *c)
{
    static const Pb__Credentials nobody = PB__CREDENTIALS__INIT;
    const struct auth_pool_shortcut shortcut = {shortcut_answered, t};
    return auth_pool_verify(t->auth->pool, c == NULL ? &nobody : c, t->password, &shortcut);
}

/* The password is right, and no hash was needed. If wrong passwords have reached the limit meanwhile, this login is
 * refused as well, so that the refusal does not tell which password was right. */
static enum err login_recalled(struct attempt *t)
{
    if (throttled(t)) {
        return password_hash(t, NULL);
    }
    metric_inc(&metric_cached);
    return OK;
}

static enum err hash_replace(struct attempt *t, struct account_ref *account)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    SCOPED_REPLY(reply);
    TRY(auth_pool_make(t->auth->pool, t->password, &t->arena, &made));
    op.account = account->id.v;
    op.credentials = &made;
    op.if_version = t->login.version;
    TRY(backend_account_call(t->auth->cfg.backend, account, METHOD_CREDENTIALS_SET, &op.base, slice_str(""), &t->arena,
                             &reply));
    t->login.version++; /* the credentials were still the same, and each change adds one */
    return OK;
}

/* An imported hash becomes Argon2id at the first login with the password; failing to do so fails nothing. Of logins at
 * the same time one does it. */
static void hash_upgrade(struct attempt *t, struct account_ref *account)
{
    struct verified known;
    if (verified_get(t->auth->verified, account->id, t->login.key, clock_mono_ms(clock_system()), &known) &&
        known.version > t->login.version) {
        return; /* done already */
    }
    enum err e = hash_replace(t, account);
    if (e == OK) {
        log_info("auth.upgraded", "imported password hash replaced", LOG_STR("user", account->name),
                 LOG_STR("ip", conn_peer_ip(t->conn)));
    } else if (e != ERR_STALE) {
        log_warn("auth.upgrade", "imported password hash stays", LOG_STR("user", account->name),
                 LOG_STR("ip", conn_peer_ip(t->conn)), LOG_ERR(e));
    }
}

static void login_remember(struct attempt *t, struct account_ref *account)
{
    t->login.since_ms = clock_mono_ms(clock_system());
    verified_put(t->auth->verified, &t->login);
    if (t->auth->resend != NULL) {
        (void)auth_share_publish(t->auth->cfg.backend, account, &t->login,
                                 &t->arena); /* the next login tells it again */
    }
}

/* Compares the password with the account's credentials. own: what this frontend remembers of the account; match:
 * whether that is the same password. Then the version of the credentials is enough, and no hash is made.
 * ERR_STALE: the account has another name than the cache says. */
static enum err password_compare(struct attempt *t, struct account_ref *account, enum verified_match match,
                                 const struct verified *own)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    SCOPED_REPLY(reply);
    req.account = account->id.v;
    req.have_version = match == VERIFIED_SAME ? own->version : 0;
    TRY(backend_account_call(t->auth->cfg.backend, account, METHOD_ACCOUNT, &req.base, slice_str(""), &t->arena,
                             &reply));
    const Pb__ReadAccountResult *r = (const Pb__ReadAccountResult *)(const void *)reply.message;
    if (t->mode != RESOLVE_FRESH && !mail_address_same(&t->arena, slice_str(r->name), t->who.user)) {
        return ERR_STALE;
    }
    t->login.version = r->version;
    if (match != VERIFIED_UNKNOWN && own->version == r->version) {
        if (match == VERIFIED_SAME) {
            return login_recalled(t);
        }
        count_failure(t);
    }
    TRY(password_hash(t, r->credentials));
    if (r->disabled) {
        return ERR_PERM; /* not remembered, because enabling the user changes the version */
    }
    metric_inc(&metric_ok);
    if (r->credentials->argon2id.len == 0) {
        hash_upgrade(t, account);
    }
    login_remember(t, account);
    return OK;
}

/* Asks the account's leader whether another frontend has verified this password, or tells it that this one has.
 * *out_known: the password is right, and no hash is needed. */
static enum err login_query(struct attempt *t, struct account_ref *account, enum verified_match match,
                            const struct verified *own, bool *out_known)
{
    struct auth_shared known;
    const struct verified *v = match == VERIFIED_SAME ? own : &t->login;
    enum err e = auth_share_lookup(t->auth->cfg.backend, account, v, &t->arena, &known);
    if (e != OK) {
        return e == ERR_UNSUPPORTED ? OK : e; /* an older program: each frontend knows its own */
    }
    bool told = match == VERIFIED_SAME && own->version == known.version;
    bool fresh = known.match == VERIFIED_SAME && clock_mono_ms(clock_system()) < known.since_ms + t->auth->cfg.cache_ms;
    if (told || fresh) {
        t->login.version = known.version;
        *out_known = true;
    }
    if (fresh) {
        t->login.since_ms = known.since_ms;
        verified_put(t->auth->verified, &t->login);
    }
    if (known.match == VERIFIED_OTHER || (match == VERIFIED_OTHER && own->version == known.version)) {
        count_failure(t);
    }
    return OK;
}

/* Asks from the cheapest to the dearest: this frontend's memory, the leader's, a hash. */
static enum err password_check(struct attempt *t, struct account_ref *account)
{
    struct auth *a = t->auth;
    struct verified own = {.version = 0};
    bool known = false;
    t->login.account = account->id;
    t->login.shard = account->shard;
    t->login.key = a->key_id;
    credentials_fingerprint(a->key, account->id, t->password, t->login.digest);
    enum verified_match match = verified_lookup(a->verified, &t->login, clock_mono_ms(clock_system()), &own);
    if (a->resend != NULL) {
        TRY(login_query(t, account, match, &own, &known));
    }
    if (known) {
        return login_recalled(t);
    }
    return password_compare(t, account, match, &own);
}

/* --- addresses that users have logged in from: leaders remember them over a frontend's restart --- */

/* An address is remembered as a password is: the client's address takes the password's place in the digest. */
static struct verified address_make(const struct attempt *t, const struct account_ref *account, uint64_t version)
{
    struct verified v = {
        .account = account->id, .shard = account->shard, .version = version, .since_ms = clock_mono_ms(clock_system())};
    uint8_t text[1 + sizeof(t->who.address.b)] = {0}; /* no password begins with a NUL */
    struct slice client = network_address_client(&t->who.address);
    memcpy(text + 1, client.p, client.n);
    credentials_fingerprint(t->auth->key, account->id, slice_make(text, 1 + client.n), v.digest);
    v.key = get_le64(v.digest);
    return v;
}

static void address_remember(struct attempt *t, const struct account_ref *account)
{
    struct verified v = address_make(t, account, t->login.version);
    if (t->auth->resend != NULL && !verified_has(t->auth->verified, &v, clock_mono_ms(clock_system())) &&
        auth_share_publish(t->auth->cfg.backend, account, &v, &t->arena)) {
        verified_put(t->auth->verified, &v);
    }
}

/* Whether the attempt may pass after all: a user who is known at this address has a limit of its own. */
static bool address_recalled(struct attempt *t)
{
    struct account_ref account = {0};
    struct auth_shared known;
    if (t->auth->resend == NULL || account_find(t, &account) != OK) {
        return false;
    }
    struct verified v = address_make(t, &account, 0);
    if (auth_share_lookup(t->auth->cfg.backend, &account, &v, &t->arena, &known) != OK ||
        known.match != VERIFIED_SAME || clock_mono_ms(clock_system()) >= known.since_ms + t->auth->cfg.cache_ms) {
        return false;
    }
    auth_limits_passed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
    return !throttled(t);
}

/* ERR_STALE: the name may have another owner by now, and no password was compared. */
static enum err attempt_check(struct attempt *t, struct account_ref *out)
{
    struct account_ref account = {0};
    enum err e = account_find(t, &account);
    if (e == ERR_NOTFOUND) {
        return password_hash(t, NULL);
    }
    if (e != OK) {
        return e;
    }
    memcpy(out->name, account.name, sizeof(out->name));
    e = password_check(t, &account);
    if (e == ERR_NOTFOUND) {
        return t->mode == RESOLVE_FRESH ? ERR_AUTH : ERR_STALE;
    }
    if (e != OK) {
        return e;
    }
    address_remember(t, &account);
    account.version = t->login.version;
    *out = account;
    return OK;
}

static enum err attempt_run(struct attempt *t, struct account_ref *out)
{
    t->mode = RESOLVE_KNOWN;
    if (throttled(t) && !address_recalled(t)) {
        return ERR_THROTTLED;
    }
    enum err e = attempt_check(t, out);
    if (e != ERR_STALE) {
        return e;
    }
    t->mode = RESOLVE_FRESH;
    return attempt_check(t, out);
}

static void attempt_finish(struct attempt *t, enum err e, uint64_t start_ms)
{
    if (e == OK) {
        auth_limits_passed(t->auth->limits, &t->who, start_ms);
    } else if (e == ERR_AUTH) {
        metric_inc(&metric_failed);
        count_failure(t);
        /* The answer comes after a multiple of this time, which hides how much longer an imported hash took than
         * Argon2id. */
        conn_pause(t->conn, REFUSAL_STEP_MS - (clock_mono_ms(clock_system()) - start_ms) % REFUSAL_STEP_MS);
    } else if (e == ERR_THROTTLED) {
        metric_inc(&metric_throttled);
        conn_pause(t->conn, THROTTLE_DELAY_MS);
    } else {
        metric_inc(&metric_error);
    }
}

/* Lower case, and with the default domain if there is none. False: too long. */
static bool user_make(struct attempt *t, struct slice user)
{
    const char *domain = t->auth->cfg.default_domain;
    bool whole = mail_address_has_at(user) || domain == NULL || domain[0] == '\0';
    int n = snprintf(t->user_text, sizeof(t->user_text), "%.*s%s%s", (int)user.n, (const char *)user.p,
                     whole ? "" : "@", whole ? "" : domain);
    if (n < 0 || (size_t)n >= sizeof(t->user_text)) {
        return false;
    }
    for (char *p = t->user_text; *p != '\0'; p++) {
        *p = (char)ascii_lower((uint8_t)*p);
    }
    t->who.user = slice_make(t->user_text, (size_t)n);
    return true;
}

/* Whether the text looks like an address: "@" and a domain with a dot. A password typed as the user's name hardly
 * ever does. */
static bool is_address(struct slice user)
{
    struct slice domain = mail_address_split(user).domain;
    return domain.n > 0 && slice_find(domain, '.') < domain.n;
}

static struct network_address client_address(const struct auth *a, const struct conn *c, struct slice origin)
{
    struct network_address peer = network_address_of(conn_peer_addr(c));
    struct network_address behind;
    if (auth_limits_trust(a->limits, &peer) && network_address_parse(origin, &behind) == OK) {
        return behind;
    }
    return peer;
}

enum err auth_login_from(struct auth *a, struct conn *c, struct slice origin, struct slice user, struct slice password,
                         struct account_ref *out_account)
{
    uint64_t start_ms = clock_mono_ms(clock_system());
    memset(out_account, 0, sizeof(*out_account));
    if (user.n == 0 || user.n > USER_BYTES_MAX || password.n == 0 || password.n > PASSWORD_BYTES_MAX ||
        memchr(user.p, '\0', user.n) != NULL) {
        return ERR_AUTH;
    }
    struct attempt *t = mem_zalloc(sizeof(*t));
    if (t == NULL) {
        return ERR_OVERLOAD;
    }
    t->auth = a;
    t->conn = c;
    t->who.address = client_address(a, c, origin);
    memcpy(t->password_text, password.p, password.n);
    t->password = slice_make(t->password_text, password.n);
    enum err e = ERR_AUTH;
    if (user_make(t, user)) {
        if (is_address(user)) {
            memcpy(out_account->name, t->user_text, sizeof(t->user_text));
        }
        arena_init(&t->arena, ARENA_BYTES);
        e = attempt_run(t, out_account);
        arena_fini(&t->arena);
        attempt_finish(t, e, start_ms);
    }
    explicit_bzero(t, sizeof(*t));
    mem_free(t);
    return e;
}

enum err auth_login(struct auth *a, struct conn *c, struct slice user, struct slice password,
                    struct account_ref *out_account)
{
    return auth_login_from(a, c, slice_make(NULL, 0), user, password, out_account);
}
