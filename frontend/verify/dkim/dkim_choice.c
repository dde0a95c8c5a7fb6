#include "frontend/verify/dkim/dkim_choice.h"

#include "frontend/verify/dkim/dkim_tags.h"
#include "frontend/verify/dmarc/dmarc_author.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"

#define AUTHOR_ARENA_BYTES (64 * 1024)

/* The author's domain. Both spellings are empty if there is none, or no certain one. */
struct author {
    struct slice ascii, unicode;
};

static bool take_signature(struct slice *rest, struct dkim_header_field *out)
{
    while (dkim_header_next(rest, out)) {
        if (slice_ieq_str(out->name, "DKIM-Signature")) {
            return true;
        }
    }
    return false;
}

static enum err find_author(struct slice header, struct arena *arena, struct author *out)
{
    const char *domain;
    const char *why;
    TRY(dmarc_author(header, arena, &domain, &(struct dmarc_others){.n = 0}, &why));
    out->ascii = slice_str(domain);
    return idn_to_unicode(arena, out->ascii, &out->unicode);
}

/* How many labels two domains have in common at their ends; more than that if they are the same. */
static size_t common_suffix(struct slice a, struct slice b)
{
    size_t labels = 0;
    if (a.n > 0 && slice_ieq(a, b)) {
        return SIZE_MAX;
    }
    while (a.n > 0 && b.n > 0 && ascii_lower(a.p[a.n - 1]) == ascii_lower(b.p[b.n - 1])) {
        a.n--;
        b.n--;
        labels += (a.n == 0 || a.p[a.n - 1] == '.') && (b.n == 0 || b.p[b.n - 1] == '.');
    }
    return labels;
}

static size_t rank_of(const struct dkim_header_field *f, const struct author *author)
{
    struct dkim_tags tags;
    if (!dkim_tags_parse(f->value, &tags)) {
        return 0;
    }
    struct slice domain = dkim_tags_get(&tags, "d", "");
    return size_max(common_suffix(domain, author->ascii), common_suffix(domain, author->unicode));
}

/* The field takes the last place, and the first of the lowest rank leaves. */
static void offer(const struct dkim_header_field *f, size_t rank, size_t ranks[DKIM_SIGNATURES_MAX],
                  struct dkim_choice *c)
{
    size_t worst = 0;
    for (size_t i = 1; i < c->n; i++) {
        if (ranks[i] < ranks[worst]) {
            worst = i;
        }
    }
    if (rank < ranks[worst]) {
        return;
    }
    for (size_t i = worst; i + 1 < c->n; i++) {
        c->fields[i] = c->fields[i + 1];
        ranks[i] = ranks[i + 1];
    }
    c->fields[c->n - 1] = *f;
    ranks[c->n - 1] = rank;
}

/* The choice is full, and `rest` has not been looked at. */
static enum err improve(struct slice header, struct slice rest, struct dkim_choice *c)
{
    SCOPED_ARENA(arena, AUTHOR_ARENA_BYTES);
    struct author author = {0};
    size_t ranks[DKIM_SIGNATURES_MAX];
    if (find_author(header, &arena, &author) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < DKIM_SIGNATURES_MAX; i++) {
        ranks[i] = rank_of(&c->fields[i], &author);
    }
    for (struct dkim_header_field f; take_signature(&rest, &f);) {
        offer(&f, rank_of(&f, &author), ranks, c);
    }
    return OK;
}

enum err dkim_choice_make(struct slice header, struct dkim_choice *out)
{
    struct slice rest = header;
    for (out->n = 0; out->n < DKIM_SIGNATURES_MAX; out->n++) {
        if (!take_signature(&rest, &out->fields[out->n])) {
            return OK;
        }
    }
    return improve(header, rest, out);
}
