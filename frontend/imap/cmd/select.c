#include "frontend/imap/selected/imap_resync.h"
#include "frontend/imap/selected/imap_select.h"

static enum err select_run(struct imap_session *s, struct imap_command *cmd)
{
    TRY(imap_select(s, cmd, false));
    return imap_resync_selected(s, cmd);
}

IMAP_CMD(select) = {
    .name = "SELECT",
    .capability = "QRESYNC",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_NO_SYNC,
    .limits = IMAP_LIMITS_SELECT,
    .parse = imap_parse_select,
    .run = select_run,
};
