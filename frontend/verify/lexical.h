/* Characters and domain names, as the checks of this folder read them. Pure. */
#pragma once

#include "proto/base/arena.h"

static inline bool lexical_is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static inline bool lexical_is_letter(uint8_t c)
{
    return ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z';
}

static inline bool lexical_is_in(uint8_t c, const char *set)
{
    while (*set != '\0' && (uint8_t)*set != c) {
        set++;
    }
    return *set != '\0';
}

/* A letter, a digit, or one of the others. */
static inline bool lexical_is_plain(uint8_t c, const char *others)
{
    return lexical_is_letter(c) || lexical_is_digit(c) || lexical_is_in(c, others);
}

/* Removes the first byte if it is c. */
static inline bool lexical_take(struct slice *io_text, uint8_t c)
{
    if (io_text->n == 0 || io_text->p[0] != c) {
        return false;
    }
    *io_text = slice_sub(*io_text, 1, io_text->n);
    return true;
}

/* Removes and returns the letters, digits and others at the front. */
struct slice lexical_take_plain(struct slice *io_text, const char *others);

struct slice lexical_without_final_dot(struct slice name);
/* The domain as DNS spells it: A-labels, lower case, no final dot. ERR_INVAL: it is no host name. ERR_NOMEM. */
MUST_CHECK enum err lexical_domain(struct slice text, struct arena *arena, const char **out);
/* Whether the name is the domain or lies below it. */
bool lexical_is_within(const char *name, const char *domain);
