/* The scheduler's state, and what its files ask of each other. Times are monotonic unless their name says "wall". */
#ifndef STORAGE_SCHEDULER_SCHEDULER_INTERNAL_H
#define STORAGE_SCHEDULER_SCHEDULER_INTERNAL_H

#include "proto/base/hmap.h"
#include "proto/base/rng.h"
#include "storage/scheduler/queue_stats.h"
#include "storage/scheduler/work_item.h"
#include "storage/scheduler/pick.h"

#define RELAYS_MAX 1024
#define RECENT_MAX 64 /* backlogs of a shard */
#define EXPIRY_SCAN_ACCOUNTS 64

/* A site for which a shard may have parcels that are due. Other sites are not in memory. */
struct backlog {
    struct hmap_node node;
    struct list link; /* in its owner's line, or in a room that is full; in none while there is no relay */
    struct scheduler_shard *shard;
    uint64_t site;
    bool recent;
    struct pick_state state;
};

/* The backlogs of one shard that one relay owns. Its two lists take turns. */
struct run_queue {
    struct list recent;
    struct list ordinary;
    bool ordinary_next;
};

/* How many parcels a relay takes of one site. */
struct site_credit {
    struct hmap_node node; /* its hash is the site */
    uint32_t granted;      /* by the relay's last call */
    uint32_t used;         /* by leases that are proposed */
    struct list waiting;   /* backlogs that found it full */
};

/* A relay, as far as this node knows it. */
struct relay_state {
    uint64_t id;
    uint32_t known_flags;
    uint32_t lease_ms;
    bool leaving;
    bool local_only; /* it sends nothing to other servers */
    bool may_own_sites;
    void *call; /* that waits; NULL: none */
    uint64_t last_batch;
    uint64_t called_ms;
    uint64_t answer_ms;     /* when the call is answered at the latest, or when the last one was */
    uint64_t full_since_ms; /* it has given no room since; SCHEDULER_NEVER: it has room */
    uint32_t granted;       /* room in all, as in struct room */
    uint32_t used;
    bool used_is_current; /* `used` is up to date, here and in its rooms */
    struct hmap credit_by_site;
    uint32_t proposals; /* of leases for it that are under way */
    struct list leased; /* offers that wait for a call */
    struct list sent;   /* offers of the last batch, until a call says that it has arrived */
    uint64_t batch;
    struct run_queue run_queues[]; /* by shard */
};

/* The OpQueueBegin of a shard that is under way. */
struct leasing {
    struct relay_state *holder; /* NULL: there is none */
    struct list items;
    uint64_t proposed_ms;
    bool stalled; /* it takes so long that its room has gone to other shards */
};

struct due_scan {
    bool scanning;
    uint64_t last_site;
    uint64_t sites;       /* that this walk has seen */
    uint64_t due_wall_ms; /* of the first parcel that no backlog covers */
    uint64_t not_before_ms;
};

struct lease_watch {
    struct watched_lease *leases; /* in the order of the index */
    size_t n;
    uint64_t round_ms;    /* of the next round */
    uint64_t deadline_ms; /* if that comes later, the watch begins anew */
    uint32_t pause_ms;    /* from the commit of the last round's entry to the next round */
};

/* What a sweep has seen. */
struct expiry_scan_stats {
    uint64_t oldest_wall_ms;
    uint64_t local_parcels, remote_parcels; /* that are neither held nor leased */
    struct queue_stats_site sites[QUEUE_STATS_SITES];
    uint64_t undeliverable; /* parcels */
};

struct expiry_scan {
    bool scanning;
    uint64_t due_wall_ms; /* when a parcel has aged; 0: the queue has changed */
    uint64_t not_before_ms;
    struct expiry_scan_stats last;
    /* Of the walk. */
    struct queue_index_entry next;
    uint64_t rows;
    struct expiry_scan_stats seen;
    struct queue_stats_site site; /* that is being counted */
    struct parcel_id
        oldest[EXPIRY_SCAN_ACCOUNTS]; /* of some accounts, by their number: later emails need not be read */
};

/* Of each kind but the last, a shard has one under way at most. */
enum proposal_kind { PROPOSAL_LEASE, PROPOSAL_WATCH, PROPOSAL_EXPIRY, PROPOSAL_RELEASE };
#define PROPOSAL_KINDS 4

struct scheduler_shard {
    struct shard_id id;
    uint64_t term;            /* 0: not led here */
    uint64_t paused_until_ms; /* after a failure */
    bool proposing[PROPOSAL_KINDS];
    struct hmap backlogs; /* by site */
    uint32_t n_recent;
    struct recent_backlog {
        struct backlog *backlog;
        struct account_id sender;
    } recent[RECENT_MAX]; /* oldest first */
    struct leasing leasing;
    struct due_scan due_scan;
    struct lease_watch watch;
    struct expiry_scan expiry_scan;
    bool totals_changed;
    uint64_t totals_not_before_ms;
    struct queue_totals totals;
    bool stopped;
};

