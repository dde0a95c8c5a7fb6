/* What other threads ask of a node's archiver: operators' orders (ReadArchiveOrder), and visits to accounts that are
 * being imported. It is kept in memory only. Any thread, and nothing blocks. */
#pragma once

#include "storage/archive/archive_task.h"

struct archive_orders;

struct archive_order {
    Pb__ReadArchiveOrder asked;
    struct archive_task task;
    enum archive_order_state {
        ARCHIVE_ORDER_NEW,
        ARCHIVE_ORDER_RUNNING,
        ARCHIVE_ORDER_SETTLING,
        ARCHIVE_ORDER_DONE
    } state;
    uint64_t settling_ms; /* since when; wall time */
    uint64_t due_ms;      /* of its next step; monotonic */
    struct archive_report report;
    bool owner;
    uint64_t adopt_from_ms;
};

struct archive_orders_config {
    uint32_t buckets; /* these two are for the answers */
    uint64_t keep_ms;
    void (*added)(void *ctx); /* may be NULL */
    void *ctx;
};

MUST_CHECK enum err archive_orders_new(const struct archive_orders_config *cfg, struct archive_orders **out);
void archive_orders_free(struct archive_orders *o);

/* Adds the order if it is new, and appends its packed ReadArchiveOrderResult. ERR_INVAL, ERR_OVERLOAD. */
MUST_CHECK enum err archive_orders_answer(struct archive_orders *o, struct shard_id shard,
                                          const Pb__ReadArchiveOrder *req, uint64_t now_ms, struct buf *out);
/* With too many accounts it does nothing. A later pass finds their mail. */
void archive_orders_imported(struct archive_orders *o, struct shard_id shard, struct account_id a, uint32_t bytes);
/* Whether an import can expect that the archive makes room, once its buckets answer. */
bool archive_orders_is_packing(const struct archive_orders *o);

/* --- for the archiver's thread --- */

void archive_orders_set_packing(struct archive_orders *o, bool is_packing);
/* Copies the order whose turn it is. Those about the claim come first, and are the only ones unless `any`. */
bool archive_orders_next(struct archive_orders *o, uint64_t now_ms, bool any, struct archive_order *out);
void archive_orders_save(struct archive_orders *o, const struct archive_order *order);
/* Gives the failures of closing a pack to the orders that wait for it. */
void archive_orders_report(struct archive_orders *o, struct shard_id shard, struct account_id a,
                           const struct archive_report *report);
/* Takes an account that has got a pack's worth of mail, or whose import has ended. Sets the task's shard and `only`. */
bool archive_orders_take_import(struct archive_orders *o, uint64_t now_ms, struct archive_task *io);
