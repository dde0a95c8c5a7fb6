/* ReadLogin: logins that frontends have verified. A frontend need not hash a password that another one has verified, so
 * that a thousand clients that reconnect together wait for no hashes. The logins are in memory only: no row, log entry
 * or backup has them.
 *
 * A login is a digest (HMAC-SHA-256) under a key that frontends share and storage nodes do not have;
 * frontend/auth/auth_share.h says what an attacker could learn from it. An answer says only whether a digest equals the
 * published one. A digest is valid only for the version of the credentials with which it was published. */
#include "proto/base/verified.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"

static enum err login_read(const struct read_context *rc, const Pb__Login *l, struct verified *out)
{
    if (l->account == 0 || l->digest.len != sizeof(out->digest)) {
        return ERR_INVAL;
    }
    *out = (struct verified){.account = {l->account},
                             .shard = rc->shard,
                             .version = l->version,
                             .since_ms = ms_minus(rc->now_ms, l->age_ms),
                             .key = l->key};
    memcpy(out->digest, l->digest.data, sizeof(out->digest));
    return OK;
}

/* Keeps a digest, unless it is of an earlier password: of credentials with another version than the account's now. */
static enum err login_keep(const struct read_context *rc, const struct verified *v, uint64_t *out_version)
{
    struct store s = method_store(rc);
    struct account_row row;
    TRY(account_get_live(&s, v->account, &row));
    if (v->version == row.secret_version) {
        verified_put(rc->logins, v);
    }
    *out_version = row.secret_version;
    return OK;
}

/* A client's address is remembered under a key that comes from its digest (frontend/auth/auth.c). */
static bool is_of_password(const struct verified *v)
{
    return v->key != get_le64(v->digest);
}

static enum err login_query(const struct read_context *rc, const struct verified *v, Pb__ReadLoginResult *answer)
{
    struct verified known;
    struct secret secret;
    ProtobufCMessage *message;
    Pb__Remote *remote;
    const struct store store = method_store(rc);
    TRY(login_keep(rc, v, &answer->version));
    TRY(secret_get(&store, v->account, &secret));
    TRY(pb_unpack_stored(&pb__credentials__descriptor, secret.credentials, rc->arena, &message));
    const Pb__Credentials *credentials = (const Pb__Credentials *)(const void *)message;
    answer->folder_namespace = namespace_message(namespace_of(credentials->folder_namespace));
    answer->last_login_s = credentials->last_login_s;
    TRY(remote_get(&store, v->account, rc->wall_ms, rc->arena, &remote));
    answer->remote = !remote_served_here(remote);
    /* An older frontend may have published a password that mail programs must not use. */
    if (v->version != 0 || (credentials->app_passwords_only && is_of_password(v))) {
        return OK;
    }
    enum verified_match match = verified_lookup(rc->logins, v, rc->now_ms, &known);
    if (match != VERIFIED_UNKNOWN && known.version == answer->version) {
        answer->match =
            match == VERIFIED_SAME ? PB__READ_LOGIN_RESULT__MATCH__SAME : PB__READ_LOGIN_RESULT__MATCH__OTHER;
        answer->age_ms = ms_minus(rc->now_ms, known.since_ms);
    }
    return OK;
}

static enum err login_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    const Pb__ReadLogin *req = (const Pb__ReadLogin *)request;
    Pb__ReadLoginResult answer = PB__READ_LOGIN_RESULT__INIT;
    struct verified v;
    (void)attach;
    if (rc->logins == NULL) {
        return ERR_UNSUPPORTED;
    }
    for (size_t i = 0; i < req->n_told; i++) {
        uint64_t version;
        TRY(login_read(rc, req->told[i], &v));
        if (v.version == 0) {
            continue;
        }
        enum err e = login_keep(rc, &v, &version);
        if (e != OK && e != ERR_NOTFOUND && e != ERR_MOVED && e != ERR_UNAVAILABLE) { /* removed, or lives elsewhere */
            return e;
        }
    }
    if (req->login != NULL) {
        TRY(login_read(rc, req->login, &v));
        TRY(login_query(rc, &v, &answer));
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(login) = {
    .method = METHOD_LOGIN,
    .run = login_run,
};
