#include "frontend/imap/imap_updates.h"

#include "frontend/backend/watch_mute.h"
#include "frontend/imap/notify/imap_notify.h"
#include "frontend/imap/notify/imap_notify_report.h"
#include "frontend/imap/selected/imap_fetch.h"
#include "frontend/imap/selected/imap_resync.h"
#include "frontend/imap/selected/imap_sync.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"

#define WAKE_TRIES 10
#define WAKE_PAUSE_MS 500

static bool has_mailbox(const struct imap_session *s)
{
    return s->view != NULL && !s->ended && s->out.err == OK;
}

/* Fetches the attributes of NOTIFY's MessageNew for the messages that have come into the view. */
static enum err fetch_new(struct imap_session *s)
{
    struct imap_view *v = s->view;
    uint32_t last = uidset_max(&v->uids);
    if (s->notify == NULL || !s->notify->fetches || last < v->first_new) {
        return OK;
    }
    struct imap_fetch_run run = {.s = s, .out = &s->out, .view = v};
    struct imap_notify_spec spec;
    uint32_t missing;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(span);
    SCOPED_UIDSET(fresh);
    TRY(imap_notify_recall(s, &arena, &spec));
    TRY(uidset_add_range(&span, v->first_new, last));
    TRY(uidset_intersect(&fresh, &span, &v->uids));
    TRY(uidset_subtract(&fresh, &v->gone));
    v->ahead = true; /* FETCH reads the latest */
    TRY(imap_fetch_messages(&run, spec.fetch, &fresh, &missing));
    if (run.failed == ERR_UNAVAILABLE || run.failed == ERR_TIMEOUT) {
        return run.failed;
    }
    v->first_new = last + 1;
    return OK;
}

/* The FETCH responses that a sync leaves to be read. */
static enum err fetch_rest(struct imap_session *s)
{
    if (!has_mailbox(s)) {
        return OK;
    }
    TRY(imap_resync_flags(s));
    return fetch_new(s);
}

void imap_updates_after(struct imap_session *s, struct imap_command *cmd)
{
    unsigned flags = cmd->descriptor->flags;
    if (s->ended) {
        return;
    }
    if ((flags & IMAP_CMD_NO_SYNC) == 0) {
        imap_sync_after(s, cmd);
        if (fetch_rest(s) != OK && s->watch != NULL) {
            backend_watch_again(s->watch);
        }
    }
    /* Other commands leave this to the hint's event, so that a LIST or STATUS gets no responses but its own. */
    if ((flags & IMAP_CMD_SYNC) != 0 && cmd->reply.status == IMAP_STATUS_OK) {
        imap_notify_report(s, IMAP_NOTIFY_ASK);
    }
    if (cmd->searches && s->view != NULL && s->view->gone.n > 0 && cmd->reply.status == IMAP_STATUS_OK &&
        cmd->reply.code == NULL) {
        cmd->reply.code = "EXPUNGEISSUED"; /* RFC 5530, 3 */
    }
    imap_resync_tell_modseq(s, cmd);
}

enum err imap_updates_idle(struct imap_session *s)
{
    backend_watch_mute(s->watch, false);
    imap_notify_report(s, IMAP_NOTIFY_ASK);
    if (s->view == NULL || s->counts_muted) {
        return OK;
    }
    TRY(imap_sync(s, true));
    TRY(fetch_rest(s));
    imap_resync_tell_modseq(s, NULL);
    return OK;
}

static enum err update_selected(struct imap_session *s)
{
    bool expunge = s->idling || imap_notify_expunges_at_once(s);
    if (s->dirty || !imap_sync_follow(s)) {
        TRY(imap_sync(s, expunge));
    } else if (expunge) {
        TRY(imap_announce_expunges(s)); /* those that a FETCH or STORE has held back */
    }
    return fetch_rest(s);
}

/* If storage is temporarily unavailable, the session is woken when it answers again. For other errors the session
 * ends, so that the client does not stay out of date. */
static void wake_selected(struct imap_session *s)
{
    for (unsigned i = 0; i < WAKE_TRIES && has_mailbox(s); i++) {
        enum err e = update_selected(s);
        if (e == OK) {
            return;
        }
        if (s->watch != NULL && (e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD)) {
            backend_watch_again(s->watch);
            return;
        }
        fiber_sleep(WAKE_PAUSE_MS);
    }
    imap_bye(s, "[UNAVAILABLE] Temporarily unavailable, try again later", "unavailable");
}

void imap_updates_wake(struct imap_session *s)
{
    if (s->notify == NULL && !s->idling) {
        backend_watch_mute(s->watch, true); /* until IDLE or NOTIFY */
        return;
    }
    if (imap_notify_postpone(s)) {
        return;
    }
    /* Folders first: the client should hear that its mailbox was deleted before its session ends for that. */
    imap_notify_report(s, IMAP_NOTIFY_HINTED);
    if (has_mailbox(s) && !s->counts_muted) {
        wake_selected(s);
    }
    if (has_mailbox(s)) {
        imap_resync_tell_modseq(s, NULL);
    }
}
