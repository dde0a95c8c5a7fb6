/* OpRemoteSet: makes an account remote or local, freezes it, or notes a run of the import. ERR_NOTFOUND, ERR_INVAL,
 * ERR_LIMIT, and what proto/schema/migration.proto says of each action. */
#include "proto/base/minmax.h"
#include "proto/mail/flags.h"
#include "proto/mail/migration.h"
#include "proto/message/utf8.h"
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/remote_op.h"
#include "storage/apply/account/special_folder.h"
#include "storage/apply/delivery/source_mail.h"
#include "storage/queue/source_queue.h"

struct remote_set_plan {
    struct op_account *account;
    Pb__Remote *remote; /* as it is to be */
    bool changes;
    bool ends_sessions;
    uint64_t modseq_step;
    struct account_secret secret;
    uint32_t deliveries;
};

static void plan_freeze_end(struct remote_set_plan *p)
{
    p->changes = p->changes || p->remote->freeze_end_ms != 0;
    p->ends_sessions = p->ends_sessions || p->remote->frozen;
    p->remote->frozen = false;
    p->remote->freeze_end_ms = 0;
}

static bool is_remote_with(const Pb__Remote *r, const char *source)
{
    return r->remote && strcmp(r->source, source) == 0;
}

/* A new period begins, so the import replaces all mailboxes. */
static enum err plan_source(struct remote_set_plan *p, char *source)
{
    TRY(remote_op_check_source(source));
    if (is_remote_with(p->remote, source)) {
        return OK;
    }
    p->remote->source = source;
    p->remote->remote = true;
    p->remote->period++;
    p->changes = p->ends_sessions = true;
    return OK;
}

static enum err plan_note_run(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    enum utf8_stop stop;
    struct slice error = slice_sub(slice_str(req->run_error), 0, REMOTE_ERROR_BYTES_MAX);
    if (p->remote->source[0] == '\0') {
        return ERR_PERM;
    }
    p->remote->run_error = arena_slice_str(ox->arena, slice_sub(error, 0, utf8_valid_bytes(error, &stop)));
    TRY_ALLOC(p->remote->run_error);
    p->remote->run_ms = ox->head.entry_ms;
    p->remote->run_bytes = req->run_bytes;
    p->changes = true;
    return OK;
}

static enum err plan_set_source(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    (void)ox;
    if (p->account->row.next_email > 1 && !is_remote_with(p->remote, req->source)) {
        return ERR_NONEMPTY;
    }
    return plan_source(p, req->source);
}

static enum err plan_renew(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    if (!remote_op_freeze_is_valid(ox, p->remote, req->freeze_id)) {
        return ERR_STALE;
    }
    p->remote->freeze_end_ms = u64_max(p->remote->freeze_end_ms, ox->head.entry_ms + REMOTE_FREEZE_MS);
    p->changes = true;
    return OK;
}

static enum err plan_freeze(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    Pb__Remote *r = p->remote;
    if (req->freeze_id == 0) {
        return ERR_INVAL;
    }
    if (req->freeze_id != r->freeze_id) {
        if (r->freeze_end_ms == REMOTE_FREEZE_LASTS && !req->lasting) {
            return ERR_LOCKED;
        }
        r->freeze_id = req->freeze_id;
        r->frozen = true;
        r->frozen_ms = ox->head.entry_ms;
        r->freeze_end_ms = ox->head.entry_ms + REMOTE_FREEZE_MS;
        p->ends_sessions = true;
    }
    TRY(plan_renew(ox, req, p));
    if (req->lasting) {
        r->freeze_end_ms = REMOTE_FREEZE_LASTS;
    }
    return OK;
}

static enum err plan_release(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    (void)ox;
    if (req->freeze_id == 0 || req->freeze_id == p->remote->freeze_id) {
        plan_freeze_end(p);
    }
    return OK;
}

static enum err plan_make_local(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    if (!p->remote->remote) {
        return ERR_PERM;
    }
    if (!remote_op_freeze_is_valid(ox, p->remote, req->freeze_id)) {
        return ERR_STALE;
    }
    if (p->deliveries > 0) {
        return ERR_LOCKED;
    }
    p->remote->remote = false;
    p->remote->switched_ms = ox->head.entry_ms;
    plan_freeze_end(p);
    return OK;
}

