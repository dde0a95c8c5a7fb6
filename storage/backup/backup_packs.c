#include "storage/backup/backup_packs.h"

#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "replication/offline/load.h"
#include "storage/apply/backup_entries.h"
#include "storage/mailbox/archive_location.h"
#include "storage/mailbox/moving.h"

#define OWNER_KEY_BYTES 9 /* SHARD_ACCOUNTS and the account's id. */
#define OP_ARENA_BYTES (256 * REPL_ENTRY_BYTES_MAX)

/* The key starts with the account's table. */
static void pack_row_visit(struct slice key, struct slice value, const struct backup_pack_visitor *v)
{
    struct archive_pack row;
    if (key.n < 2 || key.p[0] != ACCOUNT_ARCHIVE || key.p[1] != ARCHIVE_PACKS || value.n != sizeof(row)) {
        return;
    }
    memcpy(&row, value.p, sizeof(row));
    struct backup_pack pack = {.name = row.name, .bytes = row.bytes, .is_needed = row.emails > 0, .has_sha256 = true};
    memcpy(pack.sha256, row.sha256, sizeof(pack.sha256));
    v->visit(v->ctx, &pack);
}

enum err backup_packs_in_rows(struct slice rows, const struct backup_pack_visitor *v)
{
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        if (row.letter == 'S' && !row.gone && row.key.n > OWNER_KEY_BYTES && row.key.p[0] == SHARD_ACCOUNTS) {
            pack_row_visit(slice_sub(row.key, OWNER_KEY_BYTES, row.key.n), row.value, v);
        }
    }
    return OK;
}

static void pack_arrival_visit(const Pb__OpArriveRows *op, const struct backup_pack_visitor *v)
{
    struct moving_row row;
    for (struct slice page = pb_slice(op->rows); page.n > 0 && moving_row_take(&page, &row) == OK;) {
        pack_row_visit(row.key, row.value, v);
    }
}

static void pack_opening_visit(const Pb__OpArchivePack *op, const struct backup_pack_visitor *v)
{
    struct backup_pack pack = {.bytes = op->bytes, .has_sha256 = true};
    if (op->sha256.len == sizeof(pack.sha256) && archive_name_make(op->account, pb_slice(op->pack), &pack.name) == OK) {
        memcpy(pack.sha256, op->sha256.data, sizeof(pack.sha256));
        v->visit(v->ctx, &pack);
    }
}

static void pack_email_visit(const Pb__OpArchiveEmail *op, const struct backup_pack_visitor *v)
{
    struct backup_pack pack = {.is_needed = true};
    if (op->location != NULL && archive_name_make(op->account, pb_slice(op->location->pack), &pack.name) == OK) {
        pack.bytes = op->location->pack_bytes;
        v->visit(v->ctx, &pack);
    }
}

enum err backup_packs_in_entry(const struct repl_entry *entry, const struct backup_pack_visitor *v)
{
    struct entry_head head;
    struct slice packed;
    ProtobufCMessage *op;
    if (!backup_entry_command(entry, &head, &packed) ||
        (head.method != METHOD_ARCHIVE_EMAIL && head.method != METHOD_ARCHIVE_PACK &&
         head.method != METHOD_ARRIVE_ROWS)) {
        return OK;
    }
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    const enum err e = pb_unpack(method_info(head.method)->request, packed, &arena, &op);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (head.method == METHOD_ARCHIVE_EMAIL) {
        pack_email_visit((const void *)op, v);
    } else if (head.method == METHOD_ARCHIVE_PACK) {
        pack_opening_visit((const void *)op, v);
    } else {
        pack_arrival_visit((const void *)op, v);
    }
    return OK;
}
