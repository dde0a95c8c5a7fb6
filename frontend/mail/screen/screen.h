/* Decides whether a message is junk for a user, and stops the forwards of users for whom it must stay in the mailbox.
 * Calls block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/mail/screen/sender_lists.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"
#include "proto/schema/op.pb-c.h"

struct screen_config {
    struct backend *backend;
    bool keeps_junk;          /* Likely spam stays in Junk, instead of being forwarded or redirected. */
    bool users_are_customers; /* Each user counts as a separate customer, even within one domain. */
    bool files_user_spam;     /* Likely spam from our own users goes to the Junk folders of other customers. */
};

struct screen {
    struct screen_config cfg;
    struct sender_claims from;
    bool spam;               /* A filter has classified the message as likely spam. */
    const char *login;       /* The user who has submitted the spam. NULL or "" if no user has. */
    enum dmarc_policy asked; /* What the author's domain requests for this message. */
    const char *address;     /* The address that the sender has named. It is read only if `asked` is set. */
    enum dmarc_policy unset; /* With `asked`: the result of dmarc_setting_default. */
    bool quarantined;        /* A milter has stopped the message for that address. */
    bool stops_leaving;      /* Users who forward to another server keep the message instead. */
};

static inline Pb__JunkCause screen_graver(Pb__JunkCause a, Pb__JunkCause b)
{
    return a > b ? a : b;
}

/* The cause that follows from a filter's verdict for a user, and from the user's lists of senders. */
Pb__JunkCause screen_cause_of(bool spam, enum sender_listed listed);
/* Whether the message must be neither forwarded nor redirected. has_copy: the user's mailbox gets it in any case. */
bool screen_keeps(struct screen_config cfg, Pb__JunkCause junk, bool has_copy);
/* Whether nobody needs to hear if the copy cannot be stored. user_spam: one of our users has submitted likely spam. */
bool screen_is_expendable(Pb__JunkCause junk, bool user_spam);
/* Tells storage why a copy goes to Junk, for the trace. */
void screen_describe(struct screen_config cfg, Pb__JunkCause junk, Pb__Recipient *io);

/* Sets *out to whether two local users belong to different customers. */
MUST_CHECK enum err screen_is_other_customer(struct screen_config cfg, const char *login, const char *user, bool *out);
/* Sets *out to whether a filter's verdict makes the message junk for this user, unless the user allows the sender. */
MUST_CHECK enum err screen_is_spam_for(const struct screen *s, const char *user, bool *out);
/* Finds why the message is junk for this user. JUNK_NONE: it is not. */
MUST_CHECK enum err screen_user(const struct screen *s, const Pb__ResolvedTarget *user, Pb__JunkCause *out);

/* *io is an answer of the directory with forwards followed. If some forwarders must keep the message, it is replaced
 * by an answer in the arena, which has those users as targets and lacks what only their forwards lead to.
 * It is also replaced if a target that several forwards share needs another of them as its forwarder. */
MUST_CHECK enum err screen_forwards(const struct screen *s, struct arena *arena, const Pb__ReadResolveResult **io);
