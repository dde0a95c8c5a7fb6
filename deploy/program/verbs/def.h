/* A verb's descriptor: what it takes, and what it gives. It is only data. ctl makes its parser, its help, its manual
 * page and its completion from it. */
#ifndef DEPLOY_PROGRAM_VERBS_DEF_H
#define DEPLOY_PROGRAM_VERBS_DEF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct verb;

/* --- parameters --- */

#define VERB_PARAMS_MAX 24

/* Each type has its check. A bad name or size fails the verb; any other bad value refuses the request. */
enum verb_param_type {
    PARAM_FLAG = 1,    /* is given or not, and has no value */
    PARAM_TEXT,        /* anything */
    PARAM_WORD,        /* not empty */
    PARAM_CHOICE,      /* one of `choices`; its number is its place there */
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
    PARAM_SECRET,      /* has no value: the caller is asked for it by verb_secret. `label` is the prompt */
    PARAM_INPUT,       /* the caller's name for the bytes that verb_read gets */
    PARAM_OUTPUT,      /* the caller's name for the place that verb_output_open writes to */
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
    const char *name; /* in snake_case: the key in JSON and, in capitals, the heading */
    enum verb_cell_type type;
    const char *help;

    const struct verb_cell *cells; /* of a list */
    unsigned only;                 /* the forms that have it; 0: all */
    bool optional;                 /* without a value, or with an empty one, it is left out; tables show "-" */
    const char *zero;              /* stands for 0 in lines and tables: "no limit" */
    const char *title;             /* in tables, in place of the name */
    const char *before;            /* in a row's line, in place of the tab */
    const char *between;           /* in a line, in place of the space between texts */
};

/* --- the verb --- */

#define VERB_ERRORS_MAX 5

struct verb_error {
    enum err err;
    const char *text;
};

struct verb_def {
    const char *name; /* "user add" */
    const char *help;
    const struct verb_param *params; /* may be NULL */
    const char *usage;               /* only where the line that ctl makes from the parameters will not do */

    /* The result is a list of rows, or an object of fields. A verb that has both gives one of them in each run. */
    const struct verb_cell *rows;
    const struct verb_cell *fields;
    unsigned forms; /* in which ctl prints the cells; with FORM_JSON it takes --json and --table. 0: only sentences */

    /* What errors mean here, for verb_report (note.h). */
    const char *missing; /* ERR_NOTFOUND */
    struct verb_error errors[VERB_ERRORS_MAX];

    enum err (*run)(struct verb *v);
};

/* Begins the descriptor of cmd/NAME.c. */
#define VERB(name) const struct verb_def verbs_##name

/* All verbs, made by the build. Ends with NULL. */
extern const struct verb_def *const verbs_table[];

#endif /* DEPLOY_PROGRAM_VERBS_DEF_H */
