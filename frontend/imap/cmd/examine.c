#include "frontend/imap/selected/imap_resync.h"
#include "frontend/imap/selected/imap_select.h"

static enum err examine_run(struct imap_session *s, struct imap_command *cmd)
{
    TRY(imap_select(s, cmd, true));
    return imap_resync_selected(s, cmd);
}

IMAP_CMD(examine) = {
    .name = "EXAMINE",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_NO_SYNC,
    .limits = IMAP_LIMITS_SELECT,
    .parse = imap_parse_select,
    .run = examine_run,
};
