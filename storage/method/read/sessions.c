/* ReadSessions: a frontend sends its sessions, and the answer says which of them are to end: those of removed or
 * disabled accounts, those from before a change of password, and kicked ones. The rest is kept for ReadSessionList. */
#include "proto/mail/login.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"
#include "storage/method/session_table.h"

static bool session_goes_on(const Pb__SessionRow *row, const Pb__Credentials *c)
{
    const struct login_session session = {.version = row->version,
                                          .app_password = row->app_password,
                                          .by_master = row->master[0] != '\0',
                                          .submits = strcmp(row->protocol, login_protocol_name(LOGIN_SUBMISSION)) == 0};
    return login_session_goes_on(session, c);
}

/* The version of an account's credentials, or 0 when the session is to end. */
static enum err version_now(struct read_context *rc, const Pb__SessionRow *session, const struct account_row *row,
                            uint64_t *out)
{
    struct store s = method_store(rc);
    struct secret secret;
    ProtobufCMessage *message;
    *out = row->secret_version;
    if (row->secret_version == session->version) {
        return OK;
    }
    TRY(secret_get(&s, (struct account_id){session->account}, &secret));
    TRY(pb_unpack(&pb__credentials__descriptor, secret.credentials, rc->arena, &message));
    if (!session_goes_on(session, (const Pb__Credentials *)(const void *)message)) {
        *out = 0;
    }
    return OK;
}

static enum err session_check(struct read_context *rc, const Pb__SessionRow *session, uint64_t *out_version,
                              uint32_t *out_shard)
{
    struct store s = method_store(rc);
    struct account_id a = {session->account};
    struct account_row row;
    uint64_t began_ms = ms_minus(rc->now_ms, session->age_ms);
    *out_version = session->version;
    *out_shard = 0;
    if (session_table_kicked(rc->sessions, a, began_ms, rc->now_ms)) {
        *out_version = 0;
        return OK;
    }
    enum err e = account_get_live(&s, a, &row);
    switch ((int)e) {
    case OK:
        return version_now(rc, session, &row, out_version);
    case ERR_NOTFOUND:
        *out_version = 0;
        return OK;
    case ERR_MOVED:
        return account_moved_to(&s, a, out_shard);
    case ERR_UNAVAILABLE: /* the account is just arriving from another shard */
        return OK;
    default:
        return e;
    }
}

/* Keeps the sessions that go on, for ReadSessionList. */
static enum err sessions_keep(struct read_context *rc, const Pb__ReadSessions *req, const uint8_t *versions)
{
    Pb__ReadSessions kept = *req;
    const struct session_update update = {rc->shard, rc->term, req->frontend, req->name, rc->now_ms};
    kept.n_sessions = 0;
    kept.sessions = arena_alloc(rc->arena, (req->n_sessions + 1) * sizeof(*kept.sessions));
    TRY_ALLOC(kept.sessions);
    for (size_t i = 0; i < req->n_sessions; i++) {
        if (get_le64(versions + i * 8) != 0) {
            kept.sessions[kept.n_sessions++] = req->sessions[i];
        }
    }
    return session_table_put(rc->sessions, &update, &kept);
}

static enum err sessions_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    const Pb__ReadSessions *req = (const Pb__ReadSessions *)request;
    struct column versions = {.p = arena_calloc(rc->arena, req->n_sessions + 1, 8)};
    struct column shards = {.p = arena_calloc(rc->arena, req->n_sessions + 1, 4)};
    Pb__ReadSessionsResult answer = PB__READ_SESSIONS_RESULT__INIT;
    bool moved = false;
    (void)attach;
    if (rc->sessions == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->n_sessions > SESSION_PAGE_MAX) {
        return ERR_LIMIT;
    }
    if (versions.p == NULL || shards.p == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_sessions; i++) {
        uint64_t version;
        uint32_t shard;
        TRY(session_check(rc, req->sessions[i], &version, &shard));
        column_le64(&versions, version);
        column_le32(&shards, shard);
        moved = moved || shard != 0;
    }
    TRY(sessions_keep(rc, req, versions.p));
    answer.versions = column_data(&versions);
    if (moved) {
        answer.shards = column_data(&shards);
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(sessions) = {
    .method = METHOD_SESSIONS,
    .run = sessions_run,
};
