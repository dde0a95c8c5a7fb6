#include "frontend/imap/mailboxes/imap_quota.h"

#include "frontend/backend/folders.h"
#include "frontend/imap/session/imap_search_read.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define STORAGE_UNIT_BYTES 1024

static enum err account_read(struct imap_session *s, struct account_ref *account, struct arena *arena,
                             const Pb__ReadAccountResult **out)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    SCOPED_REPLY(reply);
    req.account = account->id.v;
    req.have_version = account->version;
    return imap_call(s, account, rpc_account(&req, out), arena, &reply);
}

enum err imap_quota_read(struct imap_session *s, struct arena *arena, const Pb__ReadAccountResult **out)
{
    return account_read(s, &s->account, arena, out);
}

/* quota-resource = resource-name SP resource-usage SP resource-limit, with numbers of 63 bits */
static void out_resource(struct imap_out *o, const char *name, uint64_t usage, uint64_t limit)
{
    imap_out_str(o, name);
    imap_out_char(o, ' ');
    imap_out_u64(o, usage);
    imap_out_char(o, ' ');
    imap_out_u64(o, u64_min(limit, INT64_MAX));
}

/* The usage is rounded up and the limit down, so that a full mailbox looks full. */
void imap_out_quota(struct imap_out *o, const Pb__ReadAccountResult *account)
{
    imap_out_str(o, "* QUOTA \"\" (");
    if (account->quota_bytes != 0) {
        out_resource(o, "STORAGE", (account->used_bytes + STORAGE_UNIT_BYTES - 1) / STORAGE_UNIT_BYTES,
                     u64_max(account->quota_bytes / STORAGE_UNIT_BYTES, 1));
    }
    if (account->quota_messages != 0) {
        out_resource(o, account->quota_bytes != 0 ? " MESSAGE" : "MESSAGE", account->used_messages,
                     account->quota_messages);
    }
    imap_out_str(o, ")\r\n");
}

/* --- the size of a set of messages --- */

struct usage {
    uint64_t messages;
    uint64_t bytes;
};

/* Adds the sizes of one page, and moves the request to the next. */
static enum err add_page_sizes(struct imap_session *s, struct account_ref *account, Pb__ReadFetch *req,
                               struct usage *io)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadFetchResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, account, rpc_fetch(req, &r), &arena, &reply));
    if (r->next_uid != 0 && r->next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    for (size_t at = 0; at + 4 <= r->size.len; at += 4) {
        io->bytes += get_le32(r->size.data + at);
        io->messages++;
    }
    req->from_uid = r->next_uid;
    return OK;
}

static enum err add_chunk_sizes(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                                const struct uidset *chunk, struct usage *io)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    req.account = account->id.v;
    req.mailbox = mailbox.v;
    req.columns = FETCH_COL_SIZE;
    TRY(imap_put_uids(chunk, &arena, &req.uids));
    do {
        TRY(add_page_sizes(s, account, &req, io));
    } while (req.from_uid != 0);
    return OK;
}

static enum err add_sizes(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                          const struct uidset *uids, struct usage *io)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    for (;;) {
        bool more;
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            return OK;
        }
        TRY(add_chunk_sizes(s, account, mailbox, &chunk, io));
    }
}

/* --- room for a COPY or MOVE --- */

/* Trash may pass the quota by a tenth. */
static bool exceeds(uint64_t used, uint64_t limit, bool trash)
{
    return limit != 0 && u64_minus(used, limit) > (trash ? limit / 10 : 0);
}

/* Where no folder is marked as Trash, storage knows it by its name. */
static enum err may_be_trash(struct imap_session *s, const struct account_ref *owner, const char *name,
                             struct arena *arena, bool *out)
{
    struct folder folder;
    TRY(folders_find_named(s->cfg->backend, owner, name, arena, &folder));
    if (folder.use == SPECIAL_USE_TRASH) {
        *out = true;
        return OK;
    }
    enum err e = folders_find_use(s->cfg->backend, owner, SPECIAL_USE_TRASH, arena, &folder);
    *out = e == ERR_NOTFOUND;
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

/* Storage tells a guest neither the quota nor the special use, so these are read as the owner. */
enum err imap_quota_check_room(struct imap_session *s, const struct imap_location *to, const struct uidset *uids)
{
    struct account_ref owner = *to->account;
    const Pb__ReadAccountResult *account;
    Pb__MailboxInfo *info;
    bool trash = false;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    owner.actor = NULL;
    TRY(imap_mailbox_info(s, to, RIGHT_INSERT, &arena, &info));
    TRY(account_read(s, &owner, &arena, &account));
    if (account->quota_bytes == 0 && account->quota_messages == 0) {
        return OK;
    }
    struct usage after = {.messages = account->used_messages, .bytes = account->used_bytes};
    TRY(may_be_trash(s, &owner, to->name, &arena, &trash));
    TRY(add_sizes(s, imap_selected_account(s), s->view->mailbox, uids, &after));
    if (exceeds(after.messages, account->quota_messages, trash) || exceeds(after.bytes, account->quota_bytes, trash)) {
        return ERR_QUOTA;
    }
    return OK;
}

/* --- DELETED-STORAGE --- */

static enum err measure_deleted(struct imap_session *s, struct account_ref *account, Pb__MailboxInfo *io)
{
    const struct mailbox_id mailbox = {io->mailbox};
    Pb__SearchKey key = PB__SEARCH_KEY__INIT;
    SCOPED_UIDSET(deleted);
    struct usage usage = {.bytes = 0};
    uint64_t modseq;
    key.op = PB__SEARCH_KEY__OP__FLAGS;
    key.flags_set = FLAG_DELETED;
    TRY(imap_search_mailbox(s, account, mailbox, &key, &deleted, &modseq));
    TRY(add_sizes(s, account, mailbox, &deleted, &usage));
    io->deleted_bytes = usage.bytes;
    return OK;
}

enum err imap_quota_measure_deleted(struct imap_session *s, struct account_ref *account,
                                    const struct imap_status_items *items, Pb__MailboxInfo *const *mailboxes, size_t n)
{
    bool needed = false;
    for (size_t i = 0; i < items->n; i++) {
        needed = needed || items->items[i]->deleted_bytes;
    }
    for (size_t i = 0; needed && i < n; i++) {
        enum err e = mailboxes[i]->deleted == 0 ? OK : measure_deleted(s, account, mailboxes[i]);
        if (e != OK && e != ERR_NOTFOUND && e != ERR_STALE && e != ERR_PERM) { /* deleted or revoked meanwhile */
            return e;
        }
    }
    return OK;
}
