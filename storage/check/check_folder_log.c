/* The folder log: each event can be read and lies above the floor, and the head has their bytes. */
#include "proto/base/scope.h"
#include "proto/schema/folder_changes.pb-c.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/folder_log.h"
#include "storage/mailbox/pb.h"

struct log_check {
    struct check_account *a;
    struct folder_log_head head;
    uint64_t bytes;
};

static enum err event_check(const struct store *s, const struct key *prefix, struct slice rest)
{
    struct key k = *prefix;
    ProtobufCMessage *event;
    SCOPED_BUF(packed, SIZE_MAX / 2);
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    key_bytes(&k, rest.p, rest.n - 2);
    TRY(store_required(store_get_long(s, &k, &packed)));
    TRY(pb_unpack_stored(&pb__folder_event__descriptor, buf_slice(&packed), &arena, &event));
    if (((const Pb__FolderEvent *)(const void *)event)->folder == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err log_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct log_check *c = ctx;
    if (rest.n == 0) {
        return folder_log_head_get(&c->a->run->store, c->a->id, &c->head);
    }
    c->bytes += value.n + FOLDER_LOG_ROW_BYTES;
    if (rest.n != FOLDER_LOG_KEY_BYTES || get_be64(rest.p) <= c->head.floor || get_be64(rest.p) > c->a->row.modseq) {
        check_problem_row(c->a->run, prefix, rest,
                          "an entry in the log of folder changes is outside that log's MODSEQ range");
        return OK;
    }
    return event_check(&c->a->run->store, prefix, rest);
}

enum err check_folder_log(struct check_account *a)
{
    struct key k;
    struct log_check c = {.a = a};
    key_account(&k, &a->run->store, a->id, ACCOUNT_FOLDER_LOG);
    TRY(check_walk(a->run, &k, &c, log_row));
    if (c.bytes != c.head.bytes || c.head.floor > a->row.modseq) {
        check_problem(a->run, &k, "the stored totals of the log of folder changes are wrong");
    }
    return OK;
}
