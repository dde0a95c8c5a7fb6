/* The dispatcher's state, and what its files ask of each other. Times are monotonic unless their name says "wall". */
#ifndef STORAGE_DISPATCH_DISPATCH_INTERNAL_H
#define STORAGE_DISPATCH_DISPATCH_INTERNAL_H

#include "proto/base/hmap.h"
#include "proto/base/rng.h"
#include "storage/dispatch/census.h"
#include "storage/dispatch/offer.h"
#include "storage/dispatch/pick.h"

#define RELAYS_MAX 1024
#define EXPRESS_MAX 64 /* backlogs of a shard */
#define SWEEP_ACCOUNTS 64

/* A site for which a shard may have parcels that are due. Other sites are not in memory. */
struct backlog {
    struct hmap_node node;
    struct list link; /* in its owner's line, or in a room that is full; in none while there is no relay */
    struct dispatch_shard *shard;
    uint64_t site;
    bool express;
    struct pick_turns turns;
};

/* The backlogs of one shard that one relay owns. Its two lists take turns. */
struct line {
    struct list express;
    struct list ordinary;
    bool ordinary_next;
};

/* How many parcels a relay takes of one site. */
struct room {
    struct hmap_node node; /* its hash is the site */
    uint32_t given;        /* by the relay's last call */
    uint32_t used;         /* by leases that are proposed */
    struct list waiting;   /* backlogs that found it full */
};

/* A relay, as far as this node knows it. */
struct taker {
    uint64_t id;
    uint32_t knows;
    uint32_t lease_ms;
    bool leaving;
    bool local_only; /* it sends nothing to other servers */
    bool drawn;
    void *call; /* that waits; NULL: none */
    uint64_t got;
    uint64_t called_ms;
    uint64_t answer_ms;     /* when the call is answered at the latest, or when the last one was */
    uint64_t full_since_ms; /* it has given no room since; DISPATCH_NEVER: it has room */
    uint32_t given;         /* room in all, as in struct room */
    uint32_t used;
    bool counted; /* `used` is up to date, here and in its rooms */
    struct hmap rooms;
    uint32_t proposals; /* of leases for it that are under way */
    struct list leased; /* offers that wait for a call */
    struct list sent;   /* offers of the last batch, until a call says that it has arrived */
    uint64_t batch;
    struct line lines[]; /* by shard */
};

/* The OpQueueBegin of a shard that is under way. */
struct leasing {
    struct taker *holder; /* NULL: there is none */
    struct list offers;
    uint64_t proposed_ms;
    bool stalled; /* it takes so long that its room has gone to other shards */
};

struct finder {
    bool walking;
    uint64_t last_site;
    uint64_t sites;       /* that this walk has seen */
    uint64_t due_wall_ms; /* of the first parcel that no backlog covers */
    uint64_t rest_until_ms;
};

struct watch {
    struct watched *leases; /* in the order of the index */
    size_t n;
    uint64_t round_ms;    /* of the next round */
    uint64_t deadline_ms; /* if that comes later, the watch begins anew */
    uint32_t rest_ms;     /* from the commit of the last round's entry to the next round */
};

/* What a sweep has seen. */
struct swept {
    uint64_t oldest_wall_ms;
    uint64_t local_parcels, remote_parcels; /* that are neither held nor leased */
    struct census_site sites[CENSUS_SITES];
    uint64_t undeliverable; /* parcels */
};

struct sweep {
    bool walking;
    uint64_t due_wall_ms; /* when a parcel has aged; 0: the queue has changed */
    uint64_t rest_until_ms;
    struct swept last;
    /* Of the walk. */
    struct lane_entry next;
    uint64_t rows;
    struct swept seen;
    struct census_site site;                 /* that is being counted */
    struct parcel_id oldest[SWEEP_ACCOUNTS]; /* of some accounts, by their number: later emails need not be read */
};

/* Of each kind but the last, a shard has one under way at most. */
enum proposal_kind { PROPOSAL_LEASE, PROPOSAL_WATCH, PROPOSAL_SWEEP, PROPOSAL_RELEASE };
#define PROPOSAL_KINDS 4

struct dispatch_shard {
    struct shard_id id;
    uint64_t term;            /* 0: not led here */
    uint64_t paused_until_ms; /* after a failure */
    bool proposing[PROPOSAL_KINDS];
    struct hmap backlogs; /* by site */
    uint32_t n_express;
    struct express {
        struct backlog *backlog;
        struct account_id sender;
    } express[EXPRESS_MAX]; /* oldest first */
    struct leasing leasing;
    struct finder finder;
    struct watch watch;
    struct sweep sweep;
    bool totals_changed;
    uint64_t totals_rest_until_ms;
    struct queue_totals totals;
    bool stopped;
};

