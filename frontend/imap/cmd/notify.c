#include "frontend/backend/watch_mute.h"
#include "frontend/imap/notify/imap_notify_report.h"

#define COST_MAX 2000 /* names and groups: each change is matched with all of them */

static bool notify_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_notify_spec *spec = arena_alloc(c->arena, sizeof(*spec));
    if (spec == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = spec;
    if (!imap_parse_notify(c, spec)) {
        return false;
    }
    cmd->condstore = spec->fetch != NULL && spec->fetch->condstore;
    return true;
}

/* RFC 5465, 3.1. The NOOP that it implies is the sync before its tagged reply. */
static enum err notify_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_notify_spec *spec = cmd->args;
    if (!backend_has(s->cfg->backend, FEATURE_NOTIFY)) {
        return ERR_UNSUPPORTED;
    }
    if ((spec->events & IMAP_NOTIFY_UNSUPPORTED) != 0) {
        return imap_no(cmd, IMAP_NOTIFY_BADEVENT, "Unsupported event");
    }
    if (spec->cost > COST_MAX) {
        return imap_no(cmd, "NOTIFICATIONOVERFLOW", "Too many mailboxes are named");
    }
    if (s->view != NULL && s->watch == NULL) {
        return ERR_UNAVAILABLE; /* it would never learn of a change */
    }
    backend_watch_mute(s->watch, false);
    enum err e = imap_notify_set(s, spec);
    if (e == ERR_STALE) {
        return imap_no(cmd, "NOTIFICATIONOVERFLOW", "Too many changes of folders");
    }
    TRY(e);
    if (s->view != NULL && !s->counts_muted) {
        s->dirty = true;
    }
    return OK;
}

IMAP_CMD(notify) = {
    .name = "NOTIFY",
    .capability = "NOTIFY",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = notify_parse,
    .run = notify_run,
};
