/* ReadVanished: UIDs expunged after a MODSEQ (RFC 7162, 3.2.10), within `known` when set. Where the history does not
 * reach back that far, every UID of `known` (or below UIDNEXT) that no message has. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/mailbox/uids.h"
#include "storage/method/read.h"

/* The gaps between a page of the UIDs that exist. out_next: where the next page begins, 0 when there is none. */
static enum err missing_uids(const struct uids_query *q, struct uidset *out, uint32_t *out_next)
{
    SCOPED_UIDSET(there);
    TRY(uids_read(q, &there, out_next));
    uint32_t end = *out_next != 0 ? *out_next : q->row->uidnext;
    if (q->from_uid < end) {
        TRY(uidset_add_range(out, q->from_uid, end - 1));
    }
    return uidset_subtract(out, &there);
}

/* Keeps only what the client knows, and asks for no page behind that. */
static enum err within_known(ProtobufCBinaryData in, struct uidset *io, uint32_t *io_next)
{
    SCOPED_UIDSET(known);
    SCOPED_UIDSET(both);
    TRY(method_uids(in, &known));
    TRY(uidset_intersect(&both, io, &known));
    if (*io_next != 0) {
        *io_next = uidset_next(&known, *io_next - 1);
    }
    return uidset_copy(io, &both);
}

static enum err vanished_fill(struct read_context *rc, const struct store *s, const Pb__ReadVanished *req,
                              const struct mailbox_row *row, Pb__ReadVanishedResult *answer)
{
    size_t room = method_uids_room(req->pages, NULL);
    struct uids_query q = {
        .store = s,
        .account = {req->account},
        .mailbox = (uint32_t)req->mailbox,
        .row = row,
        .kind = UIDS_ALL,
        .from_uid = u32_max(req->from_uid, 1),
        .runs_max = uids_runs_for(room),
    };
    uint32_t next = 0;
    SCOPED_UIDSET(gone);
    if (req->since < row->expunge_floor) {
        TRY(missing_uids(&q, &gone, &next));
    } else {
        TRY(history_read(s, q.account, q.mailbox, req->since + planted(PLANT_VANISHED_LATE), row->modseq, &gone));
    }
    if (req->known.len > 0) {
        TRY(within_known(req->known, &gone, &next));
    }
    TRY(method_pack_uids_page(rc->arena, &gone, req->from_uid, room, &answer->vanished, &answer->next_uid));
    if (answer->next_uid == 0) {
        answer->next_uid = next;
    }
    return OK;
}

static enum err vanished_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    const Pb__ReadVanished *req = (const Pb__ReadVanished *)request;
    struct store s = method_store(rc);
    struct account_row acct;
    struct mailbox_row row;
    Pb__ReadVanishedResult answer = PB__READ_VANISHED_RESULT__INIT;
    (void)attach;
    TRY(method_mailbox(&s, req->account, req->mailbox, &acct, &row));
    TRY(vanished_fill(rc, &s, req, &row, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(vanished) = {
    .method = METHOD_VANISHED,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = vanished_run,
};
