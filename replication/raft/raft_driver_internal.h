/* Shared by the files of this folder. Nobody else includes it: it shows the library. */
#pragma once

#ifndef __cplusplus /* the library's header is C */

#include <raft.h>

#include "proto/base/bytes.h"
#include "replication/raft/message.h"
#include "replication/raft/raft_driver.h"

#define RAFT_ADDRESS_BYTES_MAX (U64_DEC_BYTES_MAX + 1)
#define RAFT_SUBMIT_ENTRIES_MAX 256 /* entries handed over in one event; more are several events */

/* An election that the end of the leader's connection has begun. */
struct raft_failover {
    uint64_t leader; /* whose connection has closed; 0 = none has */
    uint64_t term;
    uint64_t forget_ms; /* when this server forgets the leader; UINT64_MAX: it has */
    uint64_t stand_ms;  /* when it asks for pre-votes next */
    uint64_t until_ms;  /* from then on only the library's timeouts count */
    uint32_t rotation;  /* of the candidates' order */
    bool yields;        /* to an earlier candidate, until stand_ms */
};

struct raft_driver {
    struct raft raft;
    uint64_t node;
    uint64_t serves_from; /* commit index from which a leader serves */
    bool led;             /* at the last look */
    uint64_t led_from_ms; /* when its last leadership began */
    uint64_t own_term;    /* own_first is the log's first entry of this term; 0 = of none that is known */
    uint64_t own_first;
    struct raft_answer {
        uint64_t from;
        uint64_t at_ms;
        uint64_t sent_ms;        /* by this leader, what it had heard; 0 = not of this leadership */
        bool full;               /* it has little room */
    } answers[RAFT_SERVERS_MAX]; /* last ones to this leader, in no order */
    uint64_t heard_ms;           /* from a leader */
    uint64_t heard_from;         /* the leader, */
    uint64_t heard_term;         /* its term, */
    uint64_t heard_sent_ms;      /* and when it sent what was heard, on its clock; 0 = it did not say */
    uint64_t floor_index;        /* a candidate whose log ends before (floor_term, floor_index) gets no vote */
    uint64_t floor_term;
    uint64_t votes_from_ms;        /* before then it votes for nobody */
    uint64_t lease_ms;             /* how long one lasts from when it is sent; 0 = there are none */
    uint64_t transfer_term;        /* in which this leader began to hand leadership over */
    struct repl_message *messages; /* of the last step */
    size_t messages_capacity;
    struct raft_failover failover;
};

/* --- raft_status.c --- */
/* Of a leader: since when the server that has been silent longest has not answered it. */
uint64_t raft_unanswered_since_ms(const struct raft_driver *d);

/* --- raft_lease.c --- */
/* Says from what is on the disk whether the server may have heard a leader before it was started. */
void raft_lease_started(struct raft_driver *d, const struct raft_start *s);
/* Whether a request for its vote is dropped: the server may have answered a leader just before it was started. */
bool raft_lease_defers(const struct raft_driver *d, const struct repl_message *m, uint64_t now_ms);
/* A leader's message, before the library sees it. */
void raft_lease_heard(struct raft_driver *d, const struct repl_message *m);
/* What an answer to `to` says that this server has heard. */
uint64_t raft_lease_echo(const struct raft_driver *d, uint64_t to, uint64_t term);
/* Before then this server must neither vote nor stand, since a leader's lease may rest on its answers. */
uint64_t raft_lease_promised_ms(const struct raft_driver *d);
/* It leads now: what was answered before was another leadership. */
void raft_lease_led(struct raft_driver *d);

/* --- raft_failover.c --- */
/* Does nothing unless the server is a follower. */
void raft_forget_leader(struct raft_driver *d);
/* Before the library's step for a timeout: forgets the leader, and lets the election timer expire, when that is due. */
void raft_failover_timeout(struct raft_driver *d, uint64_t now_ms);
/* After the library's step for a message. */
void raft_failover_received(struct raft_driver *d, const struct repl_message *m, const struct raft_driver_update *u,
                            uint64_t now_ms);
/* Whether a pre-vote that was granted to this server is dropped, because it makes way for another candidate. */
bool raft_failover_yields(const struct raft_driver *d, const struct repl_message *m);

/* Before any other call of the library's. */
void raft_heap_use(void);
/* The library may "free" what lies in [p, p + n), which stays the caller's; NULL ends it. */
void raft_heap_lend(const void *p, size_t n);
/* The library frees the first entry's batch when it does not keep the entries: it gets a byte that is not its own. */
extern uint8_t raft_no_bytes[8];

MUST_CHECK enum err raft_error(int rc);
/* The node's number in decimal, NUL-terminated. */
size_t raft_address_put(char out[RAFT_ADDRESS_BYTES_MAX], uint64_t node);

MUST_CHECK enum err raft_driver_step(struct raft_driver *d, struct raft_event *event, struct raft_driver_update *out);
/* The library forgets a leader only by standing for election, which a standby never does. One that was taken out of the
 * group would name its last leader for ever. */
void raft_forget_silent_leader(struct raft_driver *d, uint64_t now_ms);

#endif /* __cplusplus */
