/* The recipients of a message, as the queue takes them. Texts lie in the arena. */
#pragma once

#include "frontend/mail/submit_config.h"

#define SUBMIT_RCPTS_MAX 400 /* of a list: as many as one address can lead to */

struct submit_rcpt {
    char *address;
    char *domain; /* in lower case, as DNS spells it */
    char *orcpt;
    uint32_t notify;           /* QUEUE_NOTIFY_* */
    uint32_t ret;              /* QUEUE_FLAG_RET_*, where a script has asked for it */
    bool originator_is_sender; /* the script's owner wants the notices */
    bool local;                /* one of our users, whose scripts run when a relay delivers it */
};

/* Sets address and domain, and clears the rest. ERR_INVAL: no mail can be sent to such an address. ERR_NOMEM. */
MUST_CHECK enum err submit_rcpt_remote(const char *address, struct arena *arena, struct submit_rcpt *out);

/* Recipients for mail that does not come by RCPT. */
struct submit_rcpts {
    struct submit_rcpt *all;
    size_t n;
};

/* Whether one of them is at another server. */
bool submit_rcpts_leave(const struct submit_rcpts *list);

struct submit_address {
    const char *address;
    const char *originator; /* as in submit_mail: only its customer's pending domains are local */
    uint32_t notify;        /* this and the next two as in submit_rcpt */
    uint32_t ret;
    bool originator_is_sender;
    bool may_leave;   /* false: it must lead to our own users, and a forward to another server is not followed */
    bool stays;       /* no forward is followed */
    bool remote_only; /* no mail can go to it if its domain is hosted here */
    bool automatic;   /* a DSN or a reply, which an SRS address passes back, and an alias to those who can get it */
};

/* Adds those behind an address, expanded as that of a RCPT is. Nobody is added twice. Blocks the fiber.
 * ERR_NOTFOUND: no mail can go to the address. ERR_PERM: it would have to leave. ERR_LIMIT: there are too many
 * recipients. Also fails as backend_call does. Nothing is added then. */
MUST_CHECK enum err submit_rcpts_add(struct submit_rcpts *list, struct backend *b, const struct submit_address *to,
                                     struct arena *arena);
