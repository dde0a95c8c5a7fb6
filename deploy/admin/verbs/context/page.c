#include "deploy/admin/verbs/context/page.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/context/result.h"
#include "deploy/admin/verbs/context/text.h"

size_t verb_page_limit(const struct verb *v)
{
    if (verb_given(v, "limit")) {
        return verb_number(v, "limit");
    }
    if (verb_form(v) == FORM_DATA) {
        return VERB_PAGE_ROWS;
    }
    return SIZE_MAX;
}

enum err verb_next(struct verb *v, const char *cursor)
{
    if (strlen(cursor) >= sizeof(v->next)) {
        return ERR_LIMIT;
    }
    snprintf(v->next, sizeof(v->next), "%s", cursor);
    if (verb_form(v) != FORM_DATA) {
        verb_advise(v, CODED("page.more cursor", "more may follow with --after %s"), verb_safe(&v->arena, cursor));
    }
    return OK;
}
