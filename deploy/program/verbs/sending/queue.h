/* What the `queue` commands share: the mail that their options select, and walks over it. A walk needs the memory of
 * one page: what its visitor gets, and what that allocates in the arena, lasts for the visit. */
#ifndef DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_H
#define DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_H

#include "deploy/program/verbs/verb.h"
#include "proto/schema/queue_admin.pb-c.h"

#define VERB_QUEUE_STATES (PB__QUEUE_ITEM__STATE__NOTICE + 1)
#define VERB_QUEUE_FILTERS                                                                                             \
    "[--from ADDRESS|DOMAIN] [--to ADDRESS] [--domain DOMAIN] [--site SITE] [--state STATE] [--older AGE] "            \
    "[--accepted-before TIME]"
#define VERB_QUEUE_NO_MESSAGE "no such mail is in the queue (`pillarbox ctl trace ID` says what became of it)"

/* --- options (queue_filter.c) --- */

/* Reads an id and filters, which must be all arguments that are left. Prints what is wrong, and returns the exit
 * status. */
int verb_queue_filter(struct verb *v, const char *what, int argc, char **argv, Pb__QueueFilter *out);
bool verb_queue_filter_is_empty(const Pb__QueueFilter *f);
const char *verb_queue_state_name(Pb__QueueItem__State state);
/* Takes --reason from the arguments, if it is there. Prints what is wrong with it. */
MUST_CHECK bool verb_queue_reason(const char *what, int *argc, char **argv, const char **io_reason);

/* --- walks (queue.c) --- */

/* Visits each shard of accounts, also after one has failed. Prints the failures, and returns the exit status. */
typedef enum err (*verb_shard_visit)(struct verb *v, struct shard_id shard, void *user);
int verb_queue_shards(struct verb *v, const char *what, verb_shard_visit visit, void *user);

/* `page` is the method's result: ReadQueueListResult and ReadQueueStatusResult. */
typedef enum err (*verb_page_visit)(struct verb *v, struct shard_id shard, const void *page, void *user);
MUST_CHECK enum err verb_queue_parcels(struct verb *v, struct shard_id shard, Pb__QueueFilter *filter,
                                       verb_page_visit visit, void *user);
MUST_CHECK enum err verb_queue_holds(struct verb *v, struct shard_id shard, verb_page_visit visit, void *user);

struct verb_queue_counts {
    uint64_t recipients[VERB_QUEUE_STATES]; /* by state; under ANY all that have still to leave, so without notices */
    uint64_t oldest_ms;                     /* 0: there is nothing */
};

/* Adds the mail of an account, or with account 0 that of the shard. */
MUST_CHECK enum err verb_queue_count(struct verb *v, struct shard_id shard, struct account_id account,
                                     struct verb_queue_counts *io);
/* Hold an account, and stop a shard's queue. Without a reason (NULL) they release and start. The second resets the
 * arena. */
MUST_CHECK enum err verb_queue_hold_account(struct verb *v, struct shard_id shard, struct account_id account,
                                            const char *user, const char *reason);
MUST_CHECK enum err verb_queue_stop_shard(struct verb *v, struct shard_id shard, const char *reason);

/* --- output (queue_print.c) --- */

/* Prints the parcels that fit, by `print` or, if that is NULL, as a list (ctl_out.h). *out_n: how many. Returns the
 * exit status; the shards that answer are printed in any case. */
typedef void (*verb_item_print)(const Pb__QueueItem *item, size_t n_before);
int verb_queue_print(struct verb *v, const char *what, Pb__QueueFilter *filter, verb_item_print print, size_t *out_n);
/* "<>" for the null reverse-path. */
const char *verb_queue_sender(const char *sender);
/* "mx.example said: 550 5.1.1 ..."; empty for NULL. */
#define VERB_QUEUE_REPLY_BYTES 2048
const char *verb_queue_reply(const Pb__QueueReply *reply, char out[VERB_QUEUE_REPLY_BYTES]);
const Pb__QueueReply *verb_queue_reply_or_empty(const Pb__QueueReply *reply);
/* Why it has not left: the reason of its hold, its last reply, or "-". */
const char *verb_queue_why(const Pb__QueueItem *item, char out[VERB_QUEUE_REPLY_BYTES]);
void verb_queue_time(uint64_t ms);

/* --- changes (queue_change.c) --- */

/* All of hold, release, retry, drop or bounce. Returns the exit status. */
int verb_queue_change(struct verb *v, Pb__OpQueueChange__How how, int argc, char **argv);

/* --- held accounts (queue_release.c) --- */

/* Releases the held accounts that `from` names: a user, a domain or, when empty, all. Returns the exit status. */
int verb_queue_release_accounts(struct verb *v, const char *from, uint64_t *out_n);

#endif /* DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_H */
