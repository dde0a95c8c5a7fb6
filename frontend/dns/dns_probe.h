/* Finds out whether a failed look-up is the resolver's fault, and then says so in the log. It asks for the root zone,
 * which every working resolver can answer: once as usual, and once without validation (RFC 4035, 3.2.2). The channel
 * sends these two questions; its thread does all. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Begins as zeros. */
struct dns_probe {
    unsigned n_open; /* questions that have not ended, also past the deadline */
    bool undecided;  /* the last probe has no verdict yet */
    bool failing;    /* by the last verdict; the channel then probes until the resolver works */
    bool missed;     /* a look-up has failed since the last verdict; the channel sets it */
    bool answers_unvalidated;
    uint64_t deadline_ms;
    uint64_t next_ms; /* no probe begins before this */
};

/* After a look-up has failed, and while `failing`. True: the caller sends both questions, and reports the end of each.
 */
bool dns_probe_begin(struct dns_probe *p, uint64_t now_ms, uint64_t timeout_ms);
void dns_probe_ended(struct dns_probe *p, bool validated, bool answered);
/* The resolver has given records. Some resolvers that work do not answer for the root zone. */
void dns_probe_note_records(void);
/* Once the verdict is known, it logs a new failure and tells proto/base/outage.h. */
void dns_probe_tick(struct dns_probe *p, uint64_t now_ms);
