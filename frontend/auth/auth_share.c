#include "frontend/auth/auth_share.h"

#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"

#define SECRET_BYTES_MIN 32
#define SECRET_BYTES_MAX 65536
#define PUBLISH_TIMEOUT_MS 1000

static enum err secret_read(const char *path, uint8_t out[CREDENTIALS_KEY_BYTES], struct buf *why)
{
    SCOPED(buf_wipe) struct buf text;
    uint8_t *scratch;
    buf_init(&text, SECRET_BYTES_MAX);
    TRY(buf_reserve(&text, SECRET_BYTES_MAX / 2, &scratch)); /* at once: a buffer that grows leaves copies behind */
    TRY(file_read(path, &text, why));
    struct slice secret = slice_trim(buf_slice(&text)); /* an editor's line end makes no other key */
    if (secret.n < SECRET_BYTES_MIN) {
        (void)!buf_printf(
            why, "%s: the secret must have at least %d characters; generate one with `openssl rand -base64 48`", path,
            SECRET_BYTES_MIN);
        return ERR_INVAL;
    }
    credentials_key(secret, out);
    return OK;
}

enum err auth_key_load(const char *path, uint8_t out[CREDENTIALS_KEY_BYTES], bool *out_shared, struct buf *why)
{
    bool named = path != NULL && path[0] != '\0';
    if (named && access(path, F_OK) == 0) {
        TRY(secret_read(path, out, why));
        *out_shared = true;
        return OK;
    }
    if (named) {
        log_warn("auth.no_key",
                 "the key file for the login cache does not exist, so this frontend does not share its cache of "
                 "verified logins",
                 LOG_STR("file", path));
    }
    rng_fill(rng_system(), out, CREDENTIALS_KEY_BYTES);
    *out_shared = false;
    return OK;
}

static enum verified_match match_of(Pb__ReadLoginResult__Match m)
{
    if (m == PB__READ_LOGIN_RESULT__MATCH__SAME) {
        return VERIFIED_SAME;
    }
    if (m == PB__READ_LOGIN_RESULT__MATCH__OTHER) {
        return VERIFIED_OTHER;
    }
    return VERIFIED_UNKNOWN;
}

Pb__Login auth_share_login(const struct verified *v, uint64_t now_ms)
{
    Pb__Login login = PB__LOGIN__INIT;
    login.account = v->account.v;
    login.digest = (ProtobufCBinaryData){sizeof(v->digest), (uint8_t *)(uintptr_t)v->digest};
    login.key = v->key;
    login.version = v->version;
    login.age_ms = v->version != 0 && now_ms > v->since_ms ? now_ms - v->since_ms : 0;
    return login;
}

enum err auth_share_lookup(struct backend *b, struct account_ref *account, const struct verified *v,
                           struct arena *arena, struct auth_shared *out)
{
    uint64_t now = clock_mono_ms(clock_system());
    Pb__Login login = auth_share_login(v, now);
    Pb__ReadLogin req = PB__READ_LOGIN__INIT;
    const Pb__ReadLoginResult *r = NULL;
    SCOPED_REPLY(reply);
    req.login = &login;
    TRY(backend_account_call(b, account, rpc_login(&req, &r), slice_make(NULL, 0), arena, &reply));
    account->names = namespace_of(r->folder_namespace);
    account->local = !r->remote;
    account->last_login_due = last_login_is_due(r->last_login_s, (int64_t)(backend_wall_ms(b) / 1000));
    *out =
        (struct auth_shared){.version = r->version, .match = match_of(r->match), .since_ms = u64_minus(now, r->age_ms)};
    return OK;
}

bool auth_share_publish(struct backend *b, const struct account_ref *account, const struct verified *v,
                        struct arena *arena)
{
    Pb__Login login = auth_share_login(v, clock_mono_ms(clock_system()));
    Pb__ReadLogin req = PB__READ_LOGIN__INIT;
    SCOPED_REPLY(reply);
    req.login = &login;
    struct backend_request call = {.shard = account->shard,
                                   .account = account->id,
                                   .call = rpc_login(&req, NULL),
                                   .timeout_ms = PUBLISH_TIMEOUT_MS};
    return backend_call(b, &call, arena, &reply) == OK;
}
