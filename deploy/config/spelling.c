#include "deploy/config/spelling.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/minmax.h"

#define EDITS_MAX 3
#define BYTES_PER_EDIT 4 /* A word of up to 7 characters may have one edit, and each 4 more allow another. */
#define COST_OF_PREFIX 1 /* An abbreviation is a better guess than a typo. */
#define COST_OF_EDIT 2
#define COST_TOO_HIGH SIZE_MAX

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

static bool is_separator(struct slice word, size_t i)
{
    return strchr(" .-", folded_at(word, i)) != NULL;
}

/* Returns the number of bytes at the start of both words that are equal. */
static size_t common_prefix(struct slice a, struct slice b)
{
    size_t n = 0;
    while (n < a.n && n < b.n && folded_at(a, n) == folded_at(b, n)) {
        n++;
    }
    return n;
}

/* Returns the length of the part of `typed` that differs from `name`. Correct parts at either end do not count, such as
 * "--", or " add" in "usr add". */
static size_t mistyped_bytes(struct slice typed, struct slice name)
{
    size_t begin = common_prefix(typed, name);
    size_t end = typed.n;
    for (size_t j = name.n; end > begin && j > begin && folded_at(typed, end - 1) == folded_at(name, j - 1); j--) {
        end--;
    }
    while (begin > 0 && !is_separator(typed, begin - 1)) {
        begin--;
    }
    while (end < typed.n && !is_separator(typed, end)) {
        end++;
    }
    return end - begin;
}

/* Only the mistyped part decides how many edits are allowed. Otherwise `user create` would be close to `user leave`. */
static size_t cost_between(struct slice typed, struct slice name)
{
    const size_t common = common_prefix(typed, name);
    const size_t bytes = mistyped_bytes(typed, name);
    if (common == typed.n && common == name.n) {
        return 0;
    }
    if (common == typed.n && bytes >= 2) {
        return COST_OF_PREFIX;
    }
    const size_t edits = edits_between(typed, name);
    if (bytes < 3 || edits > size_min(size_max(bytes / BYTES_PER_EDIT, 1), EDITS_MAX)) {
        return COST_TOO_HIGH;
    }
    return edits * COST_OF_EDIT;
}

void spelling_offer_as(struct spelling *s, struct slice spelled, struct slice name)
{
    if (s->typed.n > SPELLING_BYTES_MAX || spelled.n > SPELLING_BYTES_MAX || name.n > SPELLING_BYTES_MAX) {
        return;
    }
    const size_t cost = cost_between(s->typed, spelled);
    if (cost != COST_TOO_HIGH && (s->name[0] == '\0' || cost < s->cost)) {
        s->cost = cost;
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
