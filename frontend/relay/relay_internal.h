/* The parts of one relay among themselves. All of it belongs to the relay's thread. README.md shows a parcel's way. */
#ifndef FRONTEND_RELAY_RELAY_INTERNAL_H
#define FRONTEND_RELAY_RELAY_INTERNAL_H

#include <pthread.h>

#include "frontend/backend/backend_node.h"
#include "frontend/net/fiber.h"
#include "frontend/relay/relay_client.h"
#include "frontend/relay/relay_pace.h"
#include "frontend/relay/relay_throttle.h"
#include "frontend/relay/relay_wait.h"
#include "proto/base/hmap.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/rpc/queue_lease.h"
#include "proto/schema/queue.pb-c.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RELAY_DEFERRED PB__QUEUE_OUTCOME__RESULT__DEFERRED
#define RELAY_DELIVERED PB__QUEUE_OUTCOME__RESULT__DELIVERED
#define RELAY_FAILED PB__QUEUE_OUTCOME__RESULT__FAILED

#define RELAY_TROUBLE_RETRY_MS 1000 /* of a parcel for which there is no memory or router now */

#define RELAY_LOOKUPS_MAX 1024 /* parcels in the router at a time */

struct relay_domain;
struct relay_shard;

/* Asks one storage node for work. */
struct relay_poller {
    struct hmap_node by_node;
    struct relay *relay;
    struct fiber *fiber;
    bool running;
    bool answers; /* the last call succeeded */
    uint64_t node;
    uint64_t got;       /* the last batch */
    uint64_t worked_ms; /* when one last had parcels */
    struct buf draw;    /* uint64_t: the relays among which the node draws sites */
    enum err failure;   /* of the last call */
};

#define RELAY_SHARES 1024 /* names that meet in one share its fibers */

/* What one recipient or one sender has of the storing crew. */
struct relay_share {
    uint16_t running, waiting;
};

struct relay_shares {
    struct relay_share recipients[RELAY_SHARES], senders[RELAY_SHARES];
    struct list waiting;
    uint32_t n_waiting;
};

/* What a sender has of a relay, or all senders together. */
struct relay_usage {
    uint32_t parcels, lookups;
    uint32_t connections; /* that carry a parcel */
    uint32_t unproven;    /* those of them to sites that have taken no mail lately */
};

/* The senders of one of our domains. */
struct relay_customer {
    uint64_t id;
    struct hmap_node by_id;
    uint32_t senders, connections;
};

/* A QueueMessage.tenant, while the relay has mail of it for other servers. */
struct relay_sender {
    uint64_t id;
    struct hmap_node by_id;
    struct relay_customer *customer;
    struct relay_usage used;
    struct list unrouted, for_proven, for_unproven; /* parcels that wait for its share of look-ups, or of connections */
    struct list lookup_node, connection_node;
};

struct relay_senders {
    struct hmap by_id, customers;
    struct relay_usage used;
    struct list await_lookup, await_connection; /* senders; some may wait no longer */
};

struct relay {
    struct relay_config config; /* with this thread's share of connections_max */
    uint64_t id;
    struct loop *loop;
    pthread_t thread;
    struct loop_task start_task, drain_task;
    struct rng rng;

    bool draining;
    uint64_t cut_ms;      /* when draining: transactions are cut then */
    bool abandoned;       /* storage has not answered during the drain: nothing more is reported */
    struct list sleepers; /* fibers whose pause a drain ends */

    struct hmap pollers; /* of all nodes that it has seen: parcels point to them */
    unsigned n_polling;
    unsigned n_large_offers; /* open calls that offer more than a few parcels' room */
    struct list parcels;
    size_t n_parcels, parcel_bytes;
    struct relay_crew routing, notifying, storing, counting;
    struct relay_shares shares;
    struct hmap shards, domains, sites;
    struct list active_sites, idle_sites; /* the idle ones oldest first */
    size_t n_idle_sites;

    uint32_t connections;
    struct list couriers;
    struct list idle_couriers; /* their fibers */
    struct relay_senders senders;
    struct relay_throttle throttle;

    uint64_t reached;         /* counts the attempts that reached a server, from 1 */
    uint32_t unreached_sites; /* since the last of them */
    uint64_t aside_until_ms;  /* it reaches nobody, and leaves the work to other relays */
};

/* A site, which is also a lane of the queue. A lane is named after a domain while the domain's site is not known. */
struct relay_site {
    struct relay *relay;
    uint64_t id;
    struct hmap_node by_id;
    struct list node; /* in active_sites or idle_sites */
    bool idle;
    uint64_t used_ms;

