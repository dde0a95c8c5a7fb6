/* All state of one run of a verb. It belongs to one thread; parallel.h gives other threads copies. */
#pragma once

#include "deploy/admin/verbs/context/caller.h"
#include "proto/base/arena.h"

struct backend;
struct gateways;
struct rpc_tls;
struct verb_audit;

#define VERB_DEPTH_MAX 3 /* an object, one of its lists, and a list within a row */
#define VERB_CURSOR_BYTES 1024
#define VERB_ETAG_BYTES 20
#define VERB_DOMAIN_BYTES 256

/* Texts of a repeated parameter. */
struct verb_texts {
    char **list;
    size_t n;
};

struct verb_given {
    struct verb_texts texts;
    uint64_t number;
    bool cleared;
};

struct verb_shape_open {
    enum verb_shape shape;
    const struct verb_cell *cells;
    bool shown; /* the caller's form has it */
};

enum verb_outcome {
    VERB_DONE,
    VERB_FAILED,    /* also if only a part was done, or the result says that something is wrong */
    VERB_REFUSED,   /* the request was not understood, and nothing was done */
    VERB_UNDECIDED, /* a check could not be made */
    VERB_WARNED,    /* a check has found only what can wait */
};

/* The lists that a request can declare in full, as `apply` and an import do. */
enum verb_declared { VERB_DECLARED_ALIASES, VERB_DECLARED_IDENTITIES };

/* A transition leaves alone an alias, or a user's identities, that the request declares itself. */
struct verb_declarations {
    bool (*has)(struct verb *v, const void *document, enum verb_declared list, const char *name); /* May be NULL. */
    const void *document;
};

struct verb {
    const struct verb_caller *caller;
    const char *name;         /* for notes and the audit log */
    struct arena arena;       /* for replies and for the verb, which may reset it */
    struct verb_audit *audit; /* audit.h */

    struct backend *backend; /* NULL until the first call (call.h) */
    const char *url;
    struct rpc_tls *tls;       /* for tcp; NULL: plain */
    struct gateways *gateways; /* in place of these two; the caller's */
    uint32_t shards;           /* of the cluster; read with the first verb_shards() */
    bool unanswered;           /* the last call ended without an answer from the node */

    /* The request (param.h). It outlasts the arena. */
    const struct verb_def *def;
    const struct verb_arg *args; /* in the order in which they were given */
    size_t n_args;
    struct verb_given *given; /* one for each parameter */
    struct verb_declarations declarations;
    bool carries_settings; /* See VERB_CARRYING_SETTINGS. */

    /* The lists and the object that have been begun (result.h). */
    struct verb_shape_open open[VERB_DEPTH_MAX];
    size_t depth;
    bool has_result;

    /* What the API puts around the result (resource.h, page.h, note.h). */
    bool created;
    bool precondition_checked;
    char etag[VERB_ETAG_BYTES];   /* with its quotes; empty: none */
    char next[VERB_CURSOR_BYTES]; /* empty: the list is whole */
    bool incomplete;              /* VERB_PARTIAL: the result lacks what some shard has */
    const char *code;             /* of the failure; NULL: that of its error */

    /* The last domain whose owner was looked up (access.c). */
    char looked_up[VERB_DOMAIN_BYTES];
    bool looked_up_in_scope;

    /* The last error that the caller has been told of (note.h). */
    enum err reported;
    enum verb_outcome outcome;
};

static inline bool verb_declares(struct verb *v, enum verb_declared list, const char *name)
{
    return v->declarations.has != NULL && v->declarations.has(v, v->declarations.document, list, name);
}
