#include "frontend/imap/imap_updates.h"
#include "frontend/imap/session/imap_session.h"

/* "DONE" ends it; anything else is an error that ends it too. */
static enum err idle_line(struct imap_session *s, struct slice line)
{
    struct imap_reply reply = {.status = IMAP_STATUS_OK, .text = "IDLE completed"};
    s->idling = false;
    if (!slice_ieq_str(slice_trim(line), "DONE")) {
        reply = (struct imap_reply){.status = IMAP_STATUS_BAD, .text = "Expected DONE"};
    }
    imap_wait_end(s, &reply);
    return OK;
}

/* RFC 2177. No fiber is held meanwhile: a change wakes the session by event, DONE by input. */
static enum err idle_run(struct imap_session *s, struct imap_command *cmd)
{
    if (s->view != NULL && s->watch == NULL) {
        return ERR_UNAVAILABLE; /* it would never learn of a change */
    }
    /* Reports earlier changes. A hint for a later one waits until this fiber ends. */
    TRY(imap_updates_idle(s));
    if (s->ended) {
        return OK;
    }
    TRY(imap_wait_begin(s, cmd));
    imap_wait_line(s, "idling", idle_line);
    cmd->reply.silent = true;
    s->idling = true;
    return OK;
}

IMAP_CMD(idle) = {
    .name = "IDLE",
    .capability = "IDLE",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_NO_SYNC,
    .parse = imap_parse_no_args,
    .run = idle_run,
};