/* The source goes on from the MODSEQ of an export, and its files do not tell the next import how far it has come. */
static enum err plan_back(const struct op_context *ox, const Pb__OpRemoteSet *req, struct remote_set_plan *p)
{
    (void)ox;
    if (!p->remote->remote) {
        p->modseq_step = IMPORT_MODSEQ_HEAD_START;
    }
    plan_freeze_end(p);
    if (req->source[0] == '\0') {
        return plan_source(p, p->remote->source);
    }
    return plan_source(p, req->source);
}

static enum err (*const actions[])(const struct op_context *ox, const Pb__OpRemoteSet *req,
                                   struct remote_set_plan *p) = {
    [PB__OP_REMOTE_SET__ACTION__NOTE_RUN] = plan_note_run, [PB__OP_REMOTE_SET__ACTION__SET_SOURCE] = plan_set_source,
    [PB__OP_REMOTE_SET__ACTION__FREEZE] = plan_freeze,     [PB__OP_REMOTE_SET__ACTION__RENEW] = plan_renew,
    [PB__OP_REMOTE_SET__ACTION__RELEASE] = plan_release,   [PB__OP_REMOTE_SET__ACTION__MAKE_LOCAL] = plan_make_local,
    [PB__OP_REMOTE_SET__ACTION__BACK] = plan_back,
};

static enum err remote_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpRemoteSet *req = request;
    struct remote_set_plan *p = plan;
    if (ox->head.level < LEVEL_MIGRATION) {
        return ERR_UNSUPPORTED;
    }
    if ((size_t)req->action >= sizeof(actions) / sizeof(actions[0])) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(remote_op_get(ox, p->account, &p->remote));
    TRY(source_queue_deliveries(&ox->store, p->account->id, &p->deliveries));
    TRY(actions[req->action](ox, req, p));
    if (!p->ends_sessions) {
        return OK;
    }
    return account_op_secret_renewed(ox, p->account, &p->secret);
}

static const char *name_at_source(const Pb__OpRemoteSet *req, uint32_t use)
{
    for (size_t i = 0; i < req->n_special_folders; i++) {
        if (req->special_folders[i]->special_use == use) {
            return req->special_folders[i]->name;
        }
    }
    return "";
}

/* Until the switch the copy is equal to its source, which may still make such a folder under a name of its own. */
static enum err special_folders_complete(struct op_context *ox, const Pb__OpRemoteSet *req, struct op_account *a)
{
    for (uint32_t use = SPECIAL_USE_TRASH; use != SPECIAL_USE_NONE; use--) {
        struct special_folder f;
        const enum err e = special_folder_find(ox, a, use, name_at_source(req, use), &f);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            TRY(special_folder_open(ox, a, &f));
        }
    }
    return OK;
}

static enum err remote_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct remote_set_plan *p = plan;
    Pb__OpRemoteSetResult answer = PB__OP_REMOTE_SET_RESULT__INIT;
    const Pb__OpRemoteSet__Action action = ((const Pb__OpRemoteSet *)request)->action;
    if (p->changes) {
        TRY(remote_put(&ox->store, p->account->id, p->remote));
        ox->changed = true;
    }
    if (p->ends_sessions) {
        p->account->row.modseq += p->modseq_step;
        (void)op_modseq(ox, p->account); /* its hint makes guests list the account's folders again */
        TRY(account_op_secret_put(ox, p->account, &p->secret));
    }
    if (action == PB__OP_REMOTE_SET__ACTION__MAKE_LOCAL) {
        TRY(special_folders_complete(ox, request, p->account));
    }
    if (p->changes && action != PB__OP_REMOTE_SET__ACTION__NOTE_RUN && action != PB__OP_REMOTE_SET__ACTION__RENEW) {
        TRY(source_mail_resume(ox, p->account->id));
    }
    answer.remote = p->remote;
    answer.version = p->account->row.secret_version;
    answer.deliveries = p->deliveries;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(remote_set) = {
    .method = METHOD_REMOTE_SET, /* not `grows`: a freeze must be able to end on a full disk */
    .level = LEVEL_MIGRATION,
    .plan_bytes = sizeof(struct remote_set_plan),
    .prepare = remote_set_prepare,
    .commit = remote_set_commit,
};
