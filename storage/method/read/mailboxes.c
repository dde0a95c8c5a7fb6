/* ReadMailboxes: the folder list in pages, or one mailbox (STATUS). A guest is told of the one if it has a right
 * that MYRIGHTS or Sieve's fileinto needs. ERR_NOTFOUND, ERR_INVAL. */
#include "storage/mailbox/guest_info.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/share_pointer.h"
#include "storage/mailbox/spelling.h"
#include "storage/method/read.h"

/* A page of the folder list: as many mailboxes as fit into the reply. */
static enum err list_all(struct read_context *rc, const struct store *s, const Pb__ReadMailboxes *req,
                         const struct account_row *acct, Pb__ReadMailboxesResult *answer)
{
    struct info_page page = {
        .after = pb_slice(req->after),
        .skip = req->after.len == 0 ? req->from : 0,
        .bytes_max = REPLY_BYTES_MAX - INFO_PLACE_BYTES_MAX,
        .ranges = {req->ranges, req->n_ranges},
        .folders_only = req->folders_only,
    };
    const struct account_id a = {req->account};
    bool has_pointers = false;
    TRY(folder_ranges_check(page.ranges));
    if (rc->guest != NULL) {
        TRY(guest_info_list(s, rc->guest, acct, rc->arena, &page));
    } else {
        TRY(info_list(s, a, acct, rc->arena, &page));
        TRY(share_pointers_exist(s, a, &has_pointers));
        answer->folders = req->n_ranges > 0 ? acct->nodes : 0;
    }
    answer->has_pointers = has_pointers;
    answer->mailboxes = page.list;
    answer->n_mailboxes = page.n;
    if (page.last.n > 0) {
        answer->next = req->from + (uint32_t)page.n;
        answer->last = pb_bytes(page.last);
    }
    return OK;
}

static enum err list_one(struct read_context *rc, const struct store *s, const Pb__ReadMailboxes *req,
                         Pb__ReadMailboxesResult *answer)
{
    struct account_id a = {req->account};
    struct name_path path;
    struct tree_entry entry;
    uint32_t parent;
    uint32_t rights;
    struct slice name;
    struct mailbox_row *row = arena_alloc(rc->arena, sizeof(*row));
    Pb__MailboxInfo *info = arena_alloc(rc->arena, sizeof(*info));
    answer->mailboxes = arena_alloc(rc->arena, sizeof(*answer->mailboxes));
    const char *stored_name = namespace_stored_name(namespace_of(answer->folder_namespace), req->name, rc->arena);
    if (stored_name == NULL || row == NULL || info == NULL || answer->mailboxes == NULL) {
        return ERR_NOMEM;
    }
    pb__mailbox_info__init(info);
    answer->mailboxes[0] = info;
    answer->n_mailboxes = 1;
    TRY(spelling_find(s, a, slice_str(stored_name), rc->arena, &name));
    TRY(name_split(name, &path));
    TRY(tree_find(s, a, &path, &entry, &parent));
    TRY(guest_rights(s, rc->guest, entry.node, &rights));
    if ((rights & (RIGHTS_MYRIGHTS | RIGHT_POST)) == 0) {
        return ERR_NOTFOUND;
    }
    if (entry.mailbox == 0) {
        info->noselect = true;
        info->name = arena_slice_str(rc->arena, name);
        TRY_ALLOC(info->name);
        return OK;
    }
    TRY(mailbox_get_live(s, a, entry.mailbox, row));
    TRY(info_fill(s, a, entry.mailbox, row, rc->arena, info));
    if (rc->guest != NULL) {
        guest_info_mask(rights, info);
    }
    return OK;
}

static enum err mailboxes_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                              struct buf *attach)
{
    const Pb__ReadMailboxes *req = (const Pb__ReadMailboxes *)request;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row row;
    Pb__ReadMailboxesResult answer = PB__READ_MAILBOXES_RESULT__INIT;
    (void)attach;
    TRY(account_get_live(&s, a, &row));
    if (req->client_names) {
        struct folder_namespace names;
        TRY(secret_namespace(&s, a, &names));
        answer.folder_namespace = namespace_message(names);
    }
    if (req->name[0] != '\0') {
        TRY(list_one(rc, &s, req, &answer));
    } else {
        TRY(list_all(rc, &s, req, &row, &answer));
    }
    answer.modseq = rc->guest == NULL ? row.modseq : 0;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(mailboxes) = {
    .method = METHOD_MAILBOXES,
    .access = {.filters = true},
    .run = mailboxes_run,
};
