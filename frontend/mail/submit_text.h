/* Sends a message that the server has written itself, in one call: a DSN, a warning or a report. Our own users get it
 * through their scripts. No limit counts it, no hold of an account stops it, and its failure makes no notice. */
#pragma once

#include "frontend/mail/submit.h"

struct spool_place;

struct submit_text {
    enum outgoing_kind kind; /* OUTGOING_NOTICE or OUTGOING_REPORT */
    const char *id;          /* in the mail log */
    const char *reverse_path;
    const char *originator;  /* the address of ours by whose routes it leaves */
    const char *author;      /* an address whose domain must sign it; NULL: it is not signed */
    const char *header_from; /* the address in From, for the trace; may be NULL */
    const char *const *to;
    size_t n_to;
    bool stays;        /* it is about the recipients' own accounts, so it does not follow their forwards */
    bool remote_only;  /* an address that is hosted here is left out */
    struct slice text; /* with CRLF. A Return-Path at its beginning does not leave */
    struct spool_place
        *spool;     /* not NULL: the text may have 8-bit text or long lines, and is downgraded if it is signed */
    uint32_t flags; /* QUEUE_FLAG_* about TLS */

    struct upload_commit_shard commit_shard; /* whose shard queues it */
    const struct u128 *request_id;           /* NULL: a fresh one */
    uint32_t remember_s;                     /* storage takes that id once for so long, if its level allows */
    Pb__QueueRef **settles;                  /* notices that the same entry removes */
    size_t n_settles;
};

/* Blocks the fiber. Addresses that no mail can go to are left out; ERR_NOTFOUND: that leaves none. ERR_AUTH: the
 * author's domain has no key that signs. ERR_UNSUPPORTED: the cluster is too old to deliver it to our own users.
 * ERR_STALE (settles), and as backend_call fails. */
MUST_CHECK enum err submit_text(const struct submit_config *cfg, const struct submit_text *t, struct arena *arena);
