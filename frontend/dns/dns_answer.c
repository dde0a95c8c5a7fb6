#include "frontend/dns/dns_answer.h"

enum err dns_record_set(struct dns_record *r, struct slice data, struct arena *arena)
{
    const char *copy = arena_slice_str(arena, data);
    TRY_ALLOC(copy);
    r->data = slice_make(copy, data.n);
    return OK;
}

enum err dns_answer_copy(const struct dns_answer *a, struct arena *arena, struct dns_answer *out)
{
    struct dns_answer copy = *a;
    copy.name = arena_strdup(arena, a->name);
    copy.records = arena_dup(arena, a->records, a->n_records * sizeof(*a->records));
    if (copy.name == NULL || copy.records == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < copy.n_records; i++) {
        TRY(dns_record_set(&copy.records[i], a->records[i].data, arena));
    }
    *out = copy;
    return OK;
}
