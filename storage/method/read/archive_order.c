/* ReadArchiveOrder: gives this node's archiver an order, or says how far that is. */
#include "storage/archive/archive_orders.h"
#include "storage/method/read.h"

static enum err archive_order_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                  struct buf *attach)
{
    (void)attach;
    if (rc->archive_orders == NULL) {
        return ERR_UNSUPPORTED;
    }
    return archive_orders_answer(rc->archive_orders, rc->shard, (const void *)request, rc->now_ms, meta);
}

STORAGE_METHOD(archive_order) = {
    .method = METHOD_ARCHIVE_ORDER,
    .run = archive_order_run,
};
