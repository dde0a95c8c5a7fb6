#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/calls/audit_words.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/users/remove.h"
#include "deploy/admin/verbs/users/team.h"

#define REMOVALS_MAX 10

static enum err folders_copy(struct verb *v, struct verb_leave *l)
{
    const struct verb_folder_counts before = l->counts;
    if (l->copy.parent == NULL) {
        return OK;
    }
    TRY(verb_folders_copy(v, &l->copy, &l->counts));
    TRY(verb_team_folder_share(v, &l->copy.to, l->copy.parent));
    l->counts.missing += before.missing;
    l->counts.missing_bytes += before.missing_bytes;
    return OK;
}

static enum err mailbox_remove(struct verb *v, const struct verb_leave *l, uint64_t before_modseq)
{
    struct verb_removal r = {
        .account = l->user.id, .before_modseq = before_modseq, .keep_forward = verb_given(v, "forward")};
    const enum err e = verb_user_remove(v, l->user.name, &r);
    if (e == ERR_LOCKED) {
        verb_code(v, "mail_queued");
        return verb_fail(v, e, "remove",
                         CODED("leave_queued",
                               "the mailbox was not removed, because mail that it has sent or forwarded is still "
                               "queued. All other steps "
                               "are done; repeat the operation once the queued mail has been delivered or dropped"));
    }
    return e;
}

enum err verb_leave_name_remove(struct verb *v, const struct verb_leave *l)
{
    return mailbox_remove(v, l, 1); /* which refuses an account that was restored meanwhile */
}

/* The shard removes the account only if it is as it was before the comparison. */
static enum err copy_and_remove(struct verb *v, struct verb_leave *l)
{
    for (int i = 0; i < REMOVALS_MAX; i++) {
        const Pb__ReadAccountResult *row;
        TRY(verb_account_read(v, l->user.shard, l->user.id, &row));
        const uint64_t modseq = row->modseq;
        TRY(folders_copy(v, l));
        const enum err e = mailbox_remove(v, l, modseq + 1);
        if (e != ERR_STALE) {
            return e;
        }
        verb_audit_forget(v->audit);
    }
    verb_code(v, "copy_incomplete");
    return verb_fail(
        v, ERR_LOCKED, "remove",
        CODED("leave_changing",
              "the mailbox was not removed, because it kept changing while its folders were being copied, so "
              "the copy may be incomplete; repeat the operation later"));
}

enum err verb_leave_mail(struct verb *v, struct verb_leave *l)
{
    l->counts = (struct verb_folder_counts){.folders = 0};
    if (l->copy.parent != NULL) {
        TRY(verb_audit_access(v, l->user.name, arena_printf(&v->arena, "folders_to=%s", l->copy.to.name)));
    }
    if (l->remove) {
        return copy_and_remove(v, l);
    }
    return folders_copy(v, l);
}
