#include "deploy/config/spelling.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/minmax.h"

#define EDITS_MAX 3
#define BYTES_PER_EDIT 4 /* One more edit is allowed for each four characters. */

static uint8_t folded_at(struct slice word, size_t i)
{
    return word.p[i] == '_' ? '-' : ascii_lower(word.p[i]);
}

/* Returns the optimal string alignment distance. Both words have at most SPELLING_BYTES_MAX bytes. */
static size_t edits_between(struct slice a, struct slice b)
{
    size_t rows[3][SPELLING_BYTES_MAX + 1] = {{0}};
    for (size_t j = 0; j <= b.n; j++) {
        rows[0][j] = j;
    }
    for (size_t i = 1; i <= a.n; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i + 2) % 3];
        row[0] = i;
        for (size_t j = 1; j <= b.n; j++) {
            const bool differs = folded_at(a, i - 1) != folded_at(b, j - 1);
            row[j] = size_min(above[j - 1] + differs, size_min(above[j], row[j - 1]) + 1);
            if (i > 1 && j > 1 && folded_at(a, i - 1) == folded_at(b, j - 2) &&
                folded_at(a, i - 2) == folded_at(b, j - 1)) {
                row[j] = size_min(row[j], rows[(i + 1) % 3][j - 2] + 1);
            }
        }
    }
    return rows[a.n % 3][b.n];
}

/* The dashes of an option do not count, or else all short options would be close to each other. */
static size_t edits_allowed(struct slice word)
{
    size_t dashes = 0;
    while (dashes < word.n && word.p[dashes] == '-') {
        dashes++;
    }
    return size_min((word.n - dashes + 2) / BYTES_PER_EDIT, EDITS_MAX);
}

void spelling_offer_as(struct spelling *s, struct slice spelled, struct slice name)
{
    if (s->typed.n > SPELLING_BYTES_MAX || spelled.n > SPELLING_BYTES_MAX || name.n > SPELLING_BYTES_MAX) {
        return;
    }
    const size_t edits = edits_between(s->typed, spelled);
    if (edits <= edits_allowed(s->typed) && (s->name[0] == '\0' || edits < s->edits)) {
        s->edits = edits;
        snprintf(s->name, sizeof(s->name), "%.*s", (int)name.n, (const char *)name.p);
    }
}

void spelling_offer(struct spelling *s, struct slice name)
{
    spelling_offer_as(s, name, name);
}

void spelling_offer_options(struct spelling *s, const char *usage)
{
    for (const char *option = strstr(usage, "--"); option != NULL; option = strstr(option + 2, "--")) {
        spelling_offer(s, slice_make(option, strcspn(option, " ])|\n")));
    }
}

const char *spelling_hint(struct spelling *s)
{
    if (s->name[0] == '\0' || slice_eq_str(s->typed, s->name)) {
        return "";
    }
    snprintf(s->hint, sizeof(s->hint), "; did you mean '%s'?", s->name);
    return s->hint;
}
