/* Looks up the name of a header field in a list, ignoring case. A client chooses both the list and the header, so a
 * long list is sorted once and then searched in logarithmic time. Pure. */
#pragma once

#include "proto/base/slice.h"

/* A list of up to this many names is searched linearly, and needs no preparation. */
#define MSG_FIELD_NAMES_FEW 32

/* Sorts a long list in place and removes its duplicates. Returns the new number of names. */
size_t msg_field_names_prepare(struct slice *names, size_t n);
/* Whether the prepared list contains the name. */
bool msg_field_names_contain(const struct slice *names, size_t n, struct slice name);
