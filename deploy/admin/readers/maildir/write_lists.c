#include "deploy/admin/readers/maildir/write_lists.h"

#include <stdlib.h>

#include "proto/base/compare.h"
#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define COUNTERS_BYTES_MAX ((size_t)1024 * 1024)

/* --- keywords --- */

struct keyword_counter {
    struct slice name;
    size_t messages;
    bool chosen;
};

static enum err keyword_count(struct slice name, struct buf *counters)
{
    struct keyword_counter *all = (void *)counters->base;
    for (size_t i = 0; i < counters->len / sizeof(*all); i++) {
        if (slice_ieq(all[i].name, name)) {
            all[i].messages++;
            return OK;
        }
    }
    const struct keyword_counter counter = {name, 1, false};
    return buf_append(counters, &counter, sizeof(counter));
}

static void choose_most_used(struct keyword_counter *all, size_t n)
{
    struct keyword_counter *best = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!all[i].chosen && (best == NULL || all[i].messages > best->messages)) {
            best = &all[i];
        }
    }
    if (best != NULL) {
        best->chosen = true;
    }
}

enum err write_lists_keywords(const struct reader_list *list, struct letters_table *out, struct buf *left_out)
{
    SCOPED_BUF(counters, COUNTERS_BYTES_MAX);
    for (size_t i = 0; i < list->n; i++) {
        for (struct slice rest = slice_str(list->messages[i].keywords); rest.n > 0;) {
            TRY(keyword_count(piece_cut(&rest, ' '), &counters));
        }
    }
    struct keyword_counter *all = (void *)counters.base;
    const size_t n = counters.len / sizeof(*all);
    for (unsigned i = 0; i < LETTERS_KEYWORDS; i++) {
        choose_most_used(all, n);
    }
    memset(out, 0, sizeof(*out));
    for (size_t i = 0, letter = 0; i < n; i++) {
        if (all[i].chosen) {
            out->names[letter++] = all[i].name;
        } else {
            TRY(buf_printf(left_out, " %.*s", (int)all[i].name.n, (const char *)all[i].name.p));
        }
    }
    return OK;
}

struct letters write_lists_letters(const struct letters_table *table, const struct reader_message *m)
{
    struct letters letters = {.flags = m->flags};
    for (struct slice rest = slice_str(m->keywords); rest.n > 0;) {
        const struct slice name = piece_cut(&rest, ' ');
        for (unsigned i = 0; i < LETTERS_KEYWORDS; i++) {
            letters.keywords |= (uint32_t)slice_ieq(table->names[i], name) << i;
        }
    }
    return letters;
}

/* --- the uidlist --- */

/* Each message's number in POP3, or NULL without memory. A key is the place, with 0 last, and then the index. */
static uint32_t *pop3_numbers(const struct reader_list *list, struct arena *arena)
{
    uint64_t *keys = arena_calloc(arena, list->n + 1, sizeof(*keys));
    uint32_t *numbers = arena_calloc(arena, list->n + 1, sizeof(*numbers));
    if (keys == NULL || numbers == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < list->n; i++) {
        keys[i] = (uint64_t)(uint32_t)(list->messages[i].place - 1) << 32 | i;
    }
    qsort(keys, list->n, sizeof(*keys), compare_u64s);
    for (size_t i = 0; i < list->n; i++) {
        numbers[(uint32_t)keys[i]] = (uint32_t)i + 1;
    }
    return numbers;
}

/* POP3 allows neither in a UIDL, and either would end the field. */
static bool fits_a_field(const char *uidl)
{
    return uidl != NULL && uidl[0] != '\0' && strpbrk(uidl, " \r\n") == NULL;
}

enum err write_lists_uidlist(const struct reader_list *list, const char *const *bases, bool for_pop3,
                             struct slice guid_seed, struct arena *arena, struct buf *out)
{
    const uint32_t *numbers = pop3_numbers(list, arena);
    TRY_ALLOC(numbers);
    TRY(buf_printf(out, "3 V%u N%u G%016llx%08x%08x\n", list->uidvalidity, list->uidnext,
                   (unsigned long long)hash_stable(guid_seed.p, guid_seed.n), crc32c(0, guid_seed.p, guid_seed.n),
                   list->uidvalidity));
    for (size_t i = 0; i < list->n; i++) {
        const struct reader_message *m = &list->messages[i];
        if (bases[i] == NULL) {
            continue;
        }
        TRY(buf_printf(out, "%u ", m->uid));
        if (for_pop3) {
            TRY(buf_printf(out, "O%u ", numbers[i]));
        }
        if (for_pop3 && fits_a_field(m->uidl)) {
            TRY(buf_printf(out, "P%s ", m->uidl));
        }
        TRY(buf_printf(out, ":%s\n", bases[i]));
    }
    return OK;
}
