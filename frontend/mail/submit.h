/* The one way into the queue. A caller says what kind of message it has, who sent it and who gets it. This module
 * decides the reverse-path (SRS) and who hears of a failure, asks outgoing.h whether the mail may leave, and builds the
 * queue's rows.
 *
 *     struct submit s = {.cfg = cfg, .kind = OUTGOING_SUBMISSION, ...};
 *     submit_add(&s, &mail);     once for each address of ours that answers for some of the recipients
 *     submit_commit(&s, ...);    or submit_count(&s), and s.mails go into the outcome of a script
 *
 * submit_text.h does all steps for a message that the server has written itself. Only on a fiber: calls block, and also
 * fail as backend_call does. */
#pragma once

#include "frontend/backend/upload.h"
#include "frontend/mail/policy/outgoing.h"
#include "frontend/mail/submit_content.h"
#include "frontend/mail/submit_rcpt.h"

/* What the directory says of a reverse-path. */
enum submit_sender {
    SUBMIT_SENDER_UNKNOWN, /* it was not asked yet */
    SUBMIT_SENDER_NOBODY,  /* the null path, or an address of ours without a mailbox */
    SUBMIT_SENDER_LOCAL,
    SUBMIT_SENDER_REMOTE /* another server takes its mail, or it is an SRS address of ours */
};

/* One message. Its texts outlive the rows, which point to them. */
struct submit {
    const struct submit_config *cfg;
    struct arena *arena; /* of the rows */
    enum outgoing_kind kind;
    const struct submit_content *content; /* ended */
    const char *id;                       /* in the mail log */
    const char *reverse_path;             /* as it came; "": null */
    bool sender_proven;                   /* the reverse-path is not forged, so it may be sent notices */
    bool junk;                            /* a filter or a policy takes it for spam */
    uint64_t unproven_authors;            /* As in forgery.h. */
    bool user_spam; /* The filters of submission have classified it as likely spam. It still bounces if it fails. */
    /* The user who has submitted or stored the message, or the one that a script answers. NULL or "": none has. */
    const char *submitter;
    bool keeps_sender;    /* The script's owner redirects a message that the owner has sent or stored. */
    bool kept;            /* the user who redirects or forwards it has a copy, or would not miss it */
    uint32_t local_flags; /* of a redirect: QUEUE_FLAG_* that tell local_dmarc.h what to check */

    /* The parameters of MAIL. All may be left out. */
    uint32_t flags; /* QUEUE_FLAG_* about TLS, UTF-8, RET and DELIVERBY */
    const char *envid;
    int32_t priority;
    uint64_t deliver_by_ms;
    uint64_t release_ms;
    size_t seal_bytes_max; /* the room for the ARC sets that are still to come */

    /* Set by this module. */
    enum submit_sender sender;
    const char *refusal; /* Why the mail may not leave. It is NULL unless a call has returned ERR_PERM for that. */
    Pb__QueueMail **mails;
    size_t n_mails, cap_mails;
    struct account_ref charged; /* whose limits count the mails for other servers; id 0: nobody's. A login's is given */
};

/* Some recipients of a message, and who answers for them. */
struct submit_mail {
    const char *originator;    /* the login, the alias that forwards, the script's owner, or "@domain" if relayed */
    struct account_id account; /* in whose queue it waits; 0: in the shard's own */
    struct shard_id shard;     /* of the account; 0: that of the request */
    const char *delivered_to;  /* the address that has forwarded it (RFC 9228); NULL: none has */
    bool relayed;              /* a stranger's, for the server of a relayed domain */
    bool behind_alias;         /* The recipients of this submitted mail are the targets of aliases or forwards. */
    bool to_postmaster;        /* The provider's postmaster address forwards a user's message. */
    const struct submit_rcpt *rcpts;
    size_t n_rcpts;
    const char *forwarded_for;   /* as in QueueMail; may be NULL */
    Pb__ListOrigin *list_origin; /* Set if an SMTP session has accepted the mail for large lists. */
    uint64_t *served;            /* As QueueMail.served. Only large lists use it. */
    size_t n_served;
    bool lists_charged; /* The caller has charged the domains for the uncounted recipients. */
};

/* Appends to s->mails: one row for the recipients that can share a transaction. The first mail of a user may have
 * none: its row then says when the local recipients get the message, and whose it is. ERR_PERM: see s->refusal. */
MUST_CHECK enum err submit_add(struct submit *s, const struct submit_mail *mail);
/* Records in the first row how many of the request's mailboxes count towards the limits of the user who is charged.
 * Copies for mailboxes cannot be held, so this returns ERR_PERM if the user's tenant is on hold, and the commit returns
 * ERR_THROTTLED if the user is. */
MUST_CHECK enum err submit_add_counted(struct submit *s, uint32_t n_mailboxes);
/* For a message that has only mailboxes as recipients: appends a row without parcels, to which storage attaches the
 * notices about them. */
MUST_CHECK enum err submit_add_for_notices(struct submit *s, const char *originator);
/* The same row for a queued message that is being delivered to a mailbox. mail: as it is stored there. ERR_NOMEM. */
MUST_CHECK enum err submit_row_for_notices(const Pb__QueueMessage *queued, const struct spooled_message *mail,
                                           struct arena *arena, Pb__QueueMail **out);
/* Appends that row, as the first one of a step of a list's expansion. */
MUST_CHECK enum err submit_add_queued(struct submit *s, const Pb__QueueMessage *queued,
                                      const struct spooled_message *mail);

/* For a message that needs no queue: says in its DELIVER who hears if a copy is given up later. `origin` must last as
 * long as the request. It makes no call, and s needs neither content nor arena. */
void submit_set_origin(const struct submit *s, Pb__Origin *origin, Pb__OpDeliver *op);

/* Commits s->mails in one SEND with what `op` has already, within the limits of the user who is charged. */
MUST_CHECK enum err submit_commit(struct submit *s, Pb__OpSend *op, struct upload *upload, uint32_t commit_shard,
                                  const Pb__OpSendResult **out);
/* The same for a message that has not been uploaded yet. */
MUST_CHECK enum err submit_commit_spooled(struct submit *s, Pb__OpSend *op, const struct upload_commit_shard *at,
                                          const struct spooled_message *mail);
/* In place of that, for mails that go into an outcome: gives them their limits. The ticket lies in `lasting`, and joins
 * the list that send_limits_end_outcomes takes. */
MUST_CHECK enum err submit_count(struct submit *s, struct arena *lasting, struct send_ticket **io_tickets);
