#include "frontend/pop3/pop3_session.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

METRIC_COUNTER(metric_deleted, "pillarbox_pop3_deleted_total", "Number of messages deleted by POP3 QUIT.");

/* The client has its messages, so a failure is only logged. */
static void quit_set_seen(struct pop3_session *s)
{
    enum err err = pop3_drop_set_seen(&s->drop, s->cfg->backend, &s->account);
    if (err != OK) {
        log_warn("pop3.mark_seen", "retrieved messages could not be marked as seen", LOG_STR("user", s->account.name),
                 LOG_STR("ip", conn_peer_ip(s->conn)), LOG_ERR(err));
    }
}

/* RFC 1939, 6: the update state. +OK says that every marked message is gone, durably. */
static enum err quit_update(struct pop3_session *s)
{
    uint32_t marked = s->drop.n_deleted;
    if (marked > 0) { /* a client that pipelines may yet be evicted before it has the messages */
        TRY(conn_flush(s->conn));
    }
    TRY(pop3_session_enter(s, POP3_STATE_UPDATE));
    if (s->cfg->mark_seen) {
        quit_set_seen(s);
    }
    enum err err = pop3_drop_commit(&s->drop, s->cfg->backend, &s->account);
    metric_add(&metric_deleted, (int64_t)(marked - s->drop.n_deleted));
    log_info("pop3.quit", "session ended", LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_U64("marked", marked), LOG_U64("deleted", marked - s->drop.n_deleted), LOG_ERR(err));
    if (err != OK) {
        return conn_printf(s->conn, "-ERR %ssome marked messages were not deleted\r\n", pop3_status_of(err).code);
    }
    return pop3_reply_ok(s, "bye");
}

static enum err quit_run(struct pop3_session *s, struct slice args)
{
    (void)args;
    if (s->state == POP3_STATE_TRANSACTION) {
        TRY(quit_update(s));
    } else {
        TRY(pop3_reply_ok(s, "bye"));
    }
    return ERR_CLOSED;
}

POP3_CMD(quit) = {
    .name = "QUIT",
    .states = POP3_STATE_AUTHORIZATION | POP3_STATE_TRANSACTION,
    .args = POP3_ARGS_NONE,
    .run = quit_run,
};
