/* A verb's descriptor: what it takes, and what it gives. It is only data. ctl makes its parser, its help, its manual
 * page and its completion from it, and the API its routes and its OpenAPI document. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/phrase.h"

struct verb;

/* From the strongest to the weakest (deploy/docs/operating/tokens.md). Each may do all that the later ones may. */
enum verb_role {
    ROLE_UNSET,    /* of a verb: the operator's; of a parameter: as its verb */
    ROLE_OPERATOR, /* these two have no scope */
    ROLE_PROVIDER,
    ROLE_TENANT,
    ROLE_DOMAIN,
    ROLE_USER,
    ROLE_ANYONE, /* somebody who has not signed in. Nothing lies in its scope */
};

/* --- parameters --- */

#define VERB_PARAMS_MAX 32

/* Each type has its check. A bad name or size fails the verb; any other bad value refuses the request. */
enum verb_param_type {
    PARAM_FLAG = 1,    /* is given or not, and has no value */
    PARAM_TEXT,        /* anything */
    PARAM_WORD,        /* not empty */
    PARAM_CHOICE,      /* one of `choices`; its number is its place there */
    PARAM_BOOL,        /* "yes" or "no", also "true" and "false"; its number is 1 or 0 */
    PARAM_NUMBER,      /* from `min` to `max` */
    PARAM_BYTES,       /* "5GiB" */
    PARAM_DURATION,    /* "7d"; in milliseconds */
    PARAM_TIME,        /* as local_time.h reads it; in Unix milliseconds */
    PARAM_USER,        /* a user's address. It has no check, since the verb looks it up */
    PARAM_OUR_DOMAIN,  /* the same for a domain */
    PARAM_ADDRESS,     /* may be one that an earlier release has stored although no mail can reach it */
    PARAM_DOMAIN,      /* the same for a domain */
    PARAM_NEW_ADDRESS, /* is to be stored, so mail must be able to reach it */
    PARAM_NEW_DOMAIN,  /* the same for a domain */
    PARAM_TENANT,      /* a tenant's name. It has no check, since the verb looks it up */
    /* Has no value: the caller is asked for it by verb_secret. `label` is the prompt. With PARAM_OPTION it may be left
     * out, and is given like a flag. */
    PARAM_SECRET,
    PARAM_INPUT,  /* the caller's name for the bytes that verb_read gets */
    PARAM_OUTPUT, /* the caller's name for the place that verb_output_open writes to */
};

/* How a parameter is used; or'ed. */
enum {
    PARAM_OPTION = 1 << 0,   /* on a command line it has its name before it: no_wait is --no-wait */
    PARAM_POSITION = 1 << 1, /* there it is known by its place. With PARAM_OPTION it may be written in both ways */
    PARAM_REQUIRED = 1 << 2, /* unless a parameter is given that it excludes */
    PARAM_REPEATED = 1 << 3,
    PARAM_IS_SUBJECT = 1 << 4, /* what the verb is about; its failures name it */
    PARAM_CATCH_ALL = 1 << 5,  /* an address may also be "@domain" */
    PARAM_STRICT = 1 << 6,     /* a bad name or size refuses the request */
    PARAM_NULLABLE = 1 << 7,   /* the empty text clears it: verb_cleared. In JSON that is null, "" or [] */

    /* For a caller with a scope, each text and name is taken for an address, "@domain" or domain that must lie in the
     * scope. One that does not is not found (access.h). These two change that. */
    PARAM_OWNED = 1 << 8,    /* it is forbidden instead */
    PARAM_UNSCOPED = 1 << 9, /* it is no name, or may be anybody's, or the verb checks it */

    PARAM_BARE = 1 << 10, /* a PARAM_BOOL that a command line may give without its value, for "yes" */

    PARAM_ARG = PARAM_POSITION | PARAM_REQUIRED,
    PARAM_SUBJECT = PARAM_ARG | PARAM_IS_SUBJECT,
    PARAM_OPTIONAL_SUBJECT = PARAM_POSITION | PARAM_IS_SUBJECT,
};

/* An array of them ends with {NULL}. Usage lines have them in this order, and their values are checked in it. */
struct verb_param {
    const char *name; /* in snake_case */
    enum verb_param_type type;
    unsigned use;
    const char *help;

    const char *label;     /* for its value in a usage line; NULL: its choices, or else its name in capitals */
    const char *otherwise; /* the value if none is given */
    const char *choices;   /* "on|off" */
    uint64_t min;
    uint64_t max;         /* 0: no limit */
    const char *needs;    /* names, with "|" between them: it is refused without one of these, */
    const char *excludes; /* and beside any of these */
    /* Takes the place of the type's check. It says what is wrong (note.h), and may set the value's number. */
    enum err (*check)(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number);

