#include "storage/apply/account/import_op.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

enum err import_op_account(struct op_context *ox, uint64_t account, uint64_t freeze_id, struct import_target *out)
{
    if (ox->head.level < LEVEL_MIGRATION) {
        return ERR_UNSUPPORTED;
    }
    TRY(op_own_account(ox, account, &out->account));
    TRY(remote_op_get(ox, out->account, &out->remote));
    if (!out->remote->remote) {
        return ERR_PERM;
    }
    if (freeze_id != 0 && !remote_op_freeze_is_valid(ox, out->remote, freeze_id)) {
        return ERR_STALE;
    }
    if (freeze_id == 0 && out->remote->frozen) {
        return ERR_LOCKED;
    }
    return OK;
}

enum err import_op_switched(struct op_context *ox, uint64_t account, struct import_target *out)
{
    if (ox->head.level < LEVEL_MIGRATION) {
        return ERR_UNSUPPORTED;
    }
    TRY(op_own_account(ox, account, &out->account));
    TRY(remote_op_get(ox, out->account, &out->remote));
    if (out->remote->remote || out->remote->switched_ms == 0) {
        return ERR_PERM;
    }
    return remote_op_guard_mail(ox, out->account);
}

enum err import_op_mailbox(struct op_context *ox, uint64_t mailbox, struct import_target *io)
{
    TRY(op_mailbox(ox, io->account, mailbox, &io->mailbox));
    if (!remote_has_copy(io->remote, &io->mailbox->row)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

enum err import_op_pop3(const Pb__Pop3Entry *given, struct pop3_entry *out)
{
    struct pop3_entry entry = {.place = 0};
    if (given != NULL) {
        entry = (struct pop3_entry){given->place, pb_slice(given->uidl)};
    }
    if (!pop3_entry_uidl_is_valid(entry.uidl)) {
        return ERR_INVAL;
    }
    *out = entry;
    return OK;
}

enum err import_op_flags(struct op_context *ox, struct op_mailbox *m, uint64_t flags, char *const *keywords,
                         size_t n_keywords, struct flagset *out, uint32_t *io_left_out)
{
    struct slice *names;
    size_t added = 0;
    flagset_init(out, flags);
    if (n_keywords == 0) {
        return OK;
    }
    const size_t n = (size_t)u64_min(n_keywords, KEYWORDS_MAX);
    TRY(op_strings(ox, keywords, n, &names));
    TRY(op_keywords_add_some(ox, m, names, n, out, &added));
    *io_left_out += (uint32_t)(n_keywords - added);
    return OK;
}

/* The account's MODSEQ rises, since a restore compares copies of an account by it. But the entry takes none, so no hint
 * is sent. */
struct mailbox_work import_op_work(struct op_context *ox, struct op_mailbox *m)
{
    m->account->row.modseq++;
    m->account->dirty = true;
    m->dirty = true;
    ox->changed = true;
    return (struct mailbox_work){.store = &ox->store,
                                 .account = m->account->id,
                                 .mailbox = m->id,
                                 .acct = &m->account->row,
                                 .row = &m->row,
                                 .summary = &m->summary,
                                 .modseq = m->row.created_modseq,
                                 .entry_ms = ox->head.entry_ms};
}

enum err import_op_change_token_set(struct op_context *ox, const struct op_mailbox *m, struct slice change_token)
{
    struct imported_folder f;
    SCOPED_BUF(row, IMPORTED_ROW_BYTES_MAX);
    const struct imported_id id = {m->row.uidvalidity, m->id};
    TRY(store_required(imported_get(&ox->store, m->account->id, id, &row, &f)));
    if (slice_eq(f.change_token, change_token)) {
        return OK;
    }
    f.change_token = change_token;
    ox->changed = true;
    return imported_put(&ox->store, m->account->id, &f);
}
