/* The one error type of Pillarbox. Every fallible function returns it and every caller looks at it; each protocol maps
 * it to its own replies by an exhaustive switch (deploy/docs/ARCHITECTURE.md, section 10). */
#pragma once

#include <stdbool.h>

/* X(NAME, number on the wire, text). Numbers are part of the RPC protocol: never renumber, only append. */
#define ERR_LIST(X)                                                                                                    \
    X(OK, 0, "ok")                                                                                                     \
    X(ERR_NOMEM, 1, "out of memory")                                                                                   \
    X(ERR_LIMIT, 2, "a limit was exceeded")                                                                            \
    X(ERR_CORRUPT, 3, "corrupt data")                                                                                  \
    X(ERR_INVAL, 4, "invalid argument")                                                                                \
    X(ERR_NOTFOUND, 5, "not found")                                                                                    \
    X(ERR_EXISTS, 6, "already exists")                                                                                 \
    X(ERR_NOT_LEADER, 7, "this node does not lead the shard")                                                          \
    X(ERR_UNAVAILABLE, 8, "temporarily unavailable")                                                                   \
    X(ERR_TIMEOUT, 9, "timed out")                                                                                     \
    X(ERR_FULL, 10, "storage is full")                                                                                 \
    X(ERR_QUOTA, 11, "over quota")                                                                                     \
    X(ERR_IO, 12, "input/output error")                                                                                \
    X(ERR_AUTH, 13, "authentication failed")                                                                           \
    X(ERR_OVERLOAD, 14, "overloaded, try again later")                                                                 \
    X(ERR_LOCKED, 15, "locked by another session")                                                                     \
    X(ERR_STALE, 16, "the object was replaced")                                                                        \
    X(ERR_CLOSED, 17, "connection closed")                                                                             \
    X(ERR_PERM, 18, "permission denied")                                                                               \
    X(ERR_EXPIRED, 19, "the request is too old")                                                                       \
    X(ERR_UNSUPPORTED, 20, "not supported")                                                                            \
    X(ERR_PROTOCOL, 21, "protocol violation")                                                                          \
    X(ERR_TLS, 22, "TLS failure")                                                                                      \
    X(ERR_SHUTDOWN, 23, "shutting down")                                                                               \
    X(ERR_EXPUNGED, 24, "the message was expunged")                                                                    \
    X(ERR_NOPARENT, 25, "no such parent or destination")                                                               \
    X(ERR_NONEMPTY, 26, "not empty")                                                                                   \
    X(ERR_CHARSET, 27, "unsupported character set")                                                                    \
    X(ERR_MOVED, 28, "the account lives in another shard")                                                             \
    X(ERR_THROTTLED, 29, "too many failed logins, try again later")                                                    \
    X(ERR_AUTHZ, 30, "acting for that user is not allowed")                                                            \
    X(ERR_COLD, 31, "an archived attachment cannot be read now")                                                       \
    X(ERR_BACKLOG, 32, "the disks have no room until more mail is archived")

enum err {
#define ERR_ENUM(name, number, text) name = number,
    ERR_LIST(ERR_ENUM)
#undef ERR_ENUM
};

#define ERR_MAX 32

#define MUST_CHECK __attribute__((warn_unused_result))

/* Leaves the function with the call's error. What it owns is freed by its scope (proto/base/scope.h). */
#define TRY(call)                                                                                                      \
    do {                                                                                                               \
        enum err try_err_ = (call);                                                                                    \
        if (try_err_ != OK) {                                                                                          \
            return try_err_;                                                                                           \
        }                                                                                                              \
    } while (0)

/* Leaves the function with ERR_NOMEM if an allocation has given NULL. */
#define TRY_ALLOC(pointer)                                                                                             \
    do {                                                                                                               \
        if ((pointer) == NULL) {                                                                                       \
            return ERR_NOMEM;                                                                                          \
        }                                                                                                              \
    } while (0)

/* Static text in English, for logs and human-readable reply texts. */
const char *err_text(enum err e);
/* Static symbolic name ("ERR_QUOTA"), for log fields and metrics. */
const char *err_name(enum err e);

/* --- origins ---
 *
 * ERR_CORRUPT, ERR_IO and ERR_PROTOCOL each have hundreds of sources. Every fiber and thread therefore remembers where
 * each of the three last arose, and LOG_ERR prints that place. Origins are never part of a reply or of stored data. */

struct err_origin {
    const char *file; /* relative to the repository; NULL if the origin is unknown */
    int line;
    bool received; /* the error arose elsewhere, and this fiber or thread received it at this place */
};

/* Evaluates to the error, and records this line as its origin: `return ERR_HERE(ERR_CORRUPT);`. tests/tidy requires it
 * wherever one of the three errors is created. Any other value passes through without a record. */
#define ERR_HERE(e) err_mark((e), __FILE__, __LINE__, false)
/* Like ERR_HERE, for an error that comes without an origin from another process, thread or fiber, or from a stored
 * answer. Without this mark, the log could attribute the error to an earlier one with the same number. */
#define ERR_RECEIVED(e) err_mark((e), __FILE__, __LINE__, true)

/* Converts a number from the wire or from disk to an error; unknown numbers become ERR_CORRUPT. */
#define err_from_wire(number) ERR_RECEIVED(err_from_number(number))

/* Returns where `e` last arose on this fiber or thread. */
struct err_origin err_origin_of(enum err e);

/* Only the macros above and the functions below call these two. */
enum err err_from_number(unsigned number);
__attribute__((cold)) void err_origin_set(enum err e, const char *file, int line, bool received);

static inline bool err_has_origin(enum err e)
{
    return e == ERR_CORRUPT || e == ERR_IO || e == ERR_PROTOCOL;
}

static inline enum err err_mark(enum err e, const char *file, int line, bool received)
{
    if (err_has_origin(e)) {
        err_origin_set(e, file, line, received);
    }
    return e;
}

/* Returns `e`, and adopts the origin that another thread or fiber has saved with err_origin_of. */
static inline enum err err_adopt(enum err e, struct err_origin origin)
{
    return err_mark(e, origin.file, origin.line, origin.received);
}

/* The origins that one fiber or thread remembers. */
struct err_origins {
    struct err_origin corrupt;
    struct err_origin io;
    struct err_origin protocol;
};

/* Makes this thread use a fiber's origins, or its own again if `origins` is NULL. */
void err_origins_use(struct err_origins *origins);