    uint32_t backlog; /* parcels from its lane, or for its servers, that have not begun */
    uint32_t guests;  /* those of them from other lanes */
    struct relay_pace pace;
    struct list waiting;        /* parcels for its servers */
    struct route_limits limits; /* of the last one that was first in line */
    bool running;               /* in relay_site_run */
    struct relay_rate rate;
    struct loop_timer timer;

    struct relay_window window;
    uint32_t connections;
    uint32_t busy_connections; /* that carry a parcel */
    struct list idle_couriers; /* the last one used is first, so that the others time out */
    uint64_t proven_until_ms;  /* it has taken mail lately */
    uint64_t unreached_at;     /* relay.reached when it last counted as unreached */

    struct arena failure_arena;
    Pb__QueueReply *failure; /* why it is dead */
    uint64_t failure_reuse;  /* the hop that has refused us; 0: none could be reached */
};

/* What the attempt has brought for one recipient so far. */
struct relay_fate {
    Pb__QueueOutcome__Result result;
    Pb__QueueReply *reply; /* NULL: nothing yet */
    bool final;            /* no further server is tried */
    bool passed_dsn;
    bool ipv6; /* the reply came by IPv6 */
};

struct relay_parcel {
    struct relay *relay;
    struct arena arena; /* for all that it points to */
    size_t bytes;       /* counted in relay.parcel_bytes */
    struct list of_relay;
    struct list node; /* in the line in which it waits: a crew's, sender's, domain's or site's, or for its receipt */
    Pb__QueueWork *work;
    const struct relay_poller *poller;
    struct queue_lease lease;
    struct relay_share *recipient_share, *sender_share; /* of a parcel for one of our users */

    struct relay_sender *sender; /* NULL: it is not for another server */
    bool awaits_share;           /* in one of its sender's lines */

    struct route_query query;
    struct route route;
    bool in_router;
    struct relay_site *lane, *site; /* in whose backlog it counts; NULL: none */
    struct relay_domain *domain;    /* of which it has a turn */
    struct relay_courier *courier;
    uint64_t waits_since_ms; /* at its sender, domain or site; 0: it does not */
    bool first_of_sender;    /* its domain's line had no other of its sender when it came */
    unsigned returns;        /* to its site's line, after a connection failed */

    struct relay_fate *fates; /* one for each recipient */
    bool delivered;           /* to one of them at least */
    bool long_lines_refused;  /* in this attempt, which goes on with the message downgraded */
    bool ipv6_refused;        /* a server has refused our IPv6 address, and IPv4 is to decide */
    uint64_t retry_ms;        /* 0: the usual wait */
    /* Room for the result, taken at the start: a delivery must be reported also when memory is out. */
    Pb__QueueOutcome *outcomes;
    uint32_t *outcome_rcpts;
    Pb__QueueResult result;
    uint32_t n_failed;

    struct relay_shard *shard; /* NULL: storage has its result */
    struct list report_node;
    bool reporting;   /* its renewal or result is in the shard's line, or on its way */
    uint64_t done_ms; /* since when it has a result; 0: it has none */
};

enum relay_stage { RELAY_OPENING, RELAY_SENDING, RELAY_DOT_SENT };

/* A fiber with one connection, which carries a site's parcels one after the other. */
struct relay_courier {
    struct relay_site *site;
    struct fiber *fiber;
    struct list of_relay, idle_node;
    struct relay_parcel *parcel; /* NULL: idle or ending */
    struct relay_domain *domain; /* the last parcel's turn, kept until the connection is free or closed */
    struct relay_client client;
    enum relay_stage stage;
    bool needs_reset; /* the server has a transaction that was not ended */
    bool unproven;    /* its site was so when it got its parcel */
    bool gave_way;    /* its attempt was ended for another sender's sake */
};

static inline uint64_t relay_now_ms(const struct relay *r)
{
    return loop_now_ms(r->loop);
}

/* Whether it is mail for one of our users. A notice of such mail is a notice like any other. */
static inline bool relay_is_local(const Pb__QueueWork *work)
{
    bool released_copy = work->parcel->domain[0] == '\0'; /* it was held as undeliverable */
    return work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE &&
           ((work->message->flags & QUEUE_FLAG_LOCAL) != 0 || released_copy);
}

/* --- relay.c --- */
/* The cluster's time, which the queue's dates are in. */
uint64_t relay_wall_ms(const struct relay *r);
/* How often leases are looked at, and failed calls to storage are repeated. */
uint64_t relay_tick_ms(const struct relay *r);

