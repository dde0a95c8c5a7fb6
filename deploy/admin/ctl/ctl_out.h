/* Prints a verb's result in one of three forms (deploy/docs/operating/ctl.md): lines for scripts, tables for people, or
 * one JSON document. Text may be anything: control characters and bytes that are not UTF-8 never reach the output as
 * they are. */
#pragma once

#include "deploy/admin/ctl/ctl.h"

MUST_CHECK enum err ctl_out_new(enum verb_form form, struct ctl_out **out);
/* Prints what is left. Returns 0, or the errno that says why stdout has not got everything. */
MUST_CHECK int ctl_out_close(struct ctl_out *o);

/* For struct verb_sink. The lines of a list with a name begin with it, unless their first cell has `before`. A field's
 * line is its name, a tab and its value. */
void ctl_out_begin(struct verb *v, enum verb_shape shape, const char *name);
void ctl_out_row(struct verb *v, const struct verb_value *values, size_t n);
void ctl_out_fields(struct verb *v, const struct verb_value *values, size_t n);
void ctl_out_end(struct verb *v);
