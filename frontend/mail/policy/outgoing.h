/* Decides whether mail may leave (deploy/docs/operating/outgoing-spam.md). submit.h and journal_rows.h ask for every
 * row that they build, and no other code may build rows.
 *
 * Storage applies an account's hold and its limits, because it must count atomically. This module decides in whose
 * queue a row waits, and against whose limits it counts. */
#pragma once

#include "frontend/mail/policy/submit_config.h"

/* Each kind of mail has one row, which must have all columns. outgoing.c defines their values.
 *
 * writer:     whose mail it is.
 * user hold:  the effect of a hold on the writer's account.
 * tenant:     the effect of a hold on the writer's tenant, or on the tenant that passes the mail on.
 * restricted: what happens if the writer may not use submission.
 * limits:     which sending limits count the mail.
 * quotes:     the mail repeats parts of the message that has caused it.
 * TLS:        the mail inherits REQUIRETLS (RFC 8689). */
// clang-format off
#define OUTGOING_KINDS(X) \
    /* kind          writer      user hold tenant  restricted        limits     quotes TLS */ \
    /* A user has logged in and submits the message. */ \
    X(SUBMISSION,    ORIGINATOR, HOLD,     HOLD,   CHECKED_AT_LOGIN, SUBMITTER, false, true) \
    /* The provider's postmaster address forwards a user's message. A held user must be able to ask for help. */ \
    X(TO_POSTMASTER, SERVER,     PASS,     PASS,   CHECKED_AT_LOGIN, NONE,      false, true) \
    /* An alias, a list, a user's forward or a relayed domain passes a message on. */ \
    X(FORWARD,       SUBMITTER,  HOLD,     HOLD,   CHECKED_AT_LOGIN, SUBMITTER, false, true) \
    /* A script passes a message on. */ \
    X(REDIRECT,      SUBMITTER,  HOLD,     HOLD,   REFUSE,           SUBMITTER, false, true) \
    /* Text from a user's script that cannot be held: header fields in a redirect, or the reason in an SMTP reply. */ \
    X(ADDED_TEXT,    ORIGINATOR, REFUSE,   REFUSE, REFUSE,           NONE,      false, true) \
    /* Everything that FILTER or IMAPSIEVE sends for a stored message. Its rows are redirects and replies. */ \
    X(IMAP_SCRIPT,   ORIGINATOR, HOLD,     HOLD,   REFUSE_LOGIN,     SUBMITTER, false, false) \
    /* A vacation reply, a notification or a refusal whose text comes from the user's script. */ \
    X(REPLY,         ORIGINATOR, HOLD,     HOLD,   REFUSE,           SUBMITTER, true,  true) \
    /* The reply of the vacation setting, which the user or an administrator has written. */ \
    X(AWAY_REPLY,    ORIGINATOR, HOLD,     HOLD,   REFUSE_EDITABLE,  SUBMITTER, true,  true) \
    /* A reply in the user's name whose text comes from a global script or from the server. */ \
    X(SYSTEM_REPLY,  ORIGINATOR, HOLD,     HOLD,   SEND,             SUBMITTER, true,  true) \
    /* A mailed link to an address that is not confirmed yet. Once it is allowed, it is queued as a notice. */ \
    X(INVITATION,    ORIGINATOR, REFUSE,   REFUSE, SEND,             TOTALS,    false, false) \
    /* A DSN, a warning, or mail about a user's password. */ \
    X(NOTICE,        SERVER,     PASS,     PASS,   SEND,             NONE,      true,  true) \
    /* Another server's bounce to one of our SRS addresses, on its way to the original sender. */ \
    X(RETURNED,      SERVER,     PASS,     PASS,   SEND,             NONE,      false, true) \
    /* A DMARC or TLS report. */ \
    X(REPORT,        SERVER,     PASS,     PASS,   SEND,             NONE,      false, false) \
    /* A copy for a journal. */ \
    X(JOURNAL,       SERVER,     PASS,     PASS,   SEND,             NONE,      false, true)
// clang-format on

