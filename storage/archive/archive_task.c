#include "storage/archive/archive_task.h"

#include "proto/base/minmax.h"
#include "storage/archive/archive_steps.h"
#include "storage/mailbox/account_next.h"

#define WORTH_PACKING_BYTES (UINT64_C(16) << 20)
#define WORK_ON_DEAD ((unsigned)(ARCHIVE_WORK_DELETE | ARCHIVE_WORK_VERIFY_DEAD))

/* Each part of the work gives ERR_NOTFOUND when it has ended. */

/* Whether the account's mail is to lie on the nodes. */
static enum err recalled_read(struct archiver *x, bool *out)
{
    bool all;
    TRY(archive_policy_recalled(&x->host.cluster, &all));
    ARCHIVER_SNAPSHOT(x, s);
    TRY(archive_recalled_get(&s, x->account, out));
    *out = *out || all;
    return OK;
}

static enum err account_check(struct archiver *x)
{
    ARCHIVER_SNAPSHOT(x, s);
    return archive_account_check(&s, x->account);
}

/* move: archive_emails_recall, which is only for recalled accounts, or archive_upload, which is only for others. */
static enum err selection_move(struct archiver *x, const struct archive_selection *emails,
                               enum err (*move)(struct archiver *x, const struct archive_selection *emails))
{
    bool recalled;
    if (emails->n == 0) {
        return ERR_NOTFOUND;
    }
    TRY(recalled_read(x, &recalled));
    if (recalled != (move == archive_emails_recall)) {
        return ERR_NOTFOUND;
    }
    enum err e = account_check(x);
    if (e == OK) {
        e = move(x, emails);
    }
    if (e == ERR_NOTFOUND) { /* the account has left, and its work is not done */
        return ERR_LOCKED;
    }
    TRY(e);
    return emails->more ? OK : ERR_NOTFOUND;
}

static enum err work_verify(struct archiver *x, struct archive_task *t)
{
    return archive_verify(x, (struct archive_check){ARCHIVE_PACKS, t->read_every, t->round}, &t->from);
}

static enum err work_recall(struct archiver *x, struct archive_task *t)
{
    struct archive_selection emails = {.n = 0};
    TRY(archive_select_archived(x, &t->cursor, &emails));
    return selection_move(x, &emails, archive_emails_recall);
}

static enum err work_repack(struct archiver *x, struct archive_task *t)
{
    struct archive_selection emails = {.n = 0};
    TRY(archive_select_sparse(x, &t->cursor, &emails));
    return selection_move(x, &emails, archive_upload);
}

static enum err work_pack(struct archiver *x, struct archive_task *t)
{
    struct archive_selection emails = {.n = 0};
    TRY(archive_select_local(x, &t->cursor, &emails));
    if (!t->packs_all && !emails.more && !emails.overdue && emails.bytes < WORTH_PACKING_BYTES) {
        return ERR_NOTFOUND;
    }
    return selection_move(x, &emails, archive_upload);
}

static enum err work_kill(struct archiver *x, struct archive_task *t)
{
    (void)t;
    TRY(archive_kill(x));
    return ERR_NOTFOUND;
}

static enum err work_delete(struct archiver *x, struct archive_task *t)
{
    return archive_delete(x, &t->from);
}

static enum err work_verify_dead(struct archiver *x, struct archive_task *t)
{
    if (x->buckets.n == 1) {
        return ERR_NOTFOUND;
    }
    return archive_verify(x, (struct archive_check){ARCHIVE_DEAD, t->read_every, t->round}, &t->from);
}

/* By the bits of enum archive_work. */
static enum err (*const works[])(struct archiver *x, struct archive_task *t) = {
    work_verify, work_recall, work_repack, work_pack, work_kill, work_delete, work_verify_dead,
};

static void work_begin(struct archive_task *t, unsigned left)
{
    t->left = left;
    t->cursor = 0;
    t->from = (struct archive_name){.account = t->account};
}

static enum err account_begin(struct archiver *x, struct archive_task *t)
{
    struct account_row row;
    ARCHIVER_SNAPSHOT(x, s);
    t->next_account = u64_max(t->next_account, u64_max(t->only.v, 1));
    const enum err e = account_next(&s, t->next_account, &t->account, &row);
    if (e == ERR_NOTFOUND || (t->only.v != 0 && u64_max(t->account.v, t->next_account) > t->only.v)) {
        t->is_past_accounts = true;
        t->account = t->only;
        work_begin(t, t->work & WORK_ON_DEAD);
        return OK;
    }
    t->is_past_accounts = t->account.v < t->next_account; /* the store has failed */
    t->next_account = t->account.v + 1;
    TRY(e);
    if (row.state == ACCOUNT_ARRIVING && t->is_order) { /* it may be gone when its old shard looks for it */
        x->account = t->account;
        return ERR_LOCKED;
    }
    if (!account_is_away(row.state) && row.state != ACCOUNT_REMOVED) {
        work_begin(t, t->work & ~WORK_ON_DEAD);
    }
    return OK;
}

enum err archive_task_step(struct archiver *x, struct archive_task *t)
{
    x->shard = t->shard;
    x->account = t->account;
    if (t->left == 0 && t->is_past_accounts) {
        t->work = 0;
        return OK;
    }
    if (t->left == 0) {
        return account_begin(x, t);
    }
    const enum err e = works[__builtin_ctz(t->left)](x, t);
    if (e != OK) {
        work_begin(t, t->left & (t->left - 1));
    }
    if ((e == ERR_LOCKED || e == ERR_MOVED) && !t->is_order) {
        return OK;
    }
    return store_optional(e);
}
