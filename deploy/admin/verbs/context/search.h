/* Searches texts for words, ignoring case and the spelling of internationalised domains. It does no I/O. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

/* A text with its case folded, in the two forms in which it is compared. */
struct verb_search {
    struct slice as_written;
    struct slice in_unicode; /* Its labels that begin with "xn--" are decoded. */
};

/* Takes the words from the parameter "search", and stores them in the arena. Reports its failure. */
MUST_CHECK enum err verb_search_take(struct verb *v, struct arena *arena, struct verb_search *out);

static inline bool verb_search_is_empty(const struct verb_search *words)
{
    return words->as_written.n == 0;
}

/* Sets *out to whether the text contains each of the words. ERR_NOMEM. */
MUST_CHECK enum err verb_search_matches(const struct verb_search *words, struct slice text, bool *out);