    const char *member;  /* its name in the API, if that is another: "quota_bytes"; "limits.users" is nested */
    enum verb_role role; /* the weakest that may give it, if that is stronger than the verb's */
    const char *summary; /* for the API, in place of a `help` that fits only a command line */
};

/* --- results --- */

/* Who reads the results. The first three are ctl's (deploy/docs/operating/ctl.md). */
enum verb_form {
    FORM_LINES = 1 << 0,
    FORM_TABLE = 1 << 1,
    FORM_JSON = 1 << 2,
    FORM_DATA = 1 << 3, /* a program. It gets the cells of FORM_JSON, also from verbs that ctl has only sentences of */
};
#define FORMS_TEXT (FORM_LINES | FORM_TABLE)
#define FORMS_ALL (FORM_LINES | FORM_TABLE | FORM_JSON)

/* With the member of struct verb_value (caller.h) that has the value. */
enum verb_cell_type {
    CELL_TEXT = 1, /* text; NULL is no value */
    CELL_TEXTS,    /* texts and n */
    CELL_NUMBER,   /* number */
    CELL_NUMBERS,  /* numbers and n */
    CELL_BYTES,    /* number; "1.5 GiB" in a table */
    CELL_BOOL,     /* flag */
    CELL_TIME,     /* seconds, of Unix time */
    CELL_TIME_MS,  /* number, of Unix milliseconds; 0 is no value */
    CELL_LIST,     /* rows of `cells`: begun by verb_list among fields; `rows` and `of` within a row, not in text */
};

/* One value of a result, and how it is shown. An array of them ends with {NULL}. */
struct verb_cell {
    const char *name; /* in snake_case: the key in JSON, where a dot nests, and in capitals the heading */
    enum verb_cell_type type;
    const char *help;

    const struct verb_cell *cells; /* of a list */
    unsigned only;                 /* the forms that have it; 0: all */
    bool optional;                 /* without a value, or with an empty one, it is left out; tables show "-" */
    bool coded;                    /* The API adds the member NAME_coded for a value that has a `phrase`. */
    const char *zero;              /* stands for 0 in lines and tables: "no limit" */
    const char *title;             /* in tables, in place of the name */
    const char *before;            /* in a row's line, in place of the tab */
    const char *between;           /* in a line, in place of the space between texts */
};

/* --- the verb --- */

#define VERB_ERRORS_MAX 5

struct verb_error {
    enum err err;
    const struct phrase *phrase;
};

/* Or'ed. */
enum {
    VERB_LONG = 1 << 0,     /* it may take long, so the API makes a job of it. Running it again finishes it */
    VERB_HARMLESS = 1 << 1, /* read-only and suspended callers may run it, although its method is not GET */
    VERB_PARTIAL = 1 << 2,  /* the API gives its result also if a shard does not answer, and says so */
    /* It only reads, and needs no leader. An operator may call it also while no leader can confirm the token. */
    VERB_WITHOUT_MAJORITY = 1 << 3,
};

/* The tasks of deploy/docs/OPERATING.md, in its order. `ctl help` and the manual list a verb under its own. */
enum verb_group {
    GROUP_UNSET, /* only for what the API alone has */
    GROUP_START,
    GROUP_MOVING_IN,
    GROUP_RECEIVING,
    GROUP_SENDING,
    GROUP_USERS,
    GROUP_CUSTOMERS,
    GROUP_CLUSTER,
    GROUP_RUNNING,
    GROUP_COUNT,
};

struct verb_def {
    const char *name; /* "user add" */
    enum verb_group group;
    const char *help;
    const struct verb_param *params; /* may be NULL */
    const char *usage;               /* only where the line that ctl makes from the parameters will not do */

    /* The result is a list of rows, or an object of fields. A verb that has both gives one of them in each run. */
    const struct verb_cell *rows;
    const struct verb_cell *fields;
    unsigned forms; /* in which ctl prints the cells; with FORM_JSON it takes --json and --table. 0: only sentences */

    /* What errors mean here, for verb_report (note.h). */
    const struct phrase *missing; /* ERR_NOTFOUND */
    struct verb_error errors[VERB_ERRORS_MAX];

    enum err (*run)(struct verb *v);

    const char *route;   /* "PUT|PATCH /v1/users/{address}", with names of parameters; NULL: ctl alone has it */
    enum verb_role role; /* the weakest that may run it */
    unsigned traits;
    const char *media_type; /* of a result that is a document */
    const char *summary;    /* for the API, in place of a `help` that speaks of stdin, files or the exit status */
};

/* Begins the descriptor of cmd/NAME.c. */
#define VERB(name) const struct verb_def verbs_##name

/* All verbs, made by the build. Ends with NULL. */
extern const struct verb_def *const verbs_table[];