enum outgoing_kind {
#define X(kind, ...) OUTGOING_##kind,
    OUTGOING_KINDS(X)
#undef X
};

/* Where the mail goes. */
enum outgoing_target {
    OUTGOING_TO_UNCOUNTED, /* Mailboxes that do not count (local_count.h), or recipients that are not known yet. */
    OUTGOING_TO_LIST,      /* A large list, whose members a relay will count. */
    OUTGOING_TO_COUNTED,   /* Mailboxes that count as recipients, through the queue. */
    OUTGOING_TO_DELIVERED, /* Mailboxes that count, without the queue. Such mail cannot be held, so it is refused. */
    OUTGOING_TO_SERVER
};

struct outgoing_mail {
    const struct submit_config *cfg;
    struct arena *arena; /* Memory for the verdict's `hold`. It may be NULL unless `target` is OUTGOING_TO_SERVER. */
    enum outgoing_kind kind;
    enum outgoing_target target;
    const char *originator;    /* The login, the alias that forwards, the script's owner, or "@domain" if relayed. */
    struct account_id account; /* The originator's account, or 0. */
    struct shard_id shard;
    const char *submitter;           /* The user who has submitted or stored the original message. May be NULL or "". */
    const struct login_grant *login; /* For OUTGOING_IMAP_SCRIPT: how the session has logged in. */
    const bool *account_held;        /* Whether the account is on hold. If this is NULL, storage is asked if needed. */
    const char *recipient;           /* The first recipient. NULL if there is none. */
    const char *alias;               /* The alias or forward that names `recipient`. May be NULL or "". */
    bool foreign_alias;              /* `alias` belongs to another customer than the writer. */
    bool to_list;                    /* The recipients are large lists, whether or not their members count. */
    bool user_spam;                  /* The filters of submission have classified the message as likely spam. */
    uint32_t flags;                  /* The QUEUE_FLAG_* of the original message. */
};

struct outgoing_verdict {
    const char *refusal; /* If this is not NULL, the mail must not be sent, and the other members are not valid. */
    char *hold;          /* The row starts on hold for this reason, which does not depend on a tenant. Or "". */
    char *tenant_hold;   /* The row starts on hold for this reason of a tenant, unless `hold` is set. Or "". */
    bool own;            /* The originator has written the mail, so it waits in that account's queue, under its hold. */
    bool charged;        /* The mail waits in the payer's queue, under that account's hold, and counts there. */
    bool alias_held;     /* The alias's tenant is on hold. */
    uint32_t flags;      /* QUEUE_FLAG_REQUIRETLS, if the mail inherits it. */
    /* For QueueMessage.forwarding_tenants: the tenants of the alias and of the script that pass the mail on, or 0. */
    uint64_t alias_tenant;
    uint64_t script_tenant;
};

/* Decides whether the mail is sent, held or refused. *io_payer is the user whose limits count the message. If its id is
 * 0, the function looks for such a user. An invitation that is allowed is counted against the total limits at once.
 * The directory's answers are cached for a few seconds. Blocks the fiber, and fails as backend_call does. */
MUST_CHECK enum err outgoing_decide(const struct outgoing_mail *m, struct account_ref *io_payer,
                                    struct outgoing_verdict *out);
/* Returns only the refusal of outgoing_decide, for callers that build no row. */
MUST_CHECK enum err outgoing_refusal(const struct outgoing_mail *m, const char **out);

/* Sets *out to whether the sender of a queued message, or an address that forwards it to the recipient, belongs to a
 * tenant on hold. Blocks and fails as outgoing_decide does. */
MUST_CHECK enum err outgoing_queued_is_held(struct backend *b, const Pb__QueueMessage *m, const char *recipient,
                                            bool *out);
/* Returns whether `alias` is "@DOMAIN" and the recipient is in that domain. This identifies incoming mail for a relayed
 * domain, which a tenant's hold does not stop. */
bool outgoing_is_relayed(const char *alias, const char *recipient);
/* Returns the reason in relay.hold, shortened to fit into a reply. It is empty if mail is not held. */
struct slice outgoing_relay_hold(const struct submit_config *cfg);