/* --- relay_take.c --- */
void relay_pollers_start(struct relay *r);
void relay_pollers_wake(struct relay *r);
void relay_pollers_free(struct relay *r);
/* Whether the site is another relay's, by the node that gave the parcel. */
bool relay_other_owns(const struct relay_parcel *p, uint64_t site);
/* Whether a parcel that has not begun should go back to the queue. */
bool relay_gives_up(const struct relay_parcel *p);
void relay_note_reached(struct relay *r);
void relay_note_unreached(struct relay_site *s, const char *why);

/* --- relay_parcel.c --- */
/* Copies the work, and sends it on its way. */
MUST_CHECK enum err relay_parcel_take(const struct relay_poller *from, const Pb__QueueWork *work, uint64_t asked_ms);
void relay_parcel_free(struct relay_parcel *p);
/* How many more the relay's memory can take. */
uint32_t relay_parcels_room(const struct relay *r);
/* The routing crew's work. */
void relay_parcel_route(struct list *job);
/* For a parcel that has its route: it waits at its domain or its site. */
void relay_parcel_line_up(struct relay_parcel *p);
void relay_parcels_tick(struct relay *r);

/* --- relay_result.c --- */
/* A copy in the arena, cleaned and cut. Without memory, one that says so. */
Pb__QueueReply *relay_words(struct arena *arena, const char *status, const char *text, const char *host, bool remote);
void relay_fate_note(struct relay_parcel *p, size_t rcpt, struct relay_fate fate);
/* The same for all recipients, and not final. The status's class says whether they have failed. */
void relay_fates_note(struct relay_parcel *p, Pb__QueueReply *reply);
size_t relay_fates_final(const struct relay_parcel *p);
/* These end the work on a parcel, which the caller must not touch afterwards: with its fates, or untried. */
void relay_parcel_finish(struct relay_parcel *p);
void relay_parcel_release(struct relay_parcel *p, uint64_t retry_ms);
/* The same for a parcel that has left the queue by the entry that delivered it, or is another relay's by now. */
void relay_parcel_settled(struct relay_parcel *p);

/* --- relay_report.c --- */
MUST_CHECK enum err relay_shard_get(struct relay *r, uint32_t id, struct relay_shard **out);
void relay_shards_free(struct relay *r);
bool relay_shard_fails(const struct relay_shard *s);
/* Has storage told of the parcel's result, and frees it then. */
void relay_report_result(struct relay_parcel *p);
/* Sends the renewal that is due, or the result that storage has put off. */
void relay_report_tick(struct relay_parcel *p);
/* Waits until the rules of queue_lease.h allow the final dot. False: the courier was cancelled. */
bool relay_report_await_dot(struct relay_parcel *p);
/* The counting crew's work. */
void relay_report_count_failed(struct list *job);

/* --- relay_notify.c: the notifying crew's work --- */
void relay_notify(struct list *job);

/* --- relay_share.c --- */

/* False: the parcel was taken over. It comes to the storing crew again, or goes back to the queue. */
bool relay_share_begin(struct relay_parcel *p);
void relay_share_end(struct relay_parcel *done);

/* --- relay_local.c: the storing crew's work --- */
void relay_local_deliver(struct list *job);

/* --- relay_sender.c --- */
/* What a parcel asks for: a connection to a site that has taken mail lately, or another site's first or further one. */
enum relay_claim { RELAY_CLAIM_PROVEN, RELAY_CLAIM_UNPROVEN_FIRST, RELAY_CLAIM_UNPROVEN_FURTHER };
void relay_senders_init(struct relay_senders *all);
/* The relay has no parcels any more. */
void relay_senders_fini(struct relay_senders *all);
/* A parcel counts for its sender from the first of these to the second. */
MUST_CHECK enum err relay_sender_join(struct relay_parcel *p);
void relay_sender_leave(struct relay_parcel *p);
/* Whether the parcel's sender has at least as many parcels here as the average sender. */
bool relay_sender_crowds(const struct relay_parcel *p);
/* Gives the parcel to the routing crew as soon as its sender's share allows. The crew says when it is done. */
void relay_sender_route(struct relay_parcel *p);
void relay_sender_routed(struct relay_parcel *p);
bool relay_sender_may_connect(const struct relay *r, const struct relay_sender *s, enum relay_claim claim);
/* A connection begins and ends to carry the parcel. */
void relay_sender_connects(const struct relay_parcel *p, bool unproven);
void relay_sender_disconnects(const struct relay_parcel *p, bool unproven);
/* Moves the parcel from its site's line to its sender's, so that other senders' parcels can pass. */
void relay_sender_await_connection(struct relay_parcel *p, enum relay_claim claim);
/* Whether a has more connections than b, by more than the margin. */
bool relay_sender_has_more(const struct relay_sender *a, const struct relay_sender *b, uint32_t margin);
/* The sender who is to get the next free connection; NULL: none. */
struct relay_sender *relay_senders_next(struct relay *r);
/* Sends parcels back to their sites while there are connections for them. Never blocks. */
void relay_senders_run(struct relay *r);