struct scheduler {
    struct scheduler_host host;
    struct scheduler_time now;
    struct rng rng;    /* seeded: for fair turns, not for secrets */
    uint32_t lease_ms; /* of the last call: pauses are fractions of it */
    bool draining;
    uint64_t batch; /* the last number given */
    struct buf packed;
    uint32_t n_relays;
    struct relay_state *relays[RELAYS_MAX];
    uint32_t n_owners;
    uint64_t owners[RELAYS_MAX];
    uint32_t n_owners_local; /* those that are local_only have a draw of their own */
    uint64_t owners_local[RELAYS_MAX];
    size_t n_backlogs;
    uint64_t filled_ms; /* when their number last reached host.backlogs_max */
    uint64_t lease_not_before_ms;
    uint64_t expiry_scan_not_before_ms;
    uint32_t *order; /* room for the numbers of all shards */
    uint32_t n_shards;
    struct scheduler_shard shards[];
};

/* Something that is done for each shard that the node leads. */
struct scheduler_job {
    uint64_t (*due_ms)(const struct scheduler *sched, const struct scheduler_shard *sh);
    /* A bounded step. After a failure the job is still due. */
    enum err (*step)(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s);
};

/* --- host.c --- */

struct result_list {
    Pb__OpQueueReport op;
    Pb__QueueResult *pointers[QUEUE_BATCH_MAX];
    Pb__QueueResult items[QUEUE_BATCH_MAX];
    Pb__QueueRef refs[QUEUE_BATCH_MAX];
};

void result_list_init(struct result_list *r);
/* It has fewer than QUEUE_BATCH_MAX results. */
Pb__QueueResult *result_list_add(struct result_list *r, Pb__QueueResult__What what, Pb__QueueRef ref);
MUST_CHECK enum err host_propose(struct scheduler *sched, struct scheduler_shard *sh, enum proposal_kind kind,
                                 const ProtobufCMessage *op);
/* Unless e is OK: tells the host, and leaves the shard alone for a moment. */
void host_check(struct scheduler *sched, struct scheduler_shard *sh, enum err e);
/* When the wall clock will show this time, or sooner: it may step. */
uint64_t host_mono_ms(const struct scheduler *sched, uint64_t wall_ms);

/* --- relay_table.c --- */

static inline void run_queue_init(struct run_queue *queue)
{
    list_init(&queue->recent);
    list_init(&queue->ordinary);
}

/* Keeps the call when it succeeds. */
MUST_CHECK enum err relay_table_call(struct scheduler *sched, void *call, struct slice request);
/* Answers calls, and draws the owners anew when relays have come or gone. Returns when it is due again. */
uint64_t relay_table_run(struct scheduler *sched);
/* NULL: there is no relay. */
struct relay_state *relay_table_owner(const struct scheduler *sched, uint64_t site);
void relay_table_free(struct scheduler *sched);

/* --- answer.c --- */

/* Ends the call with the batch that the relay has not got, else with a new one, else without work. */
void batch_answer(struct scheduler *sched, struct relay_state *relay);
void batch_answer_empty(struct scheduler *sched, struct relay_state *relay);
/* Gives up leases that the relay was not told of, and frees their offers. */
void batch_release(struct scheduler *sched, const struct relay_state *relay, struct list *items, uint32_t retry_ms);

/* --- rooms.c --- */

MUST_CHECK enum err credit_grant(struct relay_state *relay, const Pb__ReadQueueTake *request);
MUST_CHECK enum err credit_of_site(struct relay_state *relay, uint64_t site, struct site_credit **out);
/* Counts what is used, and puts backlogs back in line where there is room again. */
void credit_count(struct scheduler *sched, struct relay_state *relay);
void credit_free(struct relay_state *relay);

/* --- backlog.c --- */

/* The site has parcels that are due. NULL: there is no memory for that, and the finder comes back to it. */
struct backlog *backlog_activate(struct scheduler *sched, struct scheduler_shard *sh, uint64_t site);
/* The sender has just added to the backlog. */
void backlog_mark_recent(struct scheduler *sched, struct backlog *b, struct account_id sender);
/* Puts it at the end of the owner's line. The owner may be NULL. */
void backlog_enqueue(struct backlog *b, struct relay_state *owner);
/* The owners have changed. */
void backlog_requeue_all(struct scheduler *sched);
bool run_queue_has_any(const struct run_queue *queue);
/* Takes the next one out of a line that has any. */
struct backlog *run_queue_pop(struct run_queue *queue);
void backlog_free(struct scheduler *sched, struct backlog *b);
void backlog_free_ordinary(struct scheduler *sched, struct scheduler_shard *sh);
void backlog_free_all(struct scheduler *sched, struct scheduler_shard *sh);

/* --- leasing.c --- */

/* Proposes leases for the calls that wait. Returns when it is due again. */
uint64_t leasing_run(struct scheduler *sched);
void leasing_done(struct scheduler *sched, struct scheduler_shard *sh, enum err status, struct slice result);

/* --- finder.c, takeover.c, sweep.c, census.c --- */

extern const struct scheduler_job due_scan_job;
extern const struct scheduler_job lease_watch_job;
extern const struct scheduler_job expiry_scan_job;
extern const struct scheduler_job queue_stats_job;

/* Some site of the shard has a parcel that is due then. */
void due_scan_expect(struct scheduler_shard *sh, uint64_t wall_ms);
/* Forgets how long leases have been watched. */
void lease_watch_restart(struct scheduler_shard *sh);
/* The shard may have a new lease. */
void lease_watch_expect(const struct scheduler *sched, struct scheduler_shard *sh);
void lease_watch_done(const struct scheduler *sched, struct scheduler_shard *sh, enum err status);

#endif /* STORAGE_SCHEDULER_SCHEDULER_INTERNAL_H */
