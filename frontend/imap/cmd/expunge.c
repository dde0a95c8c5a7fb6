#include "frontend/imap/selected/imap_expunge.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"

/* expunge = "EXPUNGE"; uid-expunge = "UID" SP "EXPUNGE" SP sequence-set (RFC 4315) */
static bool expunge_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_set *set = NULL;
    if (cmd->uid) {
        set = arena_zalloc(c->arena, sizeof(*set));
        if (set == NULL) {
            return imap_parse_nomem(c);
        }
        if (!imap_parse_sp_set(c, set)) {
            return false;
        }
    }
    cmd->args = set;
    return imap_parse_end(c);
}

static enum err expunge_set(struct imap_session *s, struct imap_command *cmd, const struct imap_set *set)
{
    if (set == NULL) {
        return imap_expunge(s, NULL);
    }
    SCOPED_UIDSET(within);
    TRY(imap_resolve(s, cmd, set, &within));
    return imap_expunge(s, &within);
}

static enum err expunge_run(struct imap_session *s, struct imap_command *cmd)
{
    /* Others may have delivered and marked messages that this view has not seen: they are part of the mailbox too. */
    TRY(imap_sync(s, true));
    if (s->ended) {
        return OK;
    }
    enum err e = expunge_set(s, cmd, cmd->args);
    enum err reported = imap_announce_expunges(s); /* also what went before an error */
    if (e != OK) {
        return e;
    }
    return reported;
}

IMAP_CMD(expunge) = {
    .name = "EXPUNGE",
    .capability = "UIDPLUS",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_WRITE,
    .parse = expunge_parse,
    .run = expunge_run,
};
