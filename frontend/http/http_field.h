/* Header fields of requests and responses (RFC 9110, 5). Pure. */
#pragma once

#include "proto/base/slice.h"

/* Whether it can be a method or the name of a field. */
bool http_token_valid(struct slice text);
/* Whether it has no control character but the tab. */
bool http_field_value_valid(struct slice value);
/* "Name: value", without the line's end. */
bool http_field_line_valid(struct slice line);

/* Takes lines off the front up to the next field of this name, and gives its value. False: there is none. */
bool http_field_next(struct slice *io_lines, const char *name, struct slice *out_value);
/* The value of the first field of this name; empty when there is none. */
struct slice http_field_find(struct slice lines, const char *name);
/* Whether a field of this name has the word in its list, in any case: "close" in "Connection: TE, close". */
bool http_field_lists(struct slice lines, const char *name, const char *word);
