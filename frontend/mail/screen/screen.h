/* Decides whether a message is junk for a user, and stops the forwards of users for whom it must stay in the mailbox.
 * Calls block the fiber, and fail as backend_call does. */
#pragma once

#include "frontend/mail/screen/sender_lists.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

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
    bool stops_leaving;      /* Users who forward to another server keep the message instead. */
};

struct screen_result {
    bool junk;
    bool blocked; /* The user has blocked the sender. The message is junk then. */
};

/* Whether the message must be neither forwarded nor redirected. */
static inline bool screen_keeps(struct screen_config cfg, bool junk, bool blocked)
{
    return blocked || (junk && cfg.keeps_junk);
}

/* Sets *out to whether two local users belong to different customers. */
MUST_CHECK enum err screen_is_other_customer(struct screen_config cfg, const char *login, const char *user, bool *out);
/* Sets *out to whether a filter's verdict makes the message junk for this user, unless the user allows the sender. */
MUST_CHECK enum err screen_is_spam_for(const struct screen *s, const char *user, bool *out);
MUST_CHECK enum err screen_user(const struct screen *s, const Pb__ResolvedTarget *user, struct screen_result *out);

/* *io is an answer of the directory with forwards followed. If some forwarders must keep the message, it is replaced
 * by an answer in the arena, which has those users as targets and lacks what only their forwards lead to.
 * It is also replaced if a target that several forwards share needs another of them as its forwarder. */
MUST_CHECK enum err screen_forwards(const struct screen *s, struct arena *arena, const Pb__ReadResolveResult **io);
