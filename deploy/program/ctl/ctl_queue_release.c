/* Releasing held accounts. Their shards reset their own counters. A total that has held one is reset from here, if the
 * release names all who count in it: the domain, or everybody. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/message/mail_address.h"
#include "storage/directory/send_totals.h"
#include "storage/queue/queue_filter.h"

struct release {
    const char *from;
    uint64_t accounts;
    bool total_stays;
};

static enum err total_reset(struct ctl *c, const Pb__QueueHeldAccount *held, struct release *r)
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
        ctl_audit(c, "*", "", "total=reset");
    }
    ctl_audit(c, op.domain, "", "total=reset");
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_SEND_COUNT, &op.base, NULL);
}

static enum err release_account(struct ctl *c, struct shard_id shard, const Pb__QueueHeldAccount *held,
                                struct release *r)
{
    struct account_id account = {held->account};
    struct ctl_queue_counts counts = {.oldest_ms = 0};
    TRY(ctl_queue_count(c, shard, account, &counts));
    TRY(total_reset(c, held, r));
    TRY(ctl_queue_hold_account(c, shard, account, held->name, NULL));
    r->accounts++;
    if (ctl_out_form(c) != CTL_JSON) {
        fputs("account released: ", stdout);
        ctl_text(held->name);
        printf(" (queued recipients: %" PRIu64 ")\n", counts.recipients[PB__QUEUE_ITEM__STATE__ANY]);
    }
    return OK;
}

static enum err release_page(struct ctl *c, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueStatusResult *status = page;
    struct release *r = user;
    for (size_t i = 0; i < status->n_held; i++) {
        if (r->from[0] == '\0' || queue_filter_from(&c->arena, r->from, status->held[i]->name)) {
            TRY(release_account(c, shard, status->held[i], r));
        }
    }
    return OK;
}

static enum err release_shard(struct ctl *c, struct shard_id shard, void *user)
{
    return ctl_queue_holds(c, shard, release_page, user);
}

int ctl_queue_release_accounts(struct ctl *c, const char *from, uint64_t *out_n)
{
    struct release r = {.from = from};
    int status = ctl_queue_shards(c, "queue release", release_shard, &r);
    if (r.total_stays) {
        fputs("pillarbox ctl: queue release: the total that caused the hold goes on counting, and may hold the next "
              "message too (see `pillarbox ctl limit show`)\n",
              stderr);
    }
    *out_n = r.accounts;
    return status;
}
