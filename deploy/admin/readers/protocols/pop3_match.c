#include "deploy/admin/readers/protocols/pop3_match.h"

#include <stdlib.h>

#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define MBOX_FIELDS "Content-Length Status X-IMAP X-IMAPbase X-Keywords X-Status X-UID X-UIDL "
#define DIGESTED_BYTES_MAX (16 * 1024)

uint64_t pop3_match_digest(struct slice text)
{
    uint8_t kept[DIGESTED_BYTES_MAX];
    size_t n = 0;
    bool skipping = false;
    for (struct slice rest = slice_sub(text, 0, MATCH_HEADER_BYTES); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        if (line.n == 0 || slice_eq_str(line, "\r")) {
            break;
        }
        if (line.p[0] != ' ' && line.p[0] != '\t') {
            skipping = slice_iamong(slice_sub(line, 0, slice_find(line, ':')), MBOX_FIELDS);
        }
        for (size_t i = 0; !skipping && i < line.n && n < sizeof(kept); i++) {
            kept[n] = line.p[i];
            n += line.p[i] > ' ' && line.p[i] < 0x7f;
        }
    }
    return hash_table_key(kept, n) | 1;
}

/* --- pairs --- */

struct match_key {
    uint64_t digest, size;
    size_t index;
};

static bool lacks_partner(const struct match_message *m)
{
    return m->partner == 0 && !m->gone;
}

size_t pop3_match_left(const struct match_side *side)
{
    size_t n = 0;
    for (size_t i = 0; i < side->n; i++) {
        n += lacks_partner(&side->messages[i]);
    }
    return n;
}

/* False: the message does not have it. */
static bool match_key_fill(const struct match_message *m, enum match_by by, struct match_key *io)
{
    if (by == MATCH_BY_UIDL && m->uidl != NULL) {
        io->digest = hash_table_key(m->uidl, strlen(m->uidl));
        return true;
    }
    if (by == MATCH_BY_HEADER_AND_SIZE || by == MATCH_BY_SIZE) {
        io->size = m->size;
    }
    if (by == MATCH_BY_HEADER_AND_SIZE || by == MATCH_BY_HEADER) {
        io->digest = m->header;
        return m->header != 0;
    }
    return by != MATCH_BY_UIDL;
}

static int match_values_cmp(const struct match_key *a, const struct match_key *b)
{
    if (a->digest != b->digest) {
        return (a->digest > b->digest) - (a->digest < b->digest);
    }
    return (a->size > b->size) - (a->size < b->size);
}

static int match_keys_cmp(const void *left, const void *right)
{
    const struct match_key *a = left;
    const struct match_key *b = right;
    int order = match_values_cmp(a, b);
    if (order != 0) {
        return order;
    }
    return (a->index > b->index) - (a->index < b->index);
}

/* Returns how many there are. */
static size_t match_keys_sort(const struct match_side *side, enum match_by by, struct match_key *keys)
{
    size_t n = 0;
    for (size_t i = 0; i < side->n; i++) {
        struct match_key key = {.index = i};
        if (lacks_partner(&side->messages[i]) && match_key_fill(&side->messages[i], by, &key)) {
            keys[n++] = key;
        }
    }
    qsort(keys, n, sizeof(*keys), match_keys_cmp);
    return n;
}

enum err pop3_match_pair(struct match_side *pop3, struct match_side *imap, enum match_by by)
{
    size_t n_pop3 = pop3_match_left(pop3);
    size_t n_imap = pop3_match_left(imap);
    if (n_pop3 == 0 || n_imap == 0 || (by == MATCH_BY_ORDER && n_pop3 != n_imap)) {
        return OK;
    }
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct match_key *p = arena_calloc(&arena, n_pop3, sizeof(*p));
    struct match_key *i = arena_calloc(&arena, n_imap, sizeof(*i));
    if (p == NULL || i == NULL) {
        return ERR_NOMEM;
    }
    const struct match_key *p_end = p + match_keys_sort(pop3, by, p);
    const struct match_key *i_end = i + match_keys_sort(imap, by, i);
    while (p < p_end && i < i_end) {
        int order = match_values_cmp(p, i);
        if (order == 0) {
            pop3->messages[p->index].partner = i->index + 1;
            imap->messages[i->index].partner = p->index + 1;
        }
        p += order <= 0;
        i += order >= 0;
    }
    return OK;
}

/* --- the result --- */

/* From this index on, POP3 lists by UID. */
static size_t ascending_from(const struct match_side *pop3)
{
    size_t above = SIZE_MAX;
    for (size_t i = pop3->n; i > 0; i--) {
        size_t partner = pop3->messages[i - 1].partner;
        if (partner > above) {
            return i;
        }
        if (partner != 0) {
            above = partner;
        }
    }
    return 0;
}

void pop3_match_apply(const struct match_side *pop3, struct reader_list *inbox)
{
    size_t placed = ascending_from(pop3);
    for (size_t i = 0; i < inbox->n; i++) {
        inbox->messages[i].uidl = NULL;
        inbox->messages[i].place = 0;
    }
    for (size_t i = 0; i < pop3->n; i++) {
        const struct match_message *m = &pop3->messages[i];
        if (m->partner != 0) {
            inbox->messages[m->partner - 1].uidl = m->uidl;
        }
        if (m->partner != 0 && i < placed) {
            inbox->messages[m->partner - 1].place = (uint32_t)i + 1;
        }
    }
}
