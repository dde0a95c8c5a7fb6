#include "storage/mailbox/message.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pop3_entry.h"
#include "storage/mailbox/size_estimate.h"

static void change_key(struct key *k, const struct mailbox_work *w, uint64_t modseq, uint32_t uid)
{
    key_mailbox(k, w->store, w->account, ACCOUNT_CHANGES, w->mailbox);
    key_u64(k, modseq);
    key_u32(k, uid);
}

/* An import works under the mailbox's first MODSEQ, which may be below that of its last change. */
static void mailbox_changed(struct mailbox_work *w)
{
    w->row->modseq = u64_max(w->row->modseq, w->modseq);
}

/* Adds a message with these flags to the counters (sign 1), or takes it away (UINT32_MAX, which is -1). */
static void count_flags(struct mailbox_row *row, uint64_t flags, uint32_t sign)
{
    if ((flags & FLAG_SEEN) == 0) {
        row->unseen += sign;
    }
    if ((flags & FLAG_DELETED) != 0) {
        row->deleted += sign;
    }
}

/* A mailbox with many keywords counts the messages that have each, so that an unused number can be given again. */
static enum err count_keywords(const struct mailbox_work *w, uint32_t uid, uint64_t had, const struct flagset *now)
{
    struct flagset before;
    if (w->row->counted == 0 || (had | now->bits) >> FLAG_KEYWORD_SHIFT == 0) {
        return OK;
    }
    TRY(flagset_get(w->store, w->account, w->mailbox, uid, had, &before));
    return keyword_uses_change(w->store, w->account, w->mailbox, &before, now);
}

/* For a planted bug: the next UID of a mailbox, which an aborted transaction does not take back. Stores are the
 * simulator's nodes. */
static uint32_t plant_uid(const struct mailbox_work *w)
{
    static struct counter {
        const struct kv *kv;
        uint64_t account;
        uint32_t mailbox, next;
    } counters[1024];
    struct counter *c = &counters[((uintptr_t)w->store->t->kv / 64 + w->account.v * 31 + w->mailbox) % 1024];
    if (c->kv != w->store->t->kv || c->account != w->account.v || c->mailbox != w->mailbox ||
        c->next < w->row->uidnext || c->next > w->row->uidnext + 16) {
        *c = (struct counter){w->store->t->kv, w->account.v, w->mailbox, w->row->uidnext};
    }
    return c->next++;
}

/* before: the sets of the summary that the UID was in. */
static enum err message_store(struct mailbox_work *w, uint32_t uid, const struct message_row *row,
                              const struct flagset *flags, unsigned before)
{
    struct message_row full = *row;
    full.flags = flags->bits;
    full.modseq = w->modseq;
    full.created_modseq = w->modseq;
    TRY(message_put(w->store, w->account, w->mailbox, uid, &full));
    TRY(count_keywords(w, uid, 0, flags));
    TRY(flagset_put(w->store, w->account, w->mailbox, uid, 0, flags));
    TRY(summary_edit_change(w->summary, w->row, uid, uid, before, summary_of_flags(full.flags)));
    w->row->messages++;
    w->row->recent += uid >= w->row->recent_uid;
    w->row->size_bytes += full.size;
    mailbox_changed(w);
    count_flags(w->row, full.flags, 1);
    w->acct->used_messages++;
    w->acct->used_bytes += full.size;
    return OK;
}

enum err message_add(struct mailbox_work *w, const struct message_row *row, const struct flagset *flags,
                     uint32_t *out_uid)
{
    uint32_t uid = planted(PLANT_UID_UNROLLED) ? plant_uid(w) : w->row->uidnext;
    ASSERT(uid != 0 && uid < UINT32_MAX);
    TRY(message_store(w, uid, row, flags, 0));
    w->row->uidnext = uid + 1;
    *out_uid = uid;
    return OK;
}

enum err message_skip_uids(struct mailbox_work *w, uint32_t uidnext)
{
    if (uidnext <= w->row->uidnext) {
        return OK;
    }
    TRY(summary_edit_change(w->summary, w->row, w->row->uidnext, uidnext - 1, 0, SUMMARY_OF_GONE));
    w->row->uidnext = uidnext;
    w->row->recent_uid = uidnext;
    w->row->recent = 0;
    return OK;
}

