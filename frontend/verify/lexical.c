#include "frontend/verify/lexical.h"

#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
#include "proto/message/idn.h"

struct slice lexical_take_plain(struct slice *io_text, const char *others)
{
    size_t n = 0;
    while (n < io_text->n && lexical_is_plain(io_text->p[n], others)) {
        n++;
    }
    struct slice front = slice_sub(*io_text, 0, n);
    *io_text = slice_sub(*io_text, n, io_text->n);
    return front;
}

struct slice lexical_without_final_dot(struct slice name)
{
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    return name;
}

enum err lexical_domain(struct slice text, struct arena *arena, const char **out)
{
    SCOPED_ARENA(scratch, 4 * IDN_DOMAIN_BYTES_MAX);
    TRY(idn_to_ascii(&scratch, lexical_without_final_dot(text), &text));
    if (!domain_name_valid(text, DOMAIN_DNS)) {
        return ERR_INVAL;
    }
    const char *copy = arena_slice_str(arena, text);
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

bool lexical_is_within(const char *name, const char *domain)
{
    struct slice whole = slice_str(name);
    size_t n = strlen(domain);
    if (whole.n < n || (whole.n > n && name[whole.n - n - 1] != '.')) {
        return false;
    }
    return slice_ieq_str(slice_sub(whole, whole.n - n, whole.n), domain);
}
