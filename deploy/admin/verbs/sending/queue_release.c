/* Releasing held accounts. Their shards reset their own counters. A total that has held one is reset from here, if the
 * release names all who count in it: the domain, or everybody. */
#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "proto/message/mail_address.h"
#include "storage/directory/send_totals.h"
#include "storage/queue/queue_filter.h"

struct release {
    const char *from;
    uint64_t accounts;
    bool total_stays;
};

static enum err total_reset(struct verb *v, const Pb__QueueHeldAccount *held, struct release *r)
{
    Pb__OpSendCount op = PB__OP_SEND_COUNT__INIT;
    Pb__QueueLimits any = PB__QUEUE_LIMITS__INIT;
    if (!mail_address_has_at(slice_str(held->name)) || strstr(held->reason, DIR_SEND_TOTAL_WORDS) == NULL) {
        return OK;
    }
    bool everybody = r->from[0] == '\0';
    bool by_cluster = slice_istarts_with(slice_str(held->reason), DIR_SEND_TOTAL_CLUSTER_WORDS);
    if (mail_address_has_at(slice_str(r->from)) || (by_cluster && !everybody)) {
        r->total_stays = true;
        return OK;
    }
    op.what = PB__OP_SEND_COUNT__WHAT__RESET;
    op.domain = (char *)(uintptr_t)mail_address_domain(held->name);
    op.domain_limits = &any;
    if (by_cluster) {
        op.cluster_limits = &any;
        verb_audit(v, "*", "", "total=reset");
    }
    verb_audit(v, op.domain, "", "total=reset");
    return verb_directory_call(v, rpc_send_count(&op, NULL));
}

static enum err release_account(struct verb *v, struct shard_id shard, const Pb__QueueHeldAccount *held,
                                struct release *r)
{
    struct account_id account = {held->account};
    struct verb_queue_counts counts = {.oldest_ms = 0};
    TRY(verb_queue_count(v, shard, account, &counts));
    TRY(total_reset(v, held, r));
    TRY(verb_queue_hold_account(v, shard, account, held->name, NULL));
    r->accounts++;
    const uint64_t recipients = counts.recipients[PB__QUEUE_ITEM__STATE__ANY];
    VERB_ROW(v, {"user", .text = held->name}, {"recipients", .number = recipients});
    verb_say(
        v, CODED("queue.account_released address recipients", "account released: %s (queued recipients: %" PRIu64 ")"),
        verb_safe(&v->arena, held->name), recipients);
    return OK;
}

static enum err release_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueStatusResult *status = page;
    struct release *r = user;
    for (size_t i = 0; i < status->n_held; i++) {
        if (r->from[0] == '\0' || queue_filter_from(&v->arena, r->from, status->held[i]->name)) {
            TRY(release_account(v, shard, status->held[i], r));
        }
    }
    return OK;
}

static enum err release_shard(struct verb *v, struct shard_id shard, void *user)
{
    return verb_queue_holds(v, shard, release_page, user);
}

enum err verb_queue_release_accounts(struct verb *v, const char *from, uint64_t *out_n)
{
    struct release r = {.from = from};
    verb_list(v, "released");
    enum err e = verb_queue_shards(v, release_shard, &r);
    if (r.total_stays) {
        verb_warn(v,
                  CODED("queue.may_hold_again",
                        "the account's next message may be held too. The hold was caused by a sending limit that all "
                        "users of the domain or the cluster share, and the count for that limit is not reset when an "
                        "account is released (see `pillarbox ctl limit show`)"));
    }
    *out_n = r.accounts;
    return e;
}
