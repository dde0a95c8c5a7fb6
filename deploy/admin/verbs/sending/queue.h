/* What the `queue` verbs share: the mail that their parameters select, and walks over it. A walk needs the memory of
 * one page: what its visitor gets, and what that allocates in the arena, lasts for the visit. */
#pragma once

#include "deploy/admin/verbs/sending/route.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/schema/queue_admin.pb-c.h"

#define VERB_QUEUE_STATES (PB__QUEUE_ITEM__STATE__QUOTA + 1)
#define VERB_QUEUE_NO_MESSAGE                                                                                          \
    PHRASE("no_queued_mail", "no such mail is in the queue (`pillarbox ctl trace ID` shows what happened to it)")

/* --- parameters (queue_filter.c) --- */

typedef enum err verb_queue_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
verb_queue_check verb_queue_id_check, verb_queue_from_check, verb_queue_to_check, verb_queue_site_check,
    verb_queue_state_check, verb_queue_reason_check;

/* A customer may give any name, since storage selects only within its scope. */
// clang-format off
#define VERB_QUEUE_FILTER_PARAMS \
    {"id", PARAM_WORD, PARAM_POSITION | PARAM_UNSCOPED, \
     "Select only the message with this ID.", .check = verb_queue_id_check}, \
    {"from", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, \
     "Select only mail from this sender address or domain.", .label = "ADDRESS|DOMAIN", \
     .check = verb_queue_from_check}, \
    {"to", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, \
     "Select only mail for this recipient address.", .label = "ADDRESS", \
     .check = verb_queue_to_check}, \
    {"domain", PARAM_DOMAIN, PARAM_OPTION | PARAM_STRICT | PARAM_UNSCOPED, \
     "Select only mail for recipients in this domain."}, \
    {"site", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, \
     "Select only mail for this destination site (a smarthost or a set of MX hosts), given by name or number.", \
     .check = verb_queue_site_check}, \
    {"state", PARAM_CHOICE, PARAM_OPTION, "Select only mail in this queue state.", .label = "STATE", \
     .choices = "ready|waiting|sending|held|notice|handoff|scheduled|quota", .check = verb_queue_state_check}, \
    {"kind", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, \
     "Select only these kinds of mail, given as a comma-separated list of `own`, `forwarded`, `notice` and `junk`.", \
     .label = "KINDS", .check = verb_kinds_check}, \
    {"journal", PARAM_FLAG, PARAM_OPTION, \
     "Select only journal copies. Without this option, they are never held, dropped or bounced.", \
     .role = ROLE_PROVIDER}, \
    {"older", PARAM_TIME, PARAM_OPTION, "Select only mail that was accepted at least this long ago.", .label = "AGE"}, \
    {"accepted_before", PARAM_TIME, PARAM_OPTION, \
     "Select only mail that was accepted before this time.", .label = "TIME"}, \
    {"tenant", PARAM_TENANT, PARAM_OPTION, \
     "Select only mail that was sent by this tenant's users.", .label = "TENANT", .role = ROLE_PROVIDER}
#define VERB_QUEUE_REASON_PARAM \
    {"reason", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, \
     "Reason for the change, as one line of text. It is recorded in the mail history.", .label = "TEXT", \
     .check = verb_queue_reason_check}
#define VERB_QUEUE_CHANGE_PARAMS \
    VERB_QUEUE_FILTER_PARAMS, {"all", PARAM_FLAG, PARAM_OPTION, "Select all queued mail."}, VERB_QUEUE_REASON_PARAM
// clang-format on

extern const struct verb_param verb_queue_filter_params[];

/* The mail that VERB_QUEUE_FILTER_PARAMS select, within the caller's scope. */
MUST_CHECK enum err verb_queue_filter(struct verb *v, Pb__QueueFilter *out);
/* The scope does not count. */
bool verb_queue_filter_is_empty(const Pb__QueueFilter *f);
const char *verb_queue_state_name(Pb__QueueItem__State state);

/* --- the caller's scope (queue_scope.c) --- */

/* In the arena; NULL for a caller without one. */
MUST_CHECK enum err verb_queue_scope(struct verb *v, Pb__QueueScope **out);
/* Returns QueueFilter.senders for the parameter `tenant`, in the arena. It names no domains if the tenant has many, and
 * the shards then return the mail of all users. */
MUST_CHECK enum err verb_queue_tenant_scope(struct verb *v, Pb__QueueScope **out);
/* In that case, removes other customers' items from a page. The page's counts stay as they are. */
MUST_CHECK enum err verb_queue_tenant_narrow(struct verb *v, const Pb__QueueFilter *filter,
                                             Pb__ReadQueueListResult *io);

/* --- all shards (queue_shards.c) --- */

/* Visits each shard of accounts, also after one has failed. Reports each failure, and returns the first. */
typedef enum err (*verb_shard_visit)(struct verb *v, struct shard_id shard, void *user);
MUST_CHECK enum err verb_queue_shards(struct verb *v, verb_shard_visit visit, void *user);

/* A read that does without the shards that have no leader, and names them. */
struct verb_queue_read {
    verb_shard_visit visit; /* the caller sets these two */
    void *user;
    uint32_t shards;
    bool *missing; /* by shard; in the arena */
    uint32_t n_missing;
    bool handoffs; /* the cluster can list them */
};
/* Waits some seconds if a shard may be electing its leader. */
MUST_CHECK enum err verb_queue_read_begin(struct verb *v, struct verb_queue_read *r);
/* A verb_shard_visit, which takes the struct. A shard that is missing is no error. */
MUST_CHECK enum err verb_queue_read_shard(struct verb *v, struct shard_id shard, void *read);
/* If a shard was missing, ctl fails. The API marks its result as incomplete, and fails only if all were. */
MUST_CHECK enum err verb_queue_read_end(struct verb *v, const struct verb_queue_read *r);

