/* REPLACE (RFC 8508). Within one account storage does both halves in one entry. Between two accounts the new message is
 * stored first, so a failure can leave both messages, but never neither. */
#include "frontend/imap/append/imap_append.h"
#include "frontend/imap/selected/imap_expunge.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"
#include "proto/mail/rights.h"

#define RIGHTS_NEEDED (RIGHT_MARK_DELETED | RIGHT_EXPUNGE) /* in the selected mailbox */

struct replace_args {
    struct imap_set old;
    struct imap_append_args append;
};

/* replace = "REPLACE" SP seq-number SP mailbox append-message; "$" may stand for one message too. */
static bool replace_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct replace_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    a->append.grammar.single = true;
    if (!imap_parse_sp_set(c, &a->old)) {
        return false;
    }
    if (!a->old.saved && (a->old.n != 1 || a->old.ranges[0].first != a->old.ranges[0].last)) {
        return imap_parse_fail(c, "Expected one message");
    }
    return imap_parse_append(c, &a->append);
}

static enum err replace_run(struct imap_session *s, struct imap_command *cmd)
{
    struct replace_args *a = cmd->args;
    struct imap_appended appended;
    SCOPED_UIDSET(old);
    TRY(backend_require(s->cfg->backend, FEATURE_APPEND, NULL));
    if (s->view->owner != NULL && (s->view->rights & RIGHTS_NEEDED) != RIGHTS_NEEDED) {
        return ERR_PERM; /* storage would say so too, but between two accounts only after the first half */
    }
    TRY(imap_resolve(s, cmd, &a->old, &old));
    if (uidset_count(&old) != 1) {
        return imap_no(cmd, NULL, "No such message");
    }
    uint32_t uid = uidset_at(&old, 0);
    if (uidset_has(&s->view->gone, uid)) {
        return ERR_EXPUNGED;
    }
    TRY(imap_append(s, cmd, &a->append, uid, &appended));
    if (appended.code != NULL) { /* before the EXPUNGE (RFC 8508, 4.3) */
        imap_write_reply(s, slice_make(NULL, 0), NULL, &(struct imap_reply){.code = appended.code, .text = "Stored"});
    }
    if (!appended.replaced && imap_expunge_now(s, &old) != OK) {
        return imap_no(cmd, NULL, "The new message is stored, but the old one could not be removed");
    }
    TRY(imap_view_vanish(s->view, &old));
    /* The client hears of the new message first, so it never counts neither. If this fails, the sync before the tagged
     * reply tries again. */
    s->dirty = true;
    if (imap_sync(s, false) != OK || s->ended) {
        return OK;
    }
    return imap_announce_expunges(s);
}

IMAP_CMD(replace) = {
    .name = "REPLACE",
    .capability = "REPLACE",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_WRITE | IMAP_CMD_STREAM,
    .limits = IMAP_LIMITS_APPEND,
    .parse = replace_parse,
    .run = replace_run,
};
