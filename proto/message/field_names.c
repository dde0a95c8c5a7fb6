#include "proto/message/field_names.h"

#include <stdlib.h>

#include "proto/message/lex.h"

static int name_cmp(const void *a, const void *b)
{
    const struct slice *x = a;
    const struct slice *y = b;
    if (x->n != y->n) {
        return (x->n > y->n) - (x->n < y->n);
    }
    for (size_t i = 0; i < x->n; i++) {
        int d = ascii_lower(x->p[i]) - ascii_lower(y->p[i]);
        if (d != 0) {
            return d;
        }
    }
    return 0;
}

size_t msg_field_names_prepare(struct slice *names, size_t n)
{
    if (n <= MSG_FIELD_NAMES_FEW) {
        return n;
    }
    qsort(names, n, sizeof(*names), name_cmp);
    size_t kept = 1;
    for (size_t i = 1; i < n; i++) {
        if (name_cmp(&names[kept - 1], &names[i]) != 0) {
            names[kept++] = names[i];
        }
    }
    return kept;
}

bool msg_field_names_contain(const struct slice *names, size_t n, struct slice name)
{
    if (n > MSG_FIELD_NAMES_FEW) {
        return bsearch(&name, names, n, sizeof(*names), name_cmp) != NULL;
    }
    for (size_t i = 0; i < n; i++) {
        if (names[i].n == name.n && (memcmp(names[i].p, name.p, name.n) == 0 || slice_ieq(names[i], name))) {
            return true;
        }
    }
    return false;
}
