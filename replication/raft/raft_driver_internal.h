/* Declares the state and helpers that the files of replication/raft share. No code outside this folder may include
 * this header, because it exposes the C raft library.
 *
 * Guarantees: After raft_heap_use, the library allocates only through proto/base/mem.h, and cannot free memory that
 * was lent to it with raft_heap_lend.
 *
 * Threads: Only the volume's thread may use a struct raft_driver. The lent memory range is thread-local.
 *
 * Failures: raft_error converts the library's error codes. The library is built without assertions, so a case that
 * it considers impossible corrupts memory. Callers must filter such cases out first (replication/README.md lists
 * them). */
#pragma once

#ifndef __cplusplus /* The library's header cannot be compiled as C++. */

#include <raft.h>

#include "proto/base/bytes.h"
#include "replication/raft/message.h"
#include "replication/raft/raft_driver.h"

#define RAFT_ADDRESS_BYTES_MAX (U64_DEC_BYTES_MAX + 1)
/* Maximum number of entries in one submit event. More entries need several events. */
#define RAFT_SUBMIT_ENTRIES_MAX 256

/* The state of a failover: an early election that begins when the connection from the leader closes. */
struct raft_failover {
    uint64_t leader; /* The leader whose connection has closed, or 0 if no failover is in progress. */
    uint64_t term;
    uint64_t forget_ms; /* Time at which this server forgets the leader, or UINT64_MAX once it has done so. */
    uint64_t stand_ms;  /* Time at which this server next asks for pre-votes. */
    uint64_t until_ms;  /* Time at which the failover ends, and the library's normal timeouts take over. */
    uint32_t rotation;  /* Offset by which the order of the candidates is rotated. */
    bool yields;        /* True if this server has withdrawn in favour of an earlier candidate, until `stand_ms`. */
};

struct raft_driver {
    struct raft raft;
    uint64_t node;
    uint64_t serves_from; /* The commit index that this leader must reach before it may serve reads. */
    bool led;             /* True if this server was the leader after the previous step. */
    uint64_t led_from_ms; /* Time at which this server last became leader. */
    uint64_t own_term;    /* The term whose first log entry has the index `own_first`, or 0 if none is known. */
    uint64_t own_first;
    /* The last answer from each follower to this leader, in no particular order. */
    struct raft_answer {
        uint64_t from;
        uint64_t at_ms;
        /* Sending time of the latest message from this leader that the follower has heard, or 0 if it has heard none
         * in this leadership. */
        uint64_t sent_ms;
        bool full; /* True if the follower reported that it is short of disk space. */
    } answers[RAFT_SERVERS_MAX];
    uint64_t heard_ms;   /* Time at which this server last heard from a leader. */
    uint64_t heard_from; /* Id of the leader that was heard last. */
    uint64_t heard_term; /* Term of the leader that was heard last. */
    /* Sending time, on the leader's clock, of the latest message heard from the leader, or 0 if the leader sent no
     * time. */
    uint64_t heard_sent_ms;
    /* A candidate whose log ends before (floor_term, floor_index) does not get this server's vote. */
    uint64_t floor_index;
    uint64_t floor_term;
    uint64_t votes_from_ms; /* Before this time, the server drops all vote requests. */
    /* Length of a read lease, counted from when a message is sent, or 0 if leases are off. */
    uint64_t lease_ms;
    uint64_t transfer_term;        /* The last term in which this server began a leadership transfer. */
    struct repl_message *messages; /* The outgoing messages of the last step. */
    size_t messages_capacity;
    struct raft_failover failover;
};

/* --- raft_status.c --- */
/* Returns the oldest of the times at which the other servers last answered this leader. Call it only on a leader. */
uint64_t raft_unanswered_since_ms(const struct raft_driver *d);

/* --- raft_lease.c --- */
/* Sets the time before which the starting server must not vote, because the durable state `s` shows that it may have
 * answered a leader just before the restart. */
void raft_lease_started(struct raft_driver *d, const struct raft_start *s);
/* Returns true if `m` is a vote request that must be dropped, because this server may have answered a leader just
 * before it restarted. */
bool raft_lease_defers(const struct raft_driver *d, const struct repl_message *m, uint64_t now_ms);
/* Records the sender, term and sending time of a leader's AppendEntries `m`. Call it before the library sees the
 * message. */
void raft_lease_heard(struct raft_driver *d, const struct repl_message *m);
/* Returns the sending time of the latest message heard from `to`, the leader of `term`, so that an answer can echo
 * it for the leader's read lease. Returns 0 if this server has heard no such time from that leader. */
uint64_t raft_lease_echo(const struct raft_driver *d, uint64_t to, uint64_t term);
/* Returns the time before which this server must neither vote nor stand for election, because a leader's lease may
 * depend on its answers. */
uint64_t raft_lease_promised_ms(const struct raft_driver *d);
/* Forgets the message sending times that followers echoed for read leases during an earlier leadership. Call it when
 * this server becomes leader. */
void raft_lease_led(struct raft_driver *d);

/* --- raft_failover.c --- */
/* Makes the library forget the current leader. Does nothing unless this server is a follower. */
void raft_forget_leader(struct raft_driver *d);
/* Runs the failover steps that are due: forgets the leader, and forces the election timer to expire. Call it before
 * passing a timeout event to the library. */
void raft_failover_timeout(struct raft_driver *d, uint64_t now_ms);
/* Updates a failover in progress after the library has processed message `m`. Hearing a leader ends the failover,
 * and granting a pre-vote postpones this server's own candidacy. */
void raft_failover_received(struct raft_driver *d, const struct repl_message *m, const struct raft_driver_update *u,
                            uint64_t now_ms);
/* Returns true if `m` grants this server a pre-vote that must be dropped, because this server has withdrawn in
 * favour of another candidate. */
bool raft_failover_yields(const struct raft_driver *d, const struct repl_message *m);

/* Installs the project's allocator in the Raft library, once. Call it before any other call to the library. */
void raft_heap_use(void);
/* Makes the library's attempts to free memory in [p, p + n) do nothing, so that the caller keeps that memory.
 * Passing NULL and 0 ends this. */
void raft_heap_lend(const void *p, size_t n);
/* A dummy buffer to use as the `batch` member of a struct raft_entry. The library frees the first entry's `batch`
 * when it does not keep the entries, so the caller protects this buffer with raft_heap_lend. */
extern uint8_t raft_no_bytes[8];

/* Converts the Raft library's return code `rc` to an enum err. */
MUST_CHECK enum err raft_error(int rc);
/* Writes the Raft address of `node`, which is its id as a NUL-terminated decimal number, to `out`. Returns the
 * number of digits. */
size_t raft_address_put(char out[RAFT_ADDRESS_BYTES_MAX], uint64_t node);

/* Passes `event` to the library, and converts the result into *out. */
MUST_CHECK enum err raft_driver_step(struct raft_driver *d, struct raft_event *event, struct raft_driver_update *out);
/* Makes a follower forget a leader that it has not heard for an election timeout. The library forgets a leader only
 * when it stands for election, which a standby never does, so a standby that was removed from the group would name
 * its last leader forever. */
void raft_forget_silent_leader(struct raft_driver *d, uint64_t now_ms);

#endif /* __cplusplus */
