/* Tells how long this process has been refusing clients, or failing to send mail, for a cause that is its own or its
 * operator's. An outage is a run of failures of one cause. The gauge pillarbox_outage_seconds has the time from the
 * first failure to the latest, so one failure never looks like a long outage. Process-wide; any thread. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The worst come first, since a report to the storage nodes has room for only a few. */
enum outage_cause {
    OUTAGE_CONNECTIONS,    /* the limit of connections is reached */
    OUTAGE_FILES,          /* accept() lacks a descriptor or memory */
    OUTAGE_LMTP_NETWORKS,  /* LMTP defers another host's mail, since lmtp.networks is empty */
    OUTAGE_FILTER,         /* mail is deferred, since a filter gives no verdict */
    OUTAGE_RESOLVER,       /* mail is deferred for a failed look-up; it is shown only while OUTAGE_DNS lasts */
    OUTAGE_SMARTHOST,      /* a smarthost grants no session, or refuses all mail */
    OUTAGE_SOURCE,         /* the source of remote accounts takes no login or no mail */
    OUTAGE_DELIVERY,       /* no MX host can be reached */
    OUTAGE_SPOOL,          /* the spool cannot be written */
    OUTAGE_FILTER_SKIPPED, /* mail is accepted without a filter's verdict */
    OUTAGE_DNS,            /* a look-up fails, and so does one for the root zone */
    OUTAGE_SPOOL_SIZE,     /* the spool is at its limit */
    OUTAGE_MEMORY,         /* the memory for messages that are being received is at its limit */
    OUTAGE_THREADS,        /* the queue for password hashes or for signatures is full */
    OUTAGE_BUFFERS,        /* the memory for downloads and uploads is at its limit */
    OUTAGE_IMAP_MEMORY,    /* the memory for sorting, threading and inflating is at its limit */
    OUTAGE_SIEVE,          /* the memory or the slots for Sieve scripts are at their limit */
    OUTAGE_CAUSES,
};

/* The value of the label `cause`. */
const char *outage_name(enum outage_cause cause);

void outage_note(enum outage_cause cause);
/* For a failure that one party may have brought about. It begins an outage, but lengthens it only if the failure
 * before it was another party's. */
void outage_note_doubtful(enum outage_cause cause, uint64_t party);
/* What has failed works again. It is cheap while there is no outage. */
void outage_end(enum outage_cause cause);
/* Whether it has begun, and outage_end has not been called since. */
bool outage_lasts(enum outage_cause cause);

/* Sets the gauge. Call it every few seconds. */
void outages_publish(void);