struct dispatch {
    struct dispatch_host host;
    struct dispatch_time now;
    struct rng rng;    /* seeded: for fair turns, not for secrets */
    uint32_t lease_ms; /* of the last call: pauses are fractions of it */
    bool draining;
    uint64_t batch; /* the last number given */
    struct buf packed;
    uint32_t n_takers;
    struct taker *takers[RELAYS_MAX];
    uint32_t n_drawn;
    uint64_t drawn[RELAYS_MAX];
    uint32_t n_drawn_local; /* those that are local_only have a draw of their own */
    uint64_t drawn_local[RELAYS_MAX];
    size_t n_backlogs;
    uint64_t filled_ms; /* when their number last reached host.backlogs_max */
    uint64_t lease_rest_until_ms;
    uint64_t sweep_rest_until_ms;
    uint32_t *order; /* room for the numbers of all shards */
    uint32_t n_shards;
    struct dispatch_shard shards[];
};

/* Something that is done for each shard that the node leads. */
struct dispatch_job {
    uint64_t (*due_ms)(const struct dispatch *d, const struct dispatch_shard *sh);
    /* A bounded step. After a failure the job is still due. */
    enum err (*step)(struct dispatch *d, struct dispatch_shard *sh, const struct store *s);
};

/* --- host.c --- */

struct queue_report {
    Pb__OpQueueReport op;
    Pb__QueueResult *pointers[QUEUE_BATCH_MAX];
    Pb__QueueResult results[QUEUE_BATCH_MAX];
    Pb__QueueRef refs[QUEUE_BATCH_MAX];
};

void host_report_init(struct queue_report *r);
/* It has fewer than QUEUE_BATCH_MAX results. */
Pb__QueueResult *host_report_add(struct queue_report *r, Pb__QueueResult__What what, Pb__QueueRef ref);
MUST_CHECK enum err host_propose(struct dispatch *d, struct dispatch_shard *sh, enum proposal_kind kind,
                                 const ProtobufCMessage *op);
/* Unless e is OK: tells the host, and leaves the shard alone for a moment. */
void host_check(struct dispatch *d, struct dispatch_shard *sh, enum err e);
/* When the wall clock will show this time, or sooner: it may step. */
uint64_t host_mono_ms(const struct dispatch *d, uint64_t wall_ms);

/* --- takers.c --- */

static inline void line_init(struct line *line)
{
    list_init(&line->express);
    list_init(&line->ordinary);
}

/* Keeps the call when it succeeds. */
MUST_CHECK enum err takers_call(struct dispatch *d, void *call, struct slice request);
/* Answers calls, and draws the owners anew when relays have come or gone. Returns when it is due again. */
uint64_t takers_run(struct dispatch *d);
/* NULL: there is no relay. */
struct taker *takers_owner(const struct dispatch *d, uint64_t site);
void takers_free(struct dispatch *d);

/* --- answer.c --- */

/* Ends the call with the batch that the relay has not got, else with a new one, else without work. */
void answer_with_work(struct dispatch *d, struct taker *t);
void answer_without_work(struct dispatch *d, struct taker *t);
/* Gives up leases that the relay was not told of, and frees their offers. */
void answer_release(struct dispatch *d, const struct taker *t, struct list *offers, uint32_t retry_ms);

/* --- rooms.c --- */

MUST_CHECK enum err rooms_give(struct taker *t, const Pb__ReadQueueTake *request);
MUST_CHECK enum err rooms_get(struct taker *t, uint64_t site, struct room **out);
/* Counts what is used, and puts backlogs back in line where there is room again. */
void rooms_count(struct dispatch *d, struct taker *t);
void rooms_free(struct taker *t);

/* --- backlog.c --- */

/* The site has parcels that are due. NULL: there is no memory for that, and the finder comes back to it. */
struct backlog *backlog_wake(struct dispatch *d, struct dispatch_shard *sh, uint64_t site);
/* The sender has just added to the backlog. */
void backlog_hurry(struct dispatch *d, struct backlog *b, struct account_id sender);
/* Puts it at the end of the owner's line. The owner may be NULL. */
void backlog_line_up(struct backlog *b, struct taker *owner);
/* The owners have changed. */
void backlog_line_up_all(struct dispatch *d);
bool backlog_any(const struct line *line);
/* Takes the next one out of a line that has any. */
struct backlog *backlog_next(struct line *line);
void backlog_free(struct dispatch *d, struct backlog *b);
void backlog_free_ordinary(struct dispatch *d, struct dispatch_shard *sh);
void backlog_free_all(struct dispatch *d, struct dispatch_shard *sh);

/* --- leasing.c --- */

/* Proposes leases for the calls that wait. Returns when it is due again. */
uint64_t leasing_run(struct dispatch *d);
void leasing_done(struct dispatch *d, struct dispatch_shard *sh, enum err status, struct slice result);

/* --- finder.c, takeover.c, sweep.c, census.c --- */

extern const struct dispatch_job finder_job;
extern const struct dispatch_job takeover_job;
extern const struct dispatch_job sweep_job;
extern const struct dispatch_job census_job;

/* Some site of the shard has a parcel that is due then. */
void finder_expect(struct dispatch_shard *sh, uint64_t wall_ms);
/* Forgets how long leases have been watched. */
void takeover_restart(struct dispatch_shard *sh);
/* The shard may have a new lease. */
void takeover_expect(const struct dispatch *d, struct dispatch_shard *sh);
void takeover_done(const struct dispatch *d, struct dispatch_shard *sh, enum err status);

#endif /* STORAGE_DISPATCH_DISPATCH_INTERNAL_H */
