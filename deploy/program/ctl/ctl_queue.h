/* What the `queue` commands share: the mail that their options select, and walks over it. A walk needs the memory of
 * one page: what its visitor gets, and what that allocates in the arena, lasts for the visit. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_QUEUE_H
#define DEPLOY_PROGRAM_CTL_CTL_QUEUE_H

#include "deploy/program/ctl/ctl.h"
#include "proto/schema/queue_admin.pb-c.h"

#define CTL_QUEUE_STATES (PB__QUEUE_ITEM__STATE__NOTICE + 1)
#define CTL_QUEUE_FILTERS                                                                                              \
    "[--from ADDRESS|DOMAIN] [--to ADDRESS] [--domain DOMAIN] [--site SITE] [--state STATE] [--older AGE] "            \
    "[--accepted-before TIME]"
#define CTL_QUEUE_NO_MESSAGE "no such mail is in the queue (`pillarbox ctl trace ID` says what became of it)"

/* --- options (ctl_queue_filter.c) --- */

/* Reads an id and filters, which must be all arguments that are left. Prints what is wrong, and returns the exit
 * status. */
int ctl_queue_filter(struct ctl *c, const char *what, int argc, char **argv, Pb__QueueFilter *out);
bool ctl_queue_filter_is_empty(const Pb__QueueFilter *f);
const char *ctl_queue_state_name(Pb__QueueItem__State state);
/* Takes --reason from the arguments, if it is there. Prints what is wrong with it. */
MUST_CHECK bool ctl_queue_reason(const char *what, int *argc, char **argv, const char **io_reason);

/* --- walks (ctl_queue.c) --- */

/* Visits each shard of accounts, also after one has failed. Prints the failures, and returns the exit status. */
typedef enum err (*ctl_shard_visit)(struct ctl *c, struct shard_id shard, void *user);
int ctl_queue_shards(struct ctl *c, const char *what, ctl_shard_visit visit, void *user);

/* `page` is the method's result: ReadQueueListResult and ReadQueueStatusResult. */
typedef enum err (*ctl_page_visit)(struct ctl *c, struct shard_id shard, const void *page, void *user);
MUST_CHECK enum err ctl_queue_parcels(struct ctl *c, struct shard_id shard, Pb__QueueFilter *filter,
                                      ctl_page_visit visit, void *user);
MUST_CHECK enum err ctl_queue_holds(struct ctl *c, struct shard_id shard, ctl_page_visit visit, void *user);

struct ctl_queue_counts {
    uint64_t recipients[CTL_QUEUE_STATES]; /* by state; under ANY all that have still to leave, so without notices */
    uint64_t oldest_ms;                    /* 0: there is nothing */
};

/* Adds the mail of an account, or with account 0 that of the shard. */
MUST_CHECK enum err ctl_queue_count(struct ctl *c, struct shard_id shard, struct account_id account,
                                    struct ctl_queue_counts *io);
/* Hold an account, and stop a shard's queue. Without a reason (NULL) they release and start. The second resets the
 * arena. */
MUST_CHECK enum err ctl_queue_hold_account(struct ctl *c, struct shard_id shard, struct account_id account,
                                           const char *user, const char *reason);
MUST_CHECK enum err ctl_queue_stop_shard(struct ctl *c, struct shard_id shard, const char *reason);

/* --- output (ctl_queue_print.c) --- */

/* Prints the parcels that fit, by `print` or, if that is NULL, as a list (ctl_out.h). *out_n: how many. Returns the
 * exit status; the shards that answer are printed in any case. */
typedef void (*ctl_item_print)(const Pb__QueueItem *item, size_t n_before);
int ctl_queue_print(struct ctl *c, const char *what, Pb__QueueFilter *filter, ctl_item_print print, size_t *out_n);
/* "<>" for the null reverse-path. */
const char *ctl_queue_sender(const char *sender);
/* "mx.example said: 550 5.1.1 ..."; empty for NULL. */
#define CTL_QUEUE_REPLY_BYTES 2048
const char *ctl_queue_reply(const Pb__QueueReply *reply, char out[CTL_QUEUE_REPLY_BYTES]);
const Pb__QueueReply *ctl_queue_reply_or_empty(const Pb__QueueReply *reply);
/* Why it has not left: the reason of its hold, its last reply, or "-". */
const char *ctl_queue_why(const Pb__QueueItem *item, char out[CTL_QUEUE_REPLY_BYTES]);
void ctl_queue_time(uint64_t ms);

/* --- changes (ctl_queue_change.c) --- */

/* All of hold, release, retry, drop or bounce. Returns the exit status. */
int ctl_queue_change(struct ctl *c, Pb__OpQueueChange__How how, int argc, char **argv);

/* --- held accounts (ctl_queue_release.c) --- */

/* Releases the held accounts that `from` names: a user, a domain or, when empty, all. Returns the exit status. */
int ctl_queue_release_accounts(struct ctl *c, const char *from, uint64_t *out_n);

#endif /* DEPLOY_PROGRAM_CTL_CTL_QUEUE_H */
