#include "proto/mail/rights.h"

#include "proto/mail/flags.h"

#define OLD_LETTERS 2 /* at the end of the table */

static const struct {
    char letter;
    uint32_t rights;
} letters[] = {
    {'l', RIGHT_LOOKUP},
    {'r', RIGHT_READ},
    {'w', RIGHT_WRITE},
    {'s', RIGHT_SEEN},
    {'t', RIGHT_MARK_DELETED},
    {'i', RIGHT_INSERT},
    {'p', RIGHT_POST},
    {'e', RIGHT_EXPUNGE},
    {'k', RIGHT_CREATE},
    {'x', RIGHT_DELETE},
    {'a', RIGHT_ADMIN},
    {'c', RIGHT_CREATE | RIGHT_DELETE},
    {'d', RIGHT_MARK_DELETED | RIGHT_EXPUNGE},
};
#define LETTERS (sizeof(letters) / sizeof(letters[0]))

static uint32_t rights_of_letter(uint8_t letter)
{
    for (size_t i = 0; i < LETTERS; i++) {
        if ((uint8_t)letters[i].letter == letter) {
            return letters[i].rights;
        }
    }
    return 0;
}

bool rights_parse(struct slice text, uint32_t *out)
{
    uint32_t all = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint32_t rights = rights_of_letter(text.p[i]);
        if (rights == 0) {
            return false;
        }
        all |= rights;
    }
    *out = all;
    return true;
}

const char *rights_format(uint32_t rights, bool old_letters, char out[RIGHTS_TEXT_BYTES])
{
    const size_t end = old_letters ? LETTERS : LETTERS - OLD_LETTERS;
    size_t n = 0;
    for (size_t i = 0; i < end; i++) {
        if ((rights & letters[i].rights) != 0) {
            out[n++] = letters[i].letter;
        }
    }
    out[n] = '\0';
    return out;
}

uint64_t rights_flags(uint32_t rights)
{
    uint64_t flags = 0;
    if ((rights & RIGHT_WRITE) != 0) {
        flags |= ~(FLAG_SEEN | FLAG_DELETED);
    }
    if ((rights & RIGHT_SEEN) != 0) {
        flags |= FLAG_SEEN;
    }
    if ((rights & RIGHT_MARK_DELETED) != 0) {
        flags |= FLAG_DELETED;
    }
    return flags;
}
