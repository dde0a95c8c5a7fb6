/* A command's results in three forms, from one description (deploy/docs/operating/ctl.md): lines for scripts, tables
 * for people, and one JSON document. A command whose `args` name --json gets its form from ctl_options.c; others print
 * lines.
 *
 *     ctl_out_list(c, NULL);
 *     CTL_ROW(c, {CTL_TEXT("user", name)}, {CTL_NUMBER("shard", shard), .before = "\tshard="});
 *     ctl_out_end(c);
 *
 * A command that fails on the way returns without ctl_out_end, and so leaves no valid JSON. Text may be anything:
 * control characters and bytes that are not UTF-8 never reach the output as they are. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_OUT_H
#define DEPLOY_PROGRAM_CTL_CTL_OUT_H

#include "deploy/program/ctl/ctl.h"

enum ctl_form { CTL_LINES = 1, CTL_TABLE = 2, CTL_JSON = 4 };

enum ctl_cell_type {
    CTL_CELL_TEXT,
    CTL_CELL_TEXTS,
    CTL_CELL_NUMBER,
    CTL_CELL_NUMBERS,
    CTL_CELL_BYTES,
    CTL_CELL_BOOL,
    CTL_CELL_TIME,
    CTL_CELL_TIME_MS,
    CTL_CELL_ROWS,
};

/* One value, and how it is shown. The macros below fill the first part; the rest is optional. */
struct ctl_cell {
    const char *name; /* the key in JSON and, in capitals, the heading */
    enum ctl_cell_type type;
    const char *text;
    char *const *texts;
    const uint64_t *numbers;
    uint64_t number; /* or the length of an array */
    void (*rows)(struct verb *v, const void *of);
    const void *of;
    const struct verb_value *list;

    unsigned only;       /* the forms that have it, or'ed; 0: all */
    bool none;           /* there is no value: null, or "-" */
    bool optional;       /* without a value, or with empty text, it is left out of lines, fields and JSON */
    const char *shown;   /* stands for the value in lines and tables: "none" for a limit of 0 */
    const char *title;   /* for people, in place of the name */
    const char *before;  /* in a row's line, in place of the tab */
    const char *between; /* in a line, in place of the space between texts */
};

/* NULL is no value. */
#define CTL_TEXT(key, value) .name = (key), .type = CTL_CELL_TEXT, .text = (value)
/* An array in JSON; otherwise with spaces between them. */
#define CTL_TEXTS(key, values, n) .name = (key), .type = CTL_CELL_TEXTS, .texts = (values), .number = (n)
#define CTL_NUMBER(key, value) .name = (key), .type = CTL_CELL_NUMBER, .number = (value)
/* An array in JSON; otherwise with commas between them. */
#define CTL_NUMBERS(key, values, n) .name = (key), .type = CTL_CELL_NUMBERS, .numbers = (values), .number = (n)
/* "1.5 GiB" in a table. */
#define CTL_BYTES(key, value) .name = (key), .type = CTL_CELL_BYTES, .number = (value)
/* "yes" and "no" but in JSON. */
#define CTL_BOOL(key, value) .name = (key), .type = CTL_CELL_BOOL, .number = (value) != 0
/* Unix seconds in JSON, otherwise local time, or "-" for 0. */
#define CTL_TIME(key, seconds) .name = (key), .type = CTL_CELL_TIME, .number = (uint64_t)(seconds)
/* The same with a fraction in JSON; 0 is no value. */
#define CTL_TIME_MS(key, ms) .name = (key), .type = CTL_CELL_TIME_MS, .number = (ms)
/* A list within a row, in JSON only: print(c, argument) calls CTL_ROW. */
#define CTL_ROWS(key, print, argument) .name = (key), .type = CTL_CELL_ROWS, .rows = (print), .of = (argument)

enum ctl_form ctl_out_form(const struct verb *v);

/* Begins a list of rows: the whole document (name NULL), or a member of the object. The lines of a member begin with
 * its name, unless their first cell has `before`. All rows of a list have the same cells. */
void ctl_out_list(struct verb *v, const char *name);
void ctl_out_row(struct verb *v, const struct ctl_cell *cells, size_t n);
/* Begins a document that is an object: fields and lists, in any order. A field's line is its name, a tab, its value. */
void ctl_out_object(struct verb *v);
void ctl_out_fields(struct verb *v, const struct ctl_cell *cells, size_t n);
/* Ends the list or object that was begun last. */
void ctl_out_end(struct verb *v);

#define CTL_CELLS(...)                                                                                                 \
    (const struct ctl_cell[]){__VA_ARGS__}, sizeof((const struct ctl_cell[]){__VA_ARGS__}) / sizeof(struct ctl_cell)
#define CTL_ROW(v, ...) ctl_out_row((v), CTL_CELLS(__VA_ARGS__))
#define CTL_FIELDS(v, ...) ctl_out_fields((v), CTL_CELLS(__VA_ARGS__))

/* For `shown`: "none" for a limit of 0, else NULL. */
const char *ctl_out_limit(uint64_t limit);
/* "512 B", "1.5 GiB" */
const char *ctl_out_size(uint64_t bytes, char out[16]);

/* --- for ctl_main.c --- */

void ctl_sink_begin(struct verb *v, enum verb_shape shape, const char *name);
void ctl_sink_row(struct verb *v, const struct verb_value *values, size_t n);
void ctl_sink_fields(struct verb *v, const struct verb_value *values, size_t n);
MUST_CHECK enum err ctl_out_new(enum ctl_form form, struct ctl_out **out);
/* Prints what is left. Returns 0, or the errno that says why stdout has not got everything. */
MUST_CHECK int ctl_out_close(struct ctl_out *o);

#endif /* DEPLOY_PROGRAM_CTL_CTL_OUT_H */
