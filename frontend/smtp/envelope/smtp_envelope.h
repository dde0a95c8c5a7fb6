/* One mail transaction: reverse-path, recipients and where their copies are committed (ARCHITECTURE, section 6, step
 * 6). Lives in the session's transaction arena; not thread-safe.
 *
 * A RCPT expands (aliases) to one or more targets. Every target has a commit shard: the shard whose log entry makes it
 * durable. SMTP has one reply, so it has one commit shard, the first target's shard, and targets elsewhere are handoff
 * rows of that entry. LMTP replies per RCPT, so each RCPT commits in its own first target's shard, and only an alias
 * with targets in other shards has handoffs. LMTP recipients that lead to the same mailbox or address share a commit.
 *
 * Addresses at other servers are remotes. Each belongs to a mail (struct smtp_mail), which is queued by the entry of
 * its commit shard. A submission that needs the queue commits in the shard of its user.
 *
 * A RCPT whose targets do not fit into the entry is a large list. Its address is its only remote, and a relay expands
 * it after the reply. The lists of one commit shard share a mail, so that a member of several gets one copy. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "frontend/mail/journals.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/mail/submit_rcpt.h"
#include "frontend/backend/recipient_fields.h"
#include "frontend/smtp/syntax/smtp_options.h"
#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/id.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "frontend/mail/forward_owner.h"

#define SMTP_ID_BYTES 17 /* 16 hex digits and a NUL */
#define SMTP_COMMIT_SHARDS_MAX 128
/* Recipient rows travel in one log entry beside an inline body and the record (<= 256 KiB in all). */
#define SMTP_TARGET_BYTES_MAX (64 * 1024)
/* Of one commit shard: its targets in one shard, and its recipient rows (one for each target in the commit shard's
 * shard, one for each other shard). One DELIVER takes as many whatever the size of its record
 * (storage/apply/op/deliver.c). */
#define SMTP_COMMIT_SHARD_TARGETS_MAX 180
#define SMTP_MAILS_MAX 100

struct script_decision;
struct spf_result;

/* NOTIFY and ORCPT of a RCPT. */
struct smtp_dsn {
    uint32_t notify;
    char *orcpt;
};

/* How a RCPT leads to a mailbox. The later a route is listed, the more its address reveals about other users. */
enum smtp_route { SMTP_ROUTE_OWN, SMTP_ROUTE_ALIAS, SMTP_ROUTE_ALIAS_OF_FORWARDER, SMTP_ROUTE_FORWARDER };

struct smtp_target {
    struct recipient_fields fields; /* Read them with smtp_envelope_fields_of. */
    enum smtp_route route;          /* The route of the RCPT that `fields` name. */
    struct forward_trace forward;
    struct smtp_dsn dsn;
    struct account_id account;
    struct shard_id shard;
    uint32_t commit_shard; /* index into commit_shards */
    uint32_t special_use;  /* as Recipient.special_use */
    char *mailbox;         /* folder of +detail; "" = INBOX */
    char *address;         /* RCPT's */
    char *name;            /* of the account */
    char *alias;           /* that names the account, "" without */
    bool first;            /* of its shard at its commit shard: targets elsewhere share one handoff row a shard */
    bool several_rcpts;    /* Another RCPT than that of `address` leads here too. */
    /* A catch-all's user forwards to this target, so its copy lists the catch-all's addresses. */
    bool stands_in;
    bool long_fields;   /* Its X-Original-To may be too long for a row of storage. */
    bool served_here;   /* The account is known to be neither remote nor frozen. */
    bool may_wait;      /* if its mailbox is full, storage may keep the copy, as others of its alias get the mail */
    bool has_senders;   /* the account has lists of senders */
    bool has_sieve;     /* it may have scripts */
    bool has_vacation;  /* it may have a vacation reply */
    Pb__JunkCause junk; /* Why its copy goes to Junk. JUNK_NONE: it does not. */
    bool waits;         /* after delivery: storage keeps the copy */
    bool queued;        /* after delivery: the account is remote or frozen, and the queue has the copy */
    bool handed_off;    /* after delivery: a handoff has the copy, and may find the mailbox full */
    bool full;          /* after delivery: the mailbox takes no more */
    bool given_up;      /* after delivery: it was refused, and a notice says so */
    bool logged;        /* the mail log has its line */
    enum err status;    /* after delivery */
    struct script_decision *sieve; /* NULL: no script has run */
};

/* A message for the queue of one account: a user's own, or what one RCPT has forwarded. */
struct smtp_mail {
    uint32_t commit_shard;
    struct account_id account; /* 0: an alias that is no account's */
    struct shard_id shard;
    char *originator;   /* the login, the alias that forwards, or "@domain" of a relayed domain */
    char *delivered_to; /* the address of the RCPT that is forwarded; NULL: none is */
    bool relayed;       /* a stranger's, for the server of a relayed domain */
    uint32_t passes;    /* Relayed-For fields of the header that name the originator */
    bool loops;         /* the header says that it has come this way before, so the mail is left out */
    bool list;          /* Its remotes are large lists. */
    bool passed_on;     /* A user has submitted it, and other customers' aliases or forwards have chosen its remotes. */
    bool behind_alias;  /* This mail carries a submitted message to the targets of aliases or forwards. */
};

