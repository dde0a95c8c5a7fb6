/* ReadIndexStatus: how much of this node's mail its full-text index covers, for a page of accounts or for one. */
#include "proto/base/minmax.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/index_switch.h"
#include "storage/method/node_info.h"
#include "storage/method/read.h"
#include "storage/text/indexing/text_index.h"
#include "storage/text/text_query.h"

#define PAGE_ACCOUNTS_MAX 2000

static struct kv *index_of(const struct read_context *rc)
{
    return rc->text == NULL ? NULL : rc->text->index;
}

/* An index that cannot be read covers nothing. */
static struct text_status status_of(struct kv *index, const struct store *s, struct account_id a, uint64_t emails)
{
    struct text_status status;
    if (index == NULL || emails < TEXT_ACCOUNT_EMAILS_MIN || text_index_status(index, s, a, &status) != OK) {
        return (struct text_status){.waiting = emails};
    }
    return status;
}

static enum err account_count(struct kv *index, const struct store *s, struct account_id a,
                              const struct account_row *row, Pb__ReadIndexStatusResult *sum)
{
    uint64_t emails = u64_minus(row->next_email, 1);
    bool off = false;
    if (account_readable(row->state) != OK) {
        return OK;
    }
    TRY(index_switch_get(s, a, &off));
    sum->accounts++;
    sum->accounts_off += off;
    struct text_status status = status_of(index, s, a, emails);
    if (!off && status.segments == 0 && u64_min(emails, row->used_messages) < TEXT_ACCOUNT_EMAILS_MIN) {
        sum->accounts_small++;
        return OK;
    }
    sum->indexed += status.indexed;
    sum->waiting += off ? 0 : status.waiting;
    sum->bytes += status.bytes;
    return OK;
}

/* Counts the shard's accounts from `from` to `last`, as far as the page reaches. */
static enum err shard_count(struct read_context *rc, uint32_t shard, uint64_t from, uint64_t last, uint32_t *io_left,
                            Pb__ReadIndexStatusResult *sum)
{
    struct node_shard_info info = {.here = false};
    struct store s = method_store(rc);
    struct account_id a = {0};
    struct account_row row;
    rc->node->shard(rc->node->ctx, (struct shard_id){shard}, &info);
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    for (; info.here && *io_left > 0; (*io_left)--) {
        enum err e = account_next(&s, from, &a, &row);
        if (e != OK || a.v > last) {
            return store_optional(e);
        }
        TRY(account_count(index_of(rc), &s, a, &row, sum));
        from = a.v + 1;
    }
    if (*io_left == 0) {
        sum->next_shard = shard;
        sum->next_from = from;
    }
    return OK;
}

static enum err page_count(struct read_context *rc, const Pb__ReadIndexStatus *req, Pb__ReadIndexStatusResult *sum)
{
    struct node_facts facts;
    uint32_t left = PAGE_ACCOUNTS_MAX;
    rc->node->facts(rc->node->ctx, &facts);
    if (req->shard > facts.shards) {
        return ERR_NOTFOUND;
    }
    if (req->account != 0) {
        return shard_count(rc, req->shard, req->account, req->account, &left, sum);
    }
    for (uint32_t shard = u32_max(req->shard, 1); shard <= facts.shards && left > 0; shard++) {
        TRY(shard_count(rc, shard, shard == req->shard ? req->from : 1, UINT64_MAX, &left, sum));
    }
    return OK;
}

static enum err index_status_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    Pb__ReadIndexStatusResult answer = PB__READ_INDEX_STATUS_RESULT__INIT;
    struct node_index_info info;
    struct kv_stat stat = {.file_bytes = 0};
    (void)attach;
    if (rc->node == NULL || rc->node->index == NULL) {
        return ERR_UNSUPPORTED;
    }
    rc->node->index(rc->node->ctx, &info);
    if (index_of(rc) != NULL) {
        kv_stat(index_of(rc), &stat);
    }
    answer.state = info.state;
    answer.file_bytes = stat.file_bytes;
    TRY(page_count(rc, (const Pb__ReadIndexStatus *)(const void *)request, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(index_status) = {
    .method = METHOD_INDEX_STATUS,
    .local = true,
    .run = index_status_run,
};