/* --- walks (queue.c) --- */

/* `page` is the method's result: ReadQueueListResult, ReadQueueStatusResult and ReadTraceResult. */
typedef enum err (*verb_page_visit)(struct verb *v, struct shard_id shard, const void *page, void *user);
MUST_CHECK enum err verb_queue_parcels(struct verb *v, struct shard_id shard, Pb__QueueFilter *filter,
                                       verb_page_visit visit, void *user);
MUST_CHECK enum err verb_queue_holds(struct verb *v, struct shard_id shard, verb_page_visit visit, void *user);
/* These three set the request's `after`. A visit may change its other fields. */
MUST_CHECK enum err verb_queue_pages(struct verb *v, struct shard_id shard, Pb__ReadQueueList *req,
                                     verb_page_visit visit, void *user);
MUST_CHECK enum err verb_queue_handoffs(struct verb *v, struct shard_id shard, Pb__ReadQueueList *req,
                                        verb_page_visit visit, void *user);
MUST_CHECK enum err verb_queue_events(struct verb *v, struct shard_id shard, Pb__ReadTrace *req, verb_page_visit visit,
                                      void *user);

struct verb_queue_counts {
    uint64_t recipients[VERB_QUEUE_STATES]; /* by state; under ANY those of parcels that have still to leave */
    uint64_t oldest_ms;                     /* of the parcels; 0: there is none */
    uint64_t oldest_due_ms;                 /* of the handoffs that are due, likewise */
};
void verb_queue_counts_add(struct verb_queue_counts *counts, const Pb__ReadQueueListResult *r);
MUST_CHECK enum err verb_queue_count_matching(struct verb *v, struct shard_id shard, Pb__QueueFilter *filter,
                                              struct verb_queue_counts *io);
/* Adds the mail of an account, or with account 0 that of the shard. */
MUST_CHECK enum err verb_queue_count(struct verb *v, struct shard_id shard, struct account_id account,
                                     struct verb_queue_counts *io);

/* Hold an account, and stop a shard's queue. Without a reason (NULL) they release and start. The second resets the
 * arena. */
MUST_CHECK enum err verb_queue_hold_account(struct verb *v, struct shard_id shard, struct account_id account,
                                            const char *user, const char *reason);
MUST_CHECK enum err verb_queue_stop_shard(struct verb *v, struct shard_id shard, const char *reason);

/* --- parcels as results (queue_items.c) --- */

extern const struct verb_cell verb_queue_item_cells[];

/* Gives the parcels and handoffs that the parameters select: by `say` or, if that is NULL, as rows. Those of the shards
 * that answer are given in any case. *out_n: how many. */
typedef void (*verb_item_say)(struct verb *v, const Pb__QueueItem *item, size_t n_before);
MUST_CHECK enum err verb_queue_items(struct verb *v, verb_item_say say, size_t *out_n);

/* The same for the page that VERB_PAGE_PARAMS ask for. */
MUST_CHECK enum err verb_queue_items_page(struct verb *v, verb_item_say say);

/* "<>" for the null reverse-path. */
const char *verb_queue_sender(const char *sender);
/* "mx.example said: 550 5.1.1 ..."; empty for NULL. */
#define VERB_QUEUE_REPLY_BYTES 2048
const char *verb_queue_reply(const Pb__QueueReply *reply, char out[VERB_QUEUE_REPLY_BYTES]);
const Pb__QueueReply *verb_queue_reply_or_empty(const Pb__QueueReply *reply);
/* Why it has not left: the reason of its hold, its last reply, or "-". */
const char *verb_queue_why(const Pb__QueueItem *item, char out[VERB_QUEUE_REPLY_BYTES]);
/* In local time. */
const char *verb_queue_time(uint64_t ms, char out[32]);

/* --- changes (queue_change.c) --- */

#define VERB_QUEUE_CHANGE_USAGE "(ID | FILTER... | --all) [--reason TEXT] [--json]"
extern const struct verb_param verb_queue_change_params[];
extern const struct verb_cell verb_queue_change_fields[];

/* All of hold, release, retry, drop or bounce. */
MUST_CHECK enum err verb_queue_change(struct verb *v, Pb__OpQueueChange__How how);

/* --- the mail of a stolen account (queue_stolen.c) --- */

#define VERB_QUEUE_STOLEN_REASON "the account was stolen, and has been secured"

/* Numbers of recipients. */
struct verb_queue_stolen {
    uint64_t held;   /* also those that were held before */
    uint64_t unheld; /* local mailboxes that wait for a copy from the user's forward, and will get it */
};

/* Holds what the user has sent, scheduled or forwarded, but not the account: later mail leaves, and no sending limit
 * starts anew. */
MUST_CHECK enum err verb_queue_hold_stolen(struct verb *v, const struct account_ref *user, bool dry_run,
                                           struct verb_queue_stolen *out);

/* --- held tenants (queue_tenant.c) --- */

/* Refuses a customer whose tenant is on hold. Commands that could delete or disown the tenant's mail call it first.
 * param may be NULL. */
MUST_CHECK enum err verb_queue_tenant_guard(struct verb *v, const char *param);

extern const struct verb_cell verb_queue_held_tenant_cells[];
/* Emits a row for each held tenant within the caller's scope. */
MUST_CHECK enum err verb_queue_held_tenants_emit(struct verb *v);

/* --- held accounts (queue_release.c) --- */

/* Releases the held accounts that `from` names: a user, a domain or, when empty, all. Gives the list "released", and
 * reports its failures. */
MUST_CHECK enum err verb_queue_release_accounts(struct verb *v, const char *from, uint64_t *out_n);
