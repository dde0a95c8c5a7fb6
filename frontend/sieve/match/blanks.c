/* Some rules look for the blanks themselves: five spaces in a subject, a line of two dashes, a zero-width space. With
 * its blanks made one, such a key would match nearly all mail. */
#include "frontend/sieve/match/method.h"

#include "proto/message/canon.h"

static bool regex_names_blanks(struct slice key)
{
    static const char *const signs[] = {"\\r", "\\n", "\\t", "\\s", ":space:", ":blank:", ":cntrl:", " {"};
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (key.n > 0 && memmem(key.p, key.n, signs[i], strlen(signs[i])) != NULL) {
            return true;
        }
    }
    return false;
}

/* Blanks other than one space only become one between two characters that the key spells out. */
bool match_key_is_about_blanks(enum sieve_match_type type, struct slice key)
{
    for (size_t at = 0; at < key.n; at++) {
        struct slice gap = slice_sub(key, at, at + msg_canon_gap_bytes(slice_sub(key, at, key.n)));
        size_t end = at + gap.n;
        if (gap.n > 0 && !slice_eq_str(gap, " ") &&
            (type == SIEVE_MATCH_REGEX || at == 0 || end == key.n ||
             (type == SIEVE_MATCH_MATCHES && (key.p[at - 1] == '*' || key.p[end] == '*')))) {
            return true;
        }
        at = end;
    }
    return type == SIEVE_MATCH_REGEX && regex_names_blanks(key);
}
