#include "frontend/imap/copy/imap_junk.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

/* The session remembers the special use of its last target. A new name may bring another. */
static enum err target_find(struct imap_session *s, const struct imap_location *to, struct mailbox_id mailbox)
{
    if (imap_is_shared(s, to->account)) {
        return ERR_PERM;
    }
    const uint32_t name_hash = (uint32_t)hash_table_key(to->name, strlen(to->name));
    if (s->target.v == mailbox.v && s->target_name_hash == name_hash) {
        return OK;
    }
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = s->account.id.v;
    req.name = (char *)(uintptr_t)to->name;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadMailboxesResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, &s->account, rpc_mailboxes(&req, &r), &arena, &reply));
    if (r->n_mailboxes != 1 || r->mailboxes[0]->mailbox != mailbox.v) {
        return ERR_STALE; /* it has been renamed since */
    }
    s->target = mailbox;
    s->target_name_hash = name_hash;
    s->target_special_use = r->mailboxes[0]->special_use;
    return OK;
}

static void notify_junk(struct imap_session *s, bool from_junk, const struct uidset *uids)
{
    bool to_junk = s->target_special_use == SPECIAL_USE_JUNK;
    if (to_junk != from_junk && s->target_special_use != SPECIAL_USE_TRASH) {
        s->cfg->on_junk(s->cfg->on_junk_user, &s->account, s->target, uids, to_junk);
    }
}

void imap_junk_copied(struct imap_session *s, const struct imap_location *to, const struct imap_copied *copied)
{
    if (s->cfg->on_junk != NULL && copied->dest.n > 0 && target_find(s, to, copied->to) == OK) {
        notify_junk(s, s->view->special_use == SPECIAL_USE_JUNK, &copied->dest);
    }
}

void imap_junk_appended(struct imap_session *s, const struct imap_location *to, const Pb__OpAppendResult *appended,
                        uint32_t first_uid)
{
    SCOPED_UIDSET(uids);
    if (s->cfg->on_junk != NULL && target_find(s, to, (struct mailbox_id){appended->mailbox}) == OK &&
        uidset_add_range(&uids, first_uid, appended->uid) == OK) {
        notify_junk(s, false, &uids);
    }
}
