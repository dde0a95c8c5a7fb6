/* ReadSelect: all that SELECT answers with, the UIDs as runs, a page at a time. Each page is read from its own
 * snapshot: ReadSync since the first page's HIGHESTMODSEQ finds later changes. ERR_NOTFOUND (also \NoSelect). */
#include "proto/base/scope.h"
#include "storage/mailbox/guest_info.h"
#include "storage/mailbox/spelling.h"
#include "storage/mailbox/uids.h"
#include "storage/method/read.h"

static enum err select_find_mailbox(struct read_context *rc, const struct store *s, const Pb__ReadSelect *req,
                                    const struct account_row *acct, uint32_t *out)
{
    struct account_id a = {req->account};
    struct name_path path;
    struct tree_entry entry;
    struct slice name;
    uint32_t parent;
    if (req->mailbox != 0) {
        if (req->mailbox > UINT32_MAX) {
            return ERR_NOTFOUND;
        }
        *out = (uint32_t)req->mailbox;
        return OK;
    }
    TRY(spelling_find(s, a, slice_str(req->name), rc->arena, &name));
    TRY(name_split(name, &path));
    if (name_is_inbox(&path)) {
        *out = acct->inbox;
        return OK;
    }
    TRY(tree_find(s, a, &path, &entry, &parent));
    if (entry.mailbox == 0) {
        return ERR_NOTFOUND;
    }
    *out = entry.mailbox;
    return OK;
}

static enum err first_unseen(struct uids_query q, uint32_t *out)
{
    uint32_t next;
    SCOPED_UIDSET(unseen);
    q.kind = UIDS_UNSEEN;
    q.from_uid = 1;
    q.runs_max = 1;
    TRY(uids_read(&q, &unseen, &next));
    *out = uidset_at(&unseen, 0);
    return OK;
}

static enum err fill_uids(struct read_context *rc, const struct store *s, const Pb__ReadSelect *req,
                          const struct mailbox_row *row, size_t room, Pb__ReadSelectResult *answer)
{
    struct uids_query q = {
        .store = s,
        .account = {req->account},
        .mailbox = (uint32_t)answer->info->mailbox,
        .row = row,
        .kind = UIDS_ALL,
        .from_uid = req->from_uid,
        .runs_max = uids_runs_for(room),
    };
    uint32_t next;
    SCOPED_UIDSET(uids);
    if (req->from_uid >= row->uidnext) {
        return OK; /* no UID was asked for: spare the caller the time that they take */
    }
    TRY(first_unseen(q, &answer->first_unseen_uid));
    TRY(uids_read(&q, &uids, &next));
    return method_pack_uids_page(rc->arena, &uids, 0, room, &answer->uids, &answer->next_uid);
}

static enum err fill_mailbox(struct read_context *rc, const struct store *s, const Pb__ReadSelect *req,
                             uint32_t mailbox, const struct mailbox_row *row, Pb__ReadSelectResult *answer)
{
    struct account_id a = {req->account};
    struct keyword_table table;
    TRY(info_fill(s, a, mailbox, row, rc->arena, answer->info));
    if (rc->guest != NULL) {
        guest_info_mask(rc->guest->rights[0], answer->info);
    }
    TRY(keyword_table_get(s, a, mailbox, row->keywords, rc->arena, &table));
    answer->keywords = table.names;
    answer->n_keywords = table.n;
    return fill_uids(rc, s, req, row, method_uids_room(req->pages, &table), answer);
}

static enum err select_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadSelect *req = (const Pb__ReadSelect *)request;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row acct;
    struct mailbox_row row;
    uint32_t mailbox;
    Pb__ReadSelectResult answer = PB__READ_SELECT_RESULT__INIT;
    Pb__MailboxInfo info = PB__MAILBOX_INFO__INIT;
    (void)attach;
    answer.info = &info;
    TRY(account_get_live(&s, a, &acct));
    TRY(select_find_mailbox(rc, &s, req, &acct, &mailbox));
    TRY(mailbox_get_complete(&s, a, mailbox, &row));
    TRY(fill_mailbox(rc, &s, req, mailbox, &row, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(select) = {
    .method = METHOD_SELECT,
    .access = {.needs = {{.id = "mailbox", .name = "name", .all = RIGHT_READ}}},
    .run = select_run,
};
