/* A verb gives its result as values of the cells that its descriptor declares.
 *
 *     VERB_ROW(v, {"user", .text = name}, {"shard", .number = shard});
 *
 * They are shown in the order in which they are given. A cell may be left out, but all rows of a list have the same
 * ones. A cell that is not declared is a programmer's error. The result begins with its first value, and ends when
 * `run` returns OK. So a verb that fails on the way leaves no valid JSON. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_VALUES(...)                                                                                               \
    (struct verb_value[]){__VA_ARGS__}, sizeof((struct verb_value[]){__VA_ARGS__}) / sizeof(struct verb_value)
#define VERB_ROW(v, ...) verb_row((v), VERB_VALUES(__VA_ARGS__))
#define VERB_FIELDS(v, ...) verb_fields((v), VERB_VALUES(__VA_ARGS__))

/* A row of the list that was begun last, or else of the descriptor's `rows`. Both functions reorder `values`. */
void verb_row(struct verb *v, struct verb_value *values, size_t n);
void verb_fields(struct verb *v, struct verb_value *values, size_t n);
/* Begins the list of this name among the fields; the next field or list ends it. With NULL it begins `rows`, which only
 * a verb that also has `fields` must do. */
void verb_list(struct verb *v, const char *name);
/* Ends the result, for a verb that fails although its result is whole. */
void verb_end(struct verb *v);
/* Ends a result that shows something unhealthy. ctl fails with `e`, so that scripts notice. A program has got what it
 * asked for: OK. */
MUST_CHECK enum err verb_end_unhealthy(struct verb *v, enum err e);

/* For a verb whose lines are sentences, or that can spare itself the work for a cell. */
enum verb_form verb_form(const struct verb *v);
/* Has the caller pass on what it has got: before a wait, and after a page of a long list. ERR_IO, which needs no
 * report: nobody reads it. A verb that changes something goes on all the same. */
enum err verb_flush(struct verb *v);

/* --- a result that is a document --- */

/* Appends to it. Reports its failure, as the next two do. */
MUST_CHECK enum err verb_write(struct verb *v, struct slice bytes);
/* Sends the document to the place that a PARAM_OUTPUT names. It gets there only by verb_output_close. secret: others
 * may not read it. */
MUST_CHECK enum err verb_output_open(struct verb *v, const char *param, bool secret);
MUST_CHECK enum err verb_output_close(struct verb *v);

/* --- progress of long work --- */

struct verb_progress verb_progress_begin(struct verb *v, const char *what, size_t total);
/* Any thread. */
void verb_progress_add(struct verb_progress *p, size_t n);
/* In place of verb_progress_add, for steps of very different sizes. The share, up to 1, gives the time that is left. */
void verb_progress_set(const struct verb_progress *p, size_t done, const char *detail, double share);
void verb_progress_end(struct verb_progress *p);

/* --- for sinks --- */

/* Whether it is none, the empty text, or has no elements. */
bool verb_value_is_empty(const struct verb_value *x);
/* Whether it is empty, and its cell is optional. */
bool verb_value_is_left_out(const struct verb_value *x);
/* Has the rows of a CELL_LIST within a row given to the sink, as a list without a name. */
void verb_rows_of(struct verb *v, const struct verb_value *list);
