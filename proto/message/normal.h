/* Unicode's normal forms. Results lie in the arena. ERR_INVAL: the text is not UTF-8. ERR_NOMEM. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/slice.h"

enum normal_form { NORMAL_NFC, NORMAL_NFD };

/* A form that does not depend on the library's version, so that replicas agree on it: only characters that Unicode 14
 * has below U+10000 take part, and all others stay as they are. */
MUST_CHECK enum err normal_stable(struct arena *a, struct slice in, enum normal_form form, struct slice *out);
/* NFKC_Casefold. */
MUST_CHECK enum err normal_casefold(struct arena *a, struct slice in, struct slice *out);
