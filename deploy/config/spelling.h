/* Suggests what a mistyped command, option or key was meant to be.
 *
 *     struct spelling s = {.typed = slice_str(word)};
 *     for each valid name: spelling_offer(&s, slice_str(name));
 *     fprintf(stderr, "unknown name '%s'%s\n", word, spelling_hint(&s));
 *
 * A name is close if the typed word abbreviates it, or if inserting, deleting, replacing or swapping very few
 * characters turns the word into it. A wrong suggestion can be a destructive command, so the limits are tight. Case is
 * ignored, and `-` equals `_`. */
#pragma once

#include "proto/base/slice.h"

#define SPELLING_BYTES_MAX 80 /* A longer word gets no suggestion. */

struct spelling {
    struct slice typed;
    size_t cost;                        /* How far the best name so far is from the typed word. */
    char name[SPELLING_BYTES_MAX + 1];  /* The best name so far, or empty. */
    char hint[SPELLING_BYTES_MAX + 32]; /* The buffer of spelling_hint. */
};

/* Keeps the name if it is close, and closer than all earlier ones. */
void spelling_offer(struct spelling *s, struct slice name);
/* Like spelling_offer, but compares the typed word with `spelled`, which is another way to write `name`. */
void spelling_offer_as(struct spelling *s, struct slice spelled, struct slice name);
/* Offers each --option of a usage line. */
void spelling_offer_options(struct spelling *s, const char *usage);
/* Returns "; did you mean 'NAME'?", or "" if no name is close, or if the typed word is exactly the best name. */
const char *spelling_hint(struct spelling *s);
