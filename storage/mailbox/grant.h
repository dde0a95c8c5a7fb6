/* Checks the arguments of restricted callers' requests. Those are MX frontends, and relays with a CA of their own
 * (deploy/docs/operating/security.md). A method's row in proto/rpc/method_table.h says which of them may call it. */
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
    struct grant_mail *mails; /* A grant_checker adds to them. */
};

/* Checks a request's arguments without reading the store. Returns ERR_PERM to refuse them, or a decoding error. */
typedef enum err (*grant_checker)(struct grant_context *g, const void *request);

static inline MUST_CHECK enum err grant_if(bool granted)
{
    if (!granted) {
        return ERR_PERM;
    }
    return OK;
}
