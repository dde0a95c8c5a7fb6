#include "storage/node/jobs/housekeeper/idle_copies.h"

#include "proto/base/kv_scope.h"
#include "proto/base/scope.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define EARLY_MS 60000 /* the entry of the OpPurge is later than the look at the records */
#define KEY_BYTES (8 + sizeof(struct u128))
#define REQUESTS_BYTES_MAX (16 * 1024 * 1024)

/* The request and what it points to. */
struct last_step {
    struct last_step *next;
    Pb__OpCopy op;
    uint8_t copy_id[sizeof(struct u128)];
    uint8_t no_uids; /* an empty set is its count of runs */
};

/* The destination stands in for the source, which the record does not name. ERR_NOTFOUND: it is deleted. */
static enum err last_step_add(const struct store *s, struct slice key, uint32_t mailbox, struct arena *arena,
                              struct last_step **io_list)
{
    const struct account_id account = {get_be64(key.p)};
    struct mailbox_row row;
    SCOPED_BUF(name, NAME_BYTES_MAX + 1);
    TRY(mailbox_get_live(s, account, mailbox, &row));
    TRY(tree_path(s, account, row.node, &name));
    struct last_step *step = arena_zalloc(arena, sizeof(*step));
    char *to = arena_slice_str(arena, buf_slice(&name));
    if (step == NULL || to == NULL) {
        return ERR_NOMEM;
    }
    memcpy(step->copy_id, key.p + 8, sizeof(step->copy_id));
    pb__op_copy__init(&step->op);
    step->op.account = account.v;
    step->op.mailbox = mailbox;
    step->op.uids = (ProtobufCBinaryData){.len = 1, .data = &step->no_uids};
    step->op.to = to;
    step->op.copy_id = (ProtobufCBinaryData){.len = sizeof(step->copy_id), .data = step->copy_id};
    step->op.last = true;
    step->next = *io_list;
    *io_list = step;
    return OK;
}

static enum err record_look(const struct store *s, struct slice key, struct slice value, uint64_t wall_ms,
                            struct arena *arena, struct last_step **io_list)
{
    struct copy_record record;
    struct account_row account;
    if (key.n != KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(copy_record_decode(value, &record));
    if (record.undoing != 0 || !copy_record_due(&record, wall_ms + EARLY_MS, LEVEL_COPY_STEPS)) {
        return OK;
    }
    TRY(account_get(s, (struct account_id){get_be64(key.p)}, &account));
    if (account.state != ACCOUNT_LIVE) {
        return OK;
    }
    return last_step_add(s, key, record.mailbox, arena, io_list);
}

static enum err last_steps_find(const struct worker *by, struct shard_id shard, struct arena *arena,
                                struct last_step **io_list)
{
    const uint64_t wall_ms = clock_wall_ms(by->node->clock);
    struct store s = {.t = NULL};
    struct key prefix;
    struct slice key;
    struct slice value;
    enum err e;
    TRY(worker_led_prefix(by, shard, s.prefix));
    SCOPED_TXN(t);
    TRY(volume_snapshot(by->node->volume, shard, &t));
    s.t = t;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, &s, SHARD_COPIES);
    TRY(scan_open(&sc, &s, &prefix));
    while ((e = scan_next(&sc, &key, &value)) == OK) {
        TRY(store_optional(record_look(&s, key, value, wall_ms, arena, io_list)));
    }
    return store_optional(e);
}

/* These refusals last: the disk is nearly full, the account is remote or frozen, the record is full, or the request is
 * too long for its folder's name. Purges must not wait for that. */
static bool is_lasting(enum err e)
{
    return e == ERR_FULL || e == ERR_LOCKED || e == ERR_LIMIT;
}

enum err idle_copies_complete(const struct worker *by, struct shard_id shard)
{
    struct last_step *list = NULL;
    SCOPED_ARENA(arena, REQUESTS_BYTES_MAX);
    if (node_table_level(by->cluster->table) >= LEVEL_COPY_STEPS) {
        return OK;
    }
    TRY(last_steps_find(by, shard, &arena, &list));
    for (const struct last_step *step = list; step != NULL; step = step->next) {
        struct proposal_spec spec = {.shard = shard, .account = {step->op.account}, .method = METHOD_COPY};
        enum err e = propose_op_and_wait(by, &spec, &step->op.base);
        if (e != OK && !is_lasting(e)) {
            return e;
        }
    }
    return OK;
}
