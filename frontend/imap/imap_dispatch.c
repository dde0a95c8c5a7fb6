#include "frontend/imap/imap_dispatch.h"

#include "frontend/imap/imap_metrics.h"
#include "frontend/imap/imap_updates.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

/* Too many BAD replies in a row end the session. */
static void dispatch_count(struct imap_session *s, enum imap_status status)
{
    if (status != IMAP_STATUS_BAD) {
        s->errors = 0;
        return;
    }
    s->errors++;
    if (s->errors >= s->cfg->limits.errors_max) {
        imap_bye(s, "Too many invalid commands", "errors");
    }
}

void imap_dispatch_refusal(struct imap_session *s, struct slice tag, struct imap_reply reply)
{
    imap_write_reply(s, tag, NULL, &reply);
    dispatch_count(s, reply.status);
}

void imap_dispatch_bad(struct imap_session *s, struct slice tag, const char *reason)
{
    imap_dispatch_refusal(s, tag, (struct imap_reply){.status = IMAP_STATUS_BAD, .text = reason});
}

static void reply_error(struct imap_session *s, struct imap_command *cmd, enum err e)
{
    struct imap_error text = imap_error_of(e, cmd->about);
    if (e == ERR_PERM && s->as_guest) {
        text = (struct imap_error){"NOPERM", "Permission denied"};
    }
    if (e == ERR_LIMIT && cmd->descriptor->limits != NULL) {
        text.text = cmd->descriptor->limits;
    }
    (void)imap_no(cmd, text.code, text.text);
    if (cmd->no_is_final && strcmp(text.code, "UNAVAILABLE") == 0) {
        imap_bye(s, "[UNAVAILABLE] Temporarily unavailable, try again later", "unavailable");
        cmd->reply.silent = true;
    }
    if (e == ERR_CORRUPT || e == ERR_NOMEM || strcmp(text.code, "SERVERBUG") == 0) {
        log_error("imap.command", "an IMAP command failed", LOG_STR("command", cmd->descriptor->name),
                  LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
                  LOG_U64("conn", conn_id(s->conn)), LOG_ERR(e));
    }
}

/* Storage checks each call, but the view and the caches answer some commands without one, and the hint of a revocation
 * may be on its way. A sync would do, but it could add messages to a "*" that the client has not seen. */
static enum err rights_refresh(struct imap_session *s)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__MailboxInfo *info;
    enum err e = imap_selected_info(s, &arena, &info);
    if (e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_PERM) {
        s->dirty = true; /* the sync before the tagged reply ends the session */
        return ERR_NOTFOUND;
    }
    TRY(e);
    imap_announce_rights(s, info->rights);
    return OK;
}

static enum err imap_dispatch_run(struct imap_session *s, struct imap_command *cmd)
{
    s->as_guest = cmd->descriptor->states == IMAP_STATE_SELECTED && s->view->owner != NULL;
    if (s->as_guest && (cmd->descriptor->flags & IMAP_CMD_NO_SYNC) == 0) {
        TRY(rights_refresh(s));
    }
    if ((cmd->descriptor->flags & IMAP_CMD_WRITE) != 0 && s->view != NULL && s->view->read_only) {
        return imap_no(cmd, "READ-ONLY", "Mailbox is open read-only");
    }
    if (cmd->condstore) {
        imap_session_enable(s, IMAP_ENABLED_CONDSTORE);
    }
    return cmd->descriptor->run(s, cmd);
}

void imap_dispatch_parsed(struct imap_session *s, struct imap_command *cmd)
{
    uint64_t start_us = clock_perf_us();
    s->commands++;
    if (cmd->plain_shares) { /* the client knows the responses by the names that it has sent */
        s->out.shared_prefix = NULL;
    }
    enum err e = imap_dispatch_run(s, cmd);
    s->out.shared_prefix = imap_escaped_prefix(s);
    conn_release(s->conn);
    if (e != OK && cmd->reply.status == IMAP_STATUS_OK) {
        reply_error(s, cmd, e);
    }
    imap_updates_after(s, cmd);
    /* RFC 5182, 2.1. Otherwise a command that was sent behind the search would act on an earlier result. */
    if (cmd->saves && cmd->reply.status == IMAP_STATUS_NO && s->view != NULL) {
        imap_view_unsave(s->view);
    }
    if (!cmd->reply.silent) {
        imap_write_reply(s, cmd->tag, cmd->descriptor, &cmd->reply);
        dispatch_count(s, cmd->reply.status);
    }
    imap_metrics_command(cmd->descriptor, clock_perf_us() - start_us);
}

void imap_dispatch(struct imap_session *s, struct slice text)
{
    struct imap_command cmd;
    if (imap_command_parse(text, s->state, s->enabled, imap_escaped_prefix(s), &s->cfg->limits, &s->arena, &cmd) ==
        IMAP_PARSED_OK) {
        imap_dispatch_parsed(s, &cmd);
    } else {
        imap_dispatch_refusal(s, cmd.tag, cmd.reply);
    }
    arena_reset(&s->arena);
}
