/* What a method's or an operation's descriptor grants to restricted callers: MX frontends, and relays with a CA of
 * their own (deploy/docs/operating/security.md). A descriptor that is silent grants nothing. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "storage/mailbox/restricted.h"

struct Pb__QueueMail;

/* Mail that a request would queue. Only other shards can say whether a rule asks for it. */
struct grant_mail {
    const struct Pb__QueueMail *mail;
    uint64_t script_owner; /* the account in whose outcome it is; 0: it is a forward */
    struct grant_mail *next;
};

struct grant_context {
    enum restricted caller;
    const char *mx_hosts; /* as the key cluster.mx_hosts */
    struct arena *arena;
    struct grant_mail *mails; /* `check` adds to them */
};

struct grant {
    bool mx;
    bool relay;
    /* NULL: every request is granted. It sees no state. ERR_PERM, and the errors of decoding. */
    enum err (*check)(struct grant_context *g, const void *request);
};

static inline MUST_CHECK enum err grant_if(bool granted)
{
    if (!granted) {
        return ERR_PERM;
    }
    return OK;
}
