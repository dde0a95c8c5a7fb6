#include "frontend/imap/append/imap_append.h"
#include "frontend/imap/mailboxes/imap_oldname.h"

/* append = "APPEND" SP mailbox 1*append-message */
static bool append_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_append_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    return imap_parse_append(c, a);
}

static enum err append_run(struct imap_session *s, struct imap_command *cmd)
{
    struct imap_append_args *a = cmd->args;
    struct imap_appended appended;
    TRY(imap_append(s, cmd, a, 0, &appended));
    imap_oldname_announce(s, a->mailbox, a->mailbox);
    return imap_ok(cmd, appended.code, NULL);
}

IMAP_CMD(append) = {
    .name = "APPEND",
    .capability = "APPENDLIMIT= CATENATE MULTIAPPEND", /* RFC 7889, 4469, 3502 */
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_STREAM,
    .limits = IMAP_LIMITS_APPEND,
    .parse = append_parse,
    .run = append_run,
};
