/* OpImportChange: sets the flags, POP3 entries and size estimates of imported messages, or removes them. ERR_INVAL,
 * ERR_LIMIT, ERR_NOTFOUND, and the errors of import_op_account. */
#include "storage/apply/account/import_op.h"
#include "storage/mailbox/size_estimate.h"

struct import_change_plan {
    struct import_target target;
};

static enum err changes_check(const Pb__OpImportChange *req)
{
    size_t keywords = 0;
    uint32_t before = 0;
    for (size_t i = 0; i < req->n_changes; i++) {
        struct pop3_entry pop3;
        const Pb__ImportedChange *c = req->changes[i];
        if (c->uid <= before) {
            return ERR_INVAL;
        }
        TRY(import_op_pop3(c->pop3, &pop3));
        before = c->uid;
        keywords += c->n_keywords;
    }
    if (req->n_changes > OP_UIDS_MAX || keywords > IMPORT_CHANGE_KEYWORDS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err import_change_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpImportChange *req = request;
    struct import_change_plan *p = plan;
    TRY(import_op_account(ox, req->account, req->freeze_id, &p->target));
    TRY(import_op_mailbox(ox, req->mailbox, &p->target));
    return changes_check(req);
}

struct changing {
    struct op_context *ox;
    struct op_mailbox *mailbox;
    struct mailbox_work work;
    Pb__OpImportChangeResult answer;
};

static enum err change_flags(struct changing *x, const Pb__ImportedChange *c, struct message_row *row, bool *io_updated)
{
    struct flagset had;
    struct flagset flags;
    TRY(flagset_get(x->work.store, x->work.account, x->work.mailbox, c->uid, row->flags, &had));
    TRY(import_op_flags(x->ox, x->mailbox, c->flags, c->keywords, c->n_keywords, &flags, &x->answer.keywords_left_out));
    if (flagset_eq(&had, &flags)) {
        return OK;
    }
    *io_updated = true;
    return message_set_flags(&x->work, c->uid, row, &flags);
}

static enum err change_pop3(const struct mailbox_work *w, const Pb__ImportedChange *c, bool *io_updated)
{
    struct pop3_entry had;
    struct pop3_entry entry;
    TRY(import_op_pop3(c->pop3, &entry));
    TRY(pop3_entry_get(w->store, w->account, w->mailbox, c->uid, &had));
    if (had.place == entry.place && slice_eq(had.uidl, entry.uidl)) {
        return OK;
    }
    *io_updated = true;
    return pop3_entry_put(w->store, w->account, w->mailbox, c->uid, entry);
}

static enum err change_message(struct changing *x, const Pb__ImportedChange *c)
{
    struct message_row row;
    bool updated = false;
    enum err e = message_get(x->work.store, x->work.account, x->work.mailbox, c->uid, &row);
    if (e != OK) {
        return store_optional(e);
    }
    if (c->remove) {
        x->answer.removed++;
        return message_remove(&x->work, c->uid, &row, false);
    }
    if (c->set_flags) {
        TRY(change_flags(x, c, &row, &updated));
    }
    if (c->pop3 != NULL) {
        TRY(change_pop3(&x->work, c, &updated));
    }
    if (c->estimate != 0 && x->ox->head.level >= LEVEL_SIZE_ESTIMATES) {
        TRY(size_estimate_put(x->work.store, x->work.account, x->work.mailbox, c->uid, c->estimate));
    }
    x->answer.updated += updated;
    return OK;
}

static enum err import_change_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpImportChange *req = request;
    struct op_mailbox *m = ((const struct import_change_plan *)plan)->target.mailbox;
    struct changing x = {ox, m, import_op_work(ox, m), PB__OP_IMPORT_CHANGE_RESULT__INIT};
    for (size_t i = 0; i < req->n_changes; i++) {
        TRY(change_message(&x, req->changes[i]));
    }
    TRY(import_op_change_token_set(ox, m, slice_str("")));
    return pb_pack(&x.answer.base, result);
}

STORAGE_OP(import_change) = {
    .method = METHOD_IMPORT_CHANGE, /* does not grow: it may be what frees space */
    .level = LEVEL_MIGRATION,
    .plan_bytes = sizeof(struct import_change_plan),
    .prepare = import_change_prepare,
    .commit = import_change_commit,
};
