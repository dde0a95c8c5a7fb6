/* Runs scripts for one account and carries their actions out, for callers that have one message for one account. Only
 * on a fiber. Calls fail as backend_call does. */
#pragma once

#include "frontend/backend/recipient_fields.h"
#include "frontend/backend/upload.h"
#include "frontend/mail/submit_rcpt.h"
#include "frontend/sieve_host/script_config.h"
#include "proto/schema/queue.pb-c.h"

struct script_delivery {
    const char *id;            /* in the mail log */
    const char *reverse_path;  /* "": null */
    const char *address;       /* the recipient as it was named */
    uint32_t flags;            /* QUEUE_FLAG_* with which it was queued */
    const char *submitter;     /* likewise; may be NULL */
    uint64_t unproven_authors; /* As in the queued message. */
    const char *given;         /* As in script_mail. */
    struct account_ref account;
    struct recipient_fields fields;
    struct submit_owner forward_owner;       /* as in script_recipient */
    bool has_sieve;                          /* of its ResolvedTarget; without it no script is looked for */
    const char *mailbox;                     /* of a keep; "": INBOX */
    Pb__JunkCause junk;                      /* As in script_recipient. */
    struct upload_commit_shard commit_shard; /* whose entry commits it */
    Pb__QueueRef **settles;                  /* the queue's rows that this entry removes */
    size_t n_settles;
    /* An account in another shard than the commit shard gets the message later, and may refuse it then. That becomes a
     * notice of this message, as `notify` (QUEUE_NOTIFY_*) asks. NULL: nobody is told. */
    const Pb__QueueMessage *told;
    uint32_t notify;
    bool notice; /* these two as in Recipient */
    bool expendable;
    bool has_vacation; /* of its ResolvedTarget */
    bool inherited;    /* As in QueueParcel. */
    bool user_spam;    /* As in struct submit. */
    /* If this is not empty, no script runs, and the account gets at most one message a day with this key. */
    struct slice daily_key;
};

/* Delivers a message that begins with its Return-Path, by one SEND. Also ERR_STALE (settles), and the
 * recipient's own refusal, such as ERR_QUOTA. ERR_PERM: the script rejects the message, nothing is committed,
 * and *out_reason is one line of UTF-8 in the arena. */
MUST_CHECK enum err script_deliver(const struct script_config *cfg, const struct script_delivery *d,
                                   struct spooled_message *mail, struct arena *arena, const char **out_reason);

/* What script_send has done. */
struct script_sent {
    bool sends;          /* The result has redirects or generated messages. */
    bool must_keep;      /* A redirect was refused, so the message must stay. */
    const char *refusal; /* Why the session may not send mail at all. NULL if it may. */
};

/* For a message that is in a mailbox already: queues the redirects and generated messages of a result, within the
 * account's limits, and tells the owner of its problem. The caller does the STORE actions. `a` is the session's login.
 * `mail` must be NULL if there is no redirect. */
MUST_CHECK enum err script_send(const struct script_config *cfg, struct account_ref *a, const struct sieve_job *job,
                                const struct sieve_result *result, const struct spooled_message *mail,
                                struct script_sent *out);