struct smtp_remote {
    struct smtp_dsn dsn;
    char *address;
    char *domain;       /* the end of the address, as DNS spells it */
    char *alias;        /* that names it, "" without */
    uint32_t mail;      /* index into mails */
    uint32_t rcpt;      /* The index of the first RCPT that leads here. */
    bool owner_unknown; /* The next path that leads here sets `owner`. */
    struct submit_owner owner;
    struct forward_trace forward;
    bool quarantined; /* Only quarantined RCPTs lead here. */
    bool logged;
};

/* An address that an alias names and that gets no copy: it is elsewhere and mail cannot go there, or nobody has it. */
struct smtp_missed {
    char *address;
    bool elsewhere;
};

/* How a RCPT reaches one of its targets. */
struct smtp_reach {
    enum smtp_route route;
    struct submit_owner owner; /* The user whose private forward leads there, if no other way does. */
};

/* What has come for an SRS address. It is known only after the header. */
enum smtp_returned { SMTP_RETURNED_UNKNOWN, SMTP_RETURNED_BOUNCE, SMTP_RETURNED_REPLY };

struct smtp_rcpt {
    char *address;
    const char *lmtp_orcpt; /* It is "" unless an LMTP client, which is trusted, has named the original address. */
    const char *srs_sender; /* whom the address stands for if it is one of our SRS addresses, else NULL */
    enum smtp_returned returned;
    struct smtp_dsn dsn;
    uint32_t position; /* Its index in the envelope. */
    uint32_t commit_shard;
    uint32_t *targets;          /* indexes */
    struct smtp_reach *reaches; /* One for each of `targets`. NULL if the RCPT follows no forward. */
    uint32_t n;
    uint32_t *remotes; /* indexes */
    uint32_t n_remotes;
    struct smtp_missed *missed;
    uint32_t n_missed;
    bool full;        /* a submission has accepted it although all its mailboxes were full */
    char *domain;     /* The domain of the address, as the directory stores it. Empty if it is not ours. */
    bool forwards;    /* It follows the forward of some user. */
    bool catch_all;   /* A catch-all has accepted the address. */
    bool quarantined; /* A milter has quarantined the message, or has refused or deleted this recipient. */
    bool in_header;   /* With `forwards`: To or Cc names the address. It is set before scripts run. */
};

struct smtp_commit_shard {
    struct shard_id shard;
    struct account_id account; /* the upload's and the dedupe record's; may be 0 when it queues */
    bool queues;               /* it needs the queue */
    bool queued;               /* after delivery: the queue has the message, and answers for copies that were refused */
    enum err status;           /* after delivery */
};

struct smtp_envelope {
    struct arena *arena;
    char id[SMTP_ID_BYTES]; /* of the transaction, and of the message that comes of it */
    uint64_t begin_ms;
    char *reverse_path; /* "" = null */
    struct smtp_mail_options options;
    const struct spf_result *spf; /* NULL until somebody has asked for it (smtp_verify.h) */
    bool discarded;               /* a filter wants the message accepted and dropped */
    bool junk;                    /* a filter takes it for spam */
    uint64_t unproven_authors;    /* As in forgery.h. It is known once the message has been checked. */
    char *user;                   /* the login; NULL: this is no submission */
    struct account_id user_account;
    struct shard_id shard; /* the user's; without a user any shard, for mail that is no account's */
    bool relays;           /* false: addresses at other servers get no copy (struct smtp_missed) */
    bool submitted;
    bool to_pending;    /* a recipient is in a pending domain */
    bool sender_proven; /* without a login: the sender may be told what becomes of the message (smtp_notify.h) */
    bool sent_copy;
    struct slice sent_bcc;   /* the fields that only that copy has */
    size_t hold_bytes;       /* of the configured reason for holding mails */
    char *message_id;        /* at delivery: for the trace. NULL: the cluster has no FEATURE_TRACE */
    Pb__TraceAuthor *author; /* likewise, with FEATURE_TRACE_USERS */
    char *held;              /* after delivery: why the mails do not leave, or NULL */
    bool counts_local;       /* A recipient leads to mailboxes that count towards the user's sending limits. */
    uint32_t n_counted;      /* The number of local recipients that count. */
    bool refused_for_hold;   /* The message was refused because its sender is on hold, and `held` is the reason. */
    bool detail_folders;
    bool per_rcpt;              /* LMTP */
    bool copies_wait;           /* storage can keep copies for full mailboxes (FEATURE_COPIES_WAIT) */
    bool skips_removed;         /* aliases pass over targets that nobody has (FEATURE_REMOVED_TARGETS) */
    bool large_lists;           /* The cluster has FEATURE_LARGE_LISTS. */
    bool traces_forwards;       /* The cluster has FEATURE_TRACE_FORWARDS. */
    bool private_forwards;      /* The cluster has FEATURE_PRIVATE_FORWARDS. */
    bool forwarder_has_senders; /* A user whose forward is followed has lists of senders. */
    bool shares_remotes;        /* Several paths lead to one remote, and at least one of them is a forward. */
    uint32_t n_lists;
    uint32_t n_reserved; /* Rows for users who forward without a copy. They become targets if the message is junk. */
    uint32_t targets_max;
    bool adds_fields;       /* Storage can add delivery fields to each copy (FEATURE_DELIVERED_TO). */
    uint16_t fields_offset; /* Their position in the message, which is known once the upload has begun. */
    struct smtp_target *targets;
    uint32_t n_targets, cap_targets;
    struct smtp_rcpt *rcpts;
    uint32_t n_rcpts, cap_rcpts;
    struct smtp_commit_shard *commit_shards;
    uint32_t n_commit_shards, cap_commit_shards;
    struct smtp_mail *mails;
    uint32_t n_mails, cap_mails;
    struct smtp_remote *remotes;
    uint32_t n_remotes, cap_remotes;
    size_t bytes; /* of recipient rows and mails */
    uint32_t n_missed;
    struct smtp_target *answering; /* accounts that forward without a copy, and may have a vacation reply */
    uint32_t n_answering, cap_answering;
    struct screen_config screen; /* It is set before any target is marked as junk. */
    struct journals journals;    /* Its lines have the positions of the RCPTs as their numbers. */
};

