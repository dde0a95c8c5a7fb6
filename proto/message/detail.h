/* The detail of an address (RFC 5233): "shop" in anna+shop@example.org. No other code knows which characters begin one.
 * The cluster has one set of such delimiters, in the directory (SETTING_DELIMITERS). Storage reads it with
 * dir_delimiters_get, frontends with backend_delimiters, and verbs with verb_delimiters.
 *
 * A local part stands for the longest name that exists: itself, or what it has before one of its delimiters. Only the
 * directory knows which that is (ReadResolveResult.name_bytes). Pure; any thread. */
#pragma once

#include "proto/base/slice.h"

/* It counts until the operator sets others, and other sites are taken to have it. */
#define DETAIL_USUAL_DELIMITER '+'
/* What a local part can have without quotes, except letters, digits, and the "%" and "!" of routes. */
#define DETAIL_POSSIBLE_DELIMITERS "+-_.=#$&'*/?^`{|}~"

/* All zeros: no address has a detail. */
struct detail_delimiters {
    char text[sizeof(DETAIL_POSSIBLE_DELIMITERS)]; /* each one once, NUL-terminated */
};

struct detail_delimiters detail_delimiters_usual(void);
struct detail_delimiters detail_delimiters_possible(void);
/* Those of the directory's setting. text: NULL if there is none. */
struct detail_delimiters detail_delimiters_stored(const char *text);
/* ERR_INVAL: the text has a character that cannot be a delimiter. */
MUST_CHECK enum err detail_delimiters_parse(const char *text, struct detail_delimiters *out);
bool detail_delimiters_have(const struct detail_delimiters *d, uint8_t c);
/* Of ResolvedTarget.delimiter, which older nodes leave 0. */
static inline char detail_delimiter_or_usual(uint32_t delimiter)
{
    return delimiter != 0 ? (char)delimiter : DETAIL_USUAL_DELIMITER;
}

/* Positions in a local part without its quoting, at which a detail may begin; local.n: there is none. As in Postfix,
 * "-" begins none in owner-list, list-request, mailer-daemon and double-bounce. Nor does "=" in an SRS address. */
size_t detail_find_first(const struct detail_delimiters *d, struct slice local);
/* The same with any set. Who finds none here need not ask for the set. */
size_t detail_find_possible(struct slice local);
/* The last one that is less than `before`. */
size_t detail_find_before(const struct detail_delimiters *d, struct slice local, size_t before);
bool detail_begins_at(const struct detail_delimiters *d, struct slice local, size_t at);

/* Whether the local part is the name, alone or with a detail, in any case of ASCII letters. A longer name may exist. */
bool detail_local_has_name(const struct detail_delimiters *d, struct slice local, struct slice name);