/* --- relay_slowdown.c --- */
void relay_slowdown_init(struct relay *r);
/* These learn from the replies of a transaction, and of a session that could not be opened. True: the attempt ends. */
void relay_slowdown_after_transaction(struct relay_courier *c, const struct route_hop *hop);
bool relay_slowdown_after_refusal(struct relay_courier *c, const struct route_hop *hop);
/* Whether a pause keeps the parcel from this hop, or from all of them. The recipients' fates then say so. */
bool relay_slowdown_skips(struct relay_parcel *p, const struct route_hop *hop);
bool relay_slowdown_defers(struct relay_parcel *p);

/* --- relay_domain.c --- */
/* For a parcel whose route limits its domain: it comes to its site when it is its turn. */
void relay_domain_add(struct relay_parcel *p);
/* Ends a turn, if there is one. */
void relay_domain_leave(struct relay_domain **io_domain);
void relay_domains_tick(struct relay *r);
void relay_domains_free(struct relay *r);

/* --- relay_site.c --- */
/* It lives while it has a backlog or a connection, and at least until the fiber blocks. */
MUST_CHECK enum err relay_site_get(struct relay *r, uint64_t id, struct relay_site **out);
/* The backlog that keeps its connections busy. */
uint32_t relay_site_appetite(const struct relay_site *s);
void relay_site_add(struct relay_parcel *p);
/* The parcel leaves the line in which it waits, and the backlogs. */
void relay_site_leave(struct relay_parcel *p);
/* It leaves only the backlogs, so that storage sends further parcels of its lane. */
void relay_site_make_room(struct relay_parcel *p);
/* Begins the parcels that can begin. Never blocks. */
void relay_site_run(struct relay_site *s);
void relay_sites_tick(struct relay *r);
void relay_sites_free(struct relay *r);

/* --- relay_courier.c --- */
/* Gives the parcel to an idle courier or a new one, or has it wait for its sender's share. False: it stays in line. */
bool relay_courier_assign(struct relay_site *s, struct relay_parcel *p);
/* Cancels it when its parcel must not go on. */
void relay_courier_tick(struct relay_courier *c);
/* Frees a connection for a sender who waits while all are taken. */
void relay_couriers_tick(struct relay *r);

/* --- relay_attempt.c --- */
/* How far the best of the servers let us come. UNKNOWN: some were left out, or not waited for. */
enum relay_reach { RELAY_REACH_UNKNOWN, RELAY_UNREACHED, RELAY_REFUSED, RELAY_SERVED };
/* Tries the hops of the courier's parcel, and notes the recipients' fates. A connection that can be used again
 * stays open. */
enum relay_reach relay_attempt(struct relay_courier *c);
/* NULL when a connection with this number does not serve the parcel. */
const struct route_hop *relay_hop_for(const struct relay_parcel *p, uint64_t reuse);

/* --- relay_transaction.c --- */
/* Offers the recipients whose fate is not final to the open session. After an error the client says what went wrong.
 * ERR_STALE: a session that was used before has ended, and nothing was tried; or as from relay_body_send. */
MUST_CHECK enum err relay_transact(struct relay_courier *c, const struct route_hop *hop);

/* --- relay_body.c --- */
#define RELAY_CHUNK_ARENA_BYTES 4096
/* The next bytes of a body that has not come with its parcel, as the reply's attachment. ERR_CORRUPT: the body has
 * another size than the parcel says. Other errors are those of backend_call. */
MUST_CHECK enum err relay_body_read(const struct relay_parcel *p, uint32_t offset, struct arena *arena,
                                    struct backend_reply *out);
/* After 354: sends the message and the final dot, and reads the reply. Fails as the client's calls do.
 * ERR_STALE, once for a parcel: the server has refused it with long lines, and may take it downgraded. */
struct relay_envelope;
MUST_CHECK enum err relay_body_send(struct relay_courier *c, const struct relay_envelope *envelope);

/* --- relay_log.c --- */
void relay_metrics_register(void);
/* The mail log and the metrics of a parcel that has its result. */
void relay_log_attempt(const struct relay_parcel *p);
void relay_count_nodes(int change);
void relay_count_parcels(int change);
void relay_count_connections(int change);
void relay_count_opening(bool succeeded);
void relay_count_pause(void);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_INTERNAL_H */