/* Whether a recipient needs the queue even if it is local. */
bool smtp_envelope_needs_queue(const struct smtp_envelope *e, const struct smtp_rcpt_options *options);

/* All or nothing. ERR_LIMIT: too many recipients for this transaction; ERR_NOTFOUND: all targets would be missed;
 * ERR_NOMEM. The same mailbox or address twice is delivered once. */
MUST_CHECK enum err smtp_envelope_add(struct smtp_envelope *e, const char *address,
                                      const struct smtp_rcpt_options *options, const Pb__ReadResolveResult *to);
/* The same for an address that a relay is to expand. name: the address as the directory takes it. */
MUST_CHECK enum err smtp_envelope_add_list(struct smtp_envelope *e, const char *address, const char *name,
                                           const struct smtp_rcpt_options *options, const Pb__ReadResolveResult *to);
/* Call this before all RCPTs with forwards are replaced, so that the remaining paths decide which remotes are private.
 */
void smtp_envelope_forget_owners(struct smtp_envelope *e);
/* Gives a RCPT the targets that screen_forwards has left. After an error the envelope must not be committed. */
MUST_CHECK enum err smtp_envelope_replace(struct smtp_envelope *e, uint32_t rcpt, const Pb__ReadResolveResult *to);
/* Call this after the last replacement. It removes what no RCPT leads to any more. ERR_NOMEM. */
MUST_CHECK enum err smtp_envelope_prune(struct smtp_envelope *e);

/* Returns the delivery fields of the target's copy, once all recipients are known. */
struct recipient_fields smtp_envelope_fields_of(const struct smtp_envelope *e, const struct smtp_target *t);
/* The message has a Delivered-To field with this value: that RCPT does not forward it again. Or it has a Relayed-For
 * field with this "@domain": after a few of them the message is not relayed for that domain again. */
void smtp_envelope_mark_loop(struct smtp_envelope *e, struct slice delivered_to);
/* Whether loops leave nothing to do for a RCPT or, with NULL, for any. */
bool smtp_envelope_loops(const struct smtp_envelope *e, const struct smtp_rcpt *r);

/* Recipients and handoffs of one commit shard, in the order of the targets, into an initialised request (memory of the
 * arena). There is room for the copy in Sent, and for failures. */
MUST_CHECK enum err smtp_envelope_fill(const struct smtp_envelope *e, uint32_t commit_shard, struct arena *arena,
                                       Pb__OpDeliver *out);

/* Spreads a DELIVER's outcome over the commit shard's targets. result may be NULL: all have `status`. */
void smtp_envelope_settle(struct smtp_envelope *e, uint32_t commit_shard, enum err status,
                          const Pb__OpDeliverResult *result);

/* The worst outcome of a RCPT's targets: a refusal that asks for another try wins over a final one, any refusal over
 * OK. Of an alias that has reached somebody a full mailbox is none: another try would double the mail of the others. */
enum err smtp_envelope_rcpt_status(const struct smtp_envelope *e, const struct smtp_rcpt *r);
/* Of all. */
enum err smtp_envelope_status(const struct smtp_envelope *e);
/* Whether one of the recipient's accounts has the message. r NULL: any account. */
bool smtp_envelope_reached(const struct smtp_envelope *e, const struct smtp_rcpt *r);