enum err message_reserve(struct mailbox_work *w, const struct mailbox_row *staging)
{
    const uint32_t first = w->row->uidnext;
    TRY(summary_edit_change(w->summary, w->row, first, first + staging->messages - 1, 0, SUMMARY_OF_GONE));
    w->row->uidnext += staging->messages;
    w->row->messages += staging->messages;
    w->row->recent += staging->messages;
    w->row->unseen += staging->unseen;
    w->row->deleted += staging->deleted;
    w->row->size_bytes += staging->size_bytes;
    mailbox_changed(w);
    w->acct->used_messages += staging->messages;
    w->acct->used_bytes += staging->size_bytes;
    return OK;
}

enum err message_insert(struct mailbox_work *w, uint32_t uid, const struct message_row *row,
                        const struct flagset *flags)
{
    ASSERT(uid != 0 && uid < w->row->uidnext);
    return message_store(w, uid, row, flags, SUMMARY_OF_GONE);
}

/* A row that changed after it was made is in the change index, under its MODSEQ. */
static enum err change_forget(struct mailbox_work *w, uint32_t uid, const struct message_row *row)
{
    struct key k;
    if (row->modseq == row->created_modseq) {
        return OK;
    }
    change_key(&k, w, row->modseq, uid);
    return store_del_must(w->store, &k);
}

static enum err change_record(struct mailbox_work *w, uint32_t uid, const struct message_row *row)
{
    struct key k;
    if (row->modseq == row->created_modseq) {
        return OK;
    }
    change_key(&k, w, row->modseq, uid);
    return store_put(w->store, &k, slice_make(NULL, 0));
}

enum err message_set_flags(struct mailbox_work *w, uint32_t uid, struct message_row *row, const struct flagset *flags)
{
    uint64_t had = row->flags;
    TRY(change_forget(w, uid, row));
    row->flags = flags->bits;
    row->modseq = w->modseq;
    TRY(change_record(w, uid, row));
    TRY(message_put(w->store, w->account, w->mailbox, uid, row));
    TRY(count_keywords(w, uid, had, flags));
    TRY(flagset_put(w->store, w->account, w->mailbox, uid, had, flags));
    TRY(summary_edit_change(w->summary, w->row, uid, uid, summary_of_flags(had), summary_of_flags(row->flags)));
    count_flags(w->row, had, UINT32_MAX);
    count_flags(w->row, row->flags, 1);
    mailbox_changed(w);
    return OK;
}

enum err message_remove(struct mailbox_work *w, uint32_t uid, const struct message_row *row, bool keep_email)
{
    struct key k;
    static const struct flagset none;
    key_message(&k, w->store, w->account, w->mailbox, uid);
    TRY(store_del_must(w->store, &k));
    TRY(change_forget(w, uid, row));
    TRY(count_keywords(w, uid, row->flags, &none));
    TRY(flagset_put(w->store, w->account, w->mailbox, uid, row->flags, &none));
    TRY(summary_edit_change(w->summary, w->row, uid, uid, summary_of_flags(row->flags), SUMMARY_OF_GONE));
    if (w->row->imported != 0) {
        TRY(pop3_entry_put(w->store, w->account, w->mailbox, uid, (struct pop3_entry){.place = 0}));
        TRY(size_estimate_put(w->store, w->account, w->mailbox, uid, 0));
    }
    if (!keep_email) {
        TRY(email_ref_drop(w->store, w->account, row->email, w->entry_ms));
    }
    count_flags(w->row, row->flags, UINT32_MAX);
    w->row->messages--;
    w->row->size_bytes -= row->size;
    if (uid >= w->row->recent_uid) {
        w->row->recent--;
    }
    if (w->row->state == MAILBOX_LIVE) {
        w->acct->used_messages--;
        w->acct->used_bytes -= row->size;
    }
    mailbox_changed(w);
    return OK;
}
