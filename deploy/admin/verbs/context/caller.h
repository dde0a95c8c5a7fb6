/* What the caller of a verb provides: who it is, a sink for all that the verb gives, and the bytes that it asks for.
 * deploy/admin/ctl is one caller. Pointers that the sink gets last for the call. */
#pragma once

#include "deploy/admin/verbs/context/def.h"
#include "proto/base/buf.h"

struct config;

/* A parameter's value, unchecked. A repeated one comes once for each value. */
struct verb_arg {
    const char *name;
    const char *text; /* NULL for a flag */
};

/* A cell's value. The verb sets the name, and the member that the cell's type names (def.h). */
struct verb_value {
    const char *name;
    const char *text;
    uint64_t number;
    int64_t seconds;
    bool flag;
    char *const *texts;
    const uint64_t *numbers;
    size_t n;
    void (*rows)(struct verb *v, const void *of); /* calls VERB_ROW; a sink runs it by verb_rows_of */
    const void *of;
    const struct phrase *phrase; /* In a `coded` cell: the code and arguments of `text`. May be NULL. */

    bool none;         /* there is no value: null, or "-" */
    const char *shown; /* stands for the value in lines and tables */
    unsigned hidden;   /* forms that do not have it this time */

    const struct verb_cell *cell; /* is set before the sink gets it */
};

enum verb_note_kind {
    NOTE_SENTENCE, /* the result, or a step towards it, in words */
    NOTE_ADVICE,   /* a remark that stands by itself */
    NOTE_WARNING,
    NOTE_FAILURE,
    NOTE_REFUSAL, /* the request is wrong, and nothing was done */
    NOTE_MISUSE,  /* the same, where a usage line shows what is wrong */
};

/* Text for people. It may have several lines, and any bytes. */
struct verb_note {
    enum verb_note_kind kind;
    enum err err;        /* of the last three kinds */
    const char *param;   /* the one at fault, or NULL */
    const char *verb;    /* NULL: the text needs neither the verb's name nor a subject before it */
    const char *subject; /* may be NULL */
    struct slice text;
    const struct phrase *phrase; /* It has the same text, unless that is very long. */
    uint64_t queued;             /* of verb_warn_queued */
    uint64_t token;              /* The id that verb_warn_token was given. */
};

/* Of long work. It is reported at its beginning, after steps, and at its end. */
struct verb_progress {
    struct verb *verb;
    const char *what; /* "users added" */
    size_t total;     /* 0: not known */
    size_t done;
    bool ended;
    const char *detail; /* "1200 messages copied"; may be NULL */
    double share;       /* of the work that is done, if the verb can tell; else 0 */
};

enum verb_shape { SHAPE_LIST, SHAPE_OBJECT };

/* Each function finds its own state in v->caller->user. A verb's threads may call `note` and `progress` at the same
 * time; the others are called by the thread that runs the verb. */
struct verb_sink {
    /* The result is one list or one object. An object has fields, and lists with a name. A verb that fails on the way
     * leaves its result without an end. */
    void (*begin)(struct verb *v, enum verb_shape shape, const char *name);
    void (*row)(struct verb *v, const struct verb_value *values, size_t n);
    void (*fields)(struct verb *v, const struct verb_value *values, size_t n);
    void (*end)(struct verb *v);

    void (*note)(struct verb *v, const struct verb_note *note);
    void (*progress)(const struct verb_progress *p);
    /* Passes on all that it has got. ERR_IO: nobody gets it. */
    enum err (*flush)(struct verb *v);

    /* A result that is a document. These three, and `secret`, say by a note why they fail. */
    enum err (*output_open)(struct verb *v, const char *name, bool secret);
    enum err (*write)(struct verb *v, struct slice bytes);
    enum err (*output_close)(struct verb *v);
};

/* Who asks, if it is not the operator at ctl. */
struct verb_principal {
    enum verb_role role; /* an operator with a scope is the server, which renames that domain aside for its owner */
    const char *scope;   /* a tenant's name, a domain or an address, as it is stored; NULL if the role has none */
    const char *tenant;  /* that is the scope or owns it; NULL: none */
    uint64_t tenant_id;  /* 0: none */
    uint64_t serial;     /* the directory's, when all this was read */
    bool read_only;
    bool suspended;    /* its tenant is */
    const void *token; /* that it has shown; tokens/ knows the type */
};

/* What a `set` verb does with a thing that is not there, and with the members that are not given. */
enum verb_write_mode {
    WRITE_MERGE,   /* ctl: it is made; they stay */
    WRITE_REPLACE, /* PUT: it is made; they get their defaults */
    WRITE_PATCH,   /* it is not found; they stay */
};

struct verb_caller {
    const struct verb_sink *sink;
    enum verb_form form;
    void *user;

    const char *login; /* for the audit log */
    const char *host;
    bool *remedy_told; /* If it is not NULL, the remedy for refused calls is reported only once. Atomic. */

    const struct verb_principal *principal; /* NULL: the operator */
    const char *client_address;             /* of the API's client; NULL for ctl */
    enum verb_write_mode write_mode;
    const char *if_match; /* the values of these fields (RFC 9110, 13.1), or NULL */
    const char *if_none_match;

    /* Runs before each write, on any of the verb's threads, and may refuse it. May be NULL. */
    enum err (*before_write)(struct verb *v);
    /* The bytes of a PARAM_SECRET, in the verb's arena. */
    enum err (*secret)(struct verb *v, const struct verb_param *p, struct slice *out);
    /* Appends the bytes of a PARAM_INPUT that has this value. ERR_LIMIT: `out` is full. */
    enum err (*read)(struct verb *v, const char *name, struct buf *out, struct buf *why);
    /* The configuration of the server, for config_fini. */
    enum err (*config)(struct verb *v, struct config *out, struct buf *why);
    bool config_is_remote;  /* the node runs elsewhere, so its own configuration may be another */
    bool hostname_is_given; /* the operator has set the key `hostname` for this run */
    /* Appends a secret that stays with this operator from run to run, and that the cluster never sees. If there is none
     * yet, `create` makes it. May be NULL. */
    enum err (*import_key)(struct verb *v, bool create, struct buf *out, struct buf *why);
};
