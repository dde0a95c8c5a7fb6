#include "frontend/imap/selected/imap_expunge.h"
#include "frontend/imap/selected/imap_select.h"

/* RFC 3501, 6.4.2: expunges without a word, unless the mailbox was opened by EXAMINE. RFC 4314, 4: a guest who
 * lacks the right, or has just lost it, only closes. */
static enum err close_run(struct imap_session *s, struct imap_command *cmd)
{
    (void)cmd;
    enum err e = imap_expunge(s, NULL);
    if (e != OK && e != ERR_PERM && !(e == ERR_NOTFOUND && s->view->owner != NULL)) {
        return e;
    }
    imap_unselect(s);
    return OK;
}

IMAP_CMD(close) = {
    .name = "CLOSE",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_NO_SYNC,
    .parse = imap_parse_no_args,
    .run = close_run,
};
