/* ReadDigests: a page of a mailbox's messages, each with a digest that its copies share. ERR_NOTFOUND. */
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/message.h"
#include "storage/method/read.h"

/* Copies and archiving leave the stored record as it is. The body may lie in a bucket, and is not read. */
static enum err message_digest(struct email_reader *reader, uint64_t seed, const struct message_row *row, uint64_t *out)
{
    struct email_row email;
    struct slice record;
    uint8_t key[16];
    TRY(email_reader_stored(reader, row->email, &email, &record));
    put_le64(key, seed ^ email_bytes(&email));
    put_le64(key + 8, (uint64_t)row->internal_s);
    *out = siphash24(key, record.p, record.n);
    return OK;
}

static enum err page_fill(const struct store *s, const Pb__ReadDigests *req, Pb__ReadDigestsResult *io)
{
    const struct account_id account = {req->account};
    SCOPED_UIDSET(all);
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    SCOPED(email_reader_close) struct email_reader reader = {.store = NULL};
    TRY(uidset_add_range(&all, 1, u32_max(io->uidnext, 1)));
    TRY(message_walk_open(&walk, s, account, (uint32_t)req->mailbox, &all, u32_max(req->from_uid, 1)));
    TRY(email_reader_open(&reader, s, account));
    for (;;) {
        struct message_row row;
        uint32_t uid;
        const enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (io->n_uids == OP_UIDS_MAX) {
            io->next_uid = uid;
            return OK;
        }
        io->uids[io->n_uids++] = uid;
        io->sizes[io->n_sizes++] = row.size;
        TRY(message_digest(&reader, req->seed, &row, &io->digests[io->n_digests++]));
    }
}

static enum err digests_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadDigests *req = (const Pb__ReadDigests *)request;
    struct store s = method_store(rc);
    struct account_row account;
    struct mailbox_row mailbox;
    uint32_t uids[OP_UIDS_MAX];
    uint32_t sizes[OP_UIDS_MAX];
    uint64_t digests[OP_UIDS_MAX];
    Pb__ReadDigestsResult page = PB__READ_DIGESTS_RESULT__INIT;
    (void)attach;
    TRY(method_mailbox(&s, req->account, req->mailbox, &account, &mailbox));
    page.uidnext = mailbox.uidnext;
    page.uids = uids;
    page.sizes = sizes;
    page.digests = digests;
    TRY(page_fill(&s, req, &page));
    return pb_pack(&page.base, meta);
}

STORAGE_METHOD(digests) = {
    .method = METHOD_DIGESTS,
    .run = digests_run,
};
