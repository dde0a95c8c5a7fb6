/* Runs the scripts of one recipient of a message, and turns their actions into what a DELIVER or SEND takes for that
 * recipient (deploy/docs/adr/0015). What needs a body of its own is committed here as a pending delivery, which has no
 * effect unless the caller's request names it. Only on a fiber. */
#pragma once

#include "frontend/backend/recipient_fields.h"
#include "frontend/backend/upload.h"
#include "frontend/mail/submit_rcpt.h"
#include "frontend/sieve_host/script_config.h"

struct verdicts;

/* A message and where it comes from. Texts that are not known are "". */
struct script_mail {
    const struct script_config *cfg;
    struct spooled_message *content; /* as it is stored: it begins with its Return-Path */
    const char *id;                  /* in the mail log */
    const char *reverse_path;
    const char *login;
    const char *submitter; /* the login, also of a message that has come by local redirects; may be NULL */
    const char *given;     /* The address that the sender gave, if a redirect has brought the message. May be NULL. */
    const char *remote_host;
    const char *remote_ip;
    bool vouched;                    /* the sender is proven, and may be sent notices */
    bool user_spam;                  /* As in struct submit. */
    uint32_t flags;                  /* QUEUE_FLAG_*; a redirect keeps those about TLS and UTF-8 */
    uint64_t unproven_authors;       /* As in forgery.h. */
    const char *signing_domain;      /* of a user's own message; NULL: a redirect is not signed */
    const struct verdicts *verdicts; /* NULL: it was not verified, and a redirect is not sealed */
    struct slice results;            /* with them: the value of our Authentication-Results field */
};

struct script_recipient {
    struct account_ref account;
    struct recipient_fields fields;
    /* Delivery fields that are too long for a row of storage. If this is set, it replaces `fields`, and the recipient's
     * copies get a body of their own. `alone` must be false, and the header must not be cut. */
    struct slice long_fields;
    const char *address;               /* as it was named */
    const char *const *more_addresses; /* by which the same transaction has named it too */
    uint32_t n_more_addresses;
    struct submit_owner forward_owner;       /* Set if only this user's private forward has led the message here. */
    const char *mailbox;                     /* of a keep; "": INBOX */
    Pb__JunkCause junk;                      /* Why that is the Junk folder. JUNK_NONE, which is 0, if it is not. */
    struct upload_commit_shard commit_shard; /* of the caller's request */
    bool alone;                              /* nobody else gets the message, so its header may be changed in place */
    bool refusable;                          /* the caller can tell the sender of a reject itself */
    bool refuses_by_dsn;                     /* With `refusable`: the caller writes a DSN, whose reason may be UTF-8. */
    size_t room_bytes;                       /* for the outcome in the caller's request; a larger one becomes a pending
                                              * delivery */
    size_t pending_max;                      /* that the request has left; a script that needs more has a problem */
    bool has_vacation;                       /* of its ResolvedTarget */
};

#define SCRIPT_PENDING_MAX 12
#define SCRIPT_LOAD_BYTES 16 /* each unit of outcome_load takes at least this much room */

struct script_decision {
    bool ran;        /* false: there is no script, and the recipient gets a plain copy */
    bool plain;      /* the scripts ask for no more than that copy, so only the pending deliveries are needed */
    bool unfiltered; /* no script has run, since the account is remote or frozen */
    ProtobufCBinaryData outcome;
    uint64_t pending_ids[SCRIPT_PENDING_MAX];
    size_t n_pending_ids;
    size_t room_bytes;           /* that it takes */
    bool stores;                 /* some mailbox gets a copy */
    const char *refusal;         /* not NULL: it is rejected, for this reason, which is one line */
    bool refusal_sent;           /* the last pending delivery tells the sender of it */
    bool refusal_by_notice;      /* Only that notice has the readable reason, so the SMTP reply must be 250. */
    struct send_ticket *tickets; /* for send_limits_end_outcomes, after the caller's request */
};

/* The decision lies in the arena. A script that goes wrong is no error: the message is kept, and the owner is told.
 * Fails when storage or the spool does, and then another try may succeed. */
MUST_CHECK enum err script_decide(const struct script_mail *m, const struct script_recipient *r, struct arena *arena,
                                  struct script_decision *out);
/* For an account that forwards the message and keeps no copy: sends its vacation reply at once, and does nothing else.
 * A repeat sends no second one. Of the recipient it needs `account`, `address` and `junk`. Fails only if storage cannot
 * be reached. */
MUST_CHECK enum err script_answer(const struct script_mail *m, const struct script_recipient *r);
/* Puts the decision on the recipient's row of a request, whose `outcomes` the caller sets. */
static inline void script_decision_fill(const struct script_decision *d, Pb__Recipient *row)
{
    row->has_outcome = d->ran && !d->plain;
    row->unfiltered = d->unfiltered;
    row->outcome = d->outcome;
    row->pending_ids = (uint64_t *)(uintptr_t)d->pending_ids;
    row->n_pending_ids = d->n_pending_ids;
}
