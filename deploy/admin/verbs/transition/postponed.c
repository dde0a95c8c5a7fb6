#include "deploy/admin/verbs/transition/postponed.h"

#include <inttypes.h>

#include "deploy/admin/verbs/directory/alias_mark.h"
#include "storage/mailbox/pb.h"

/* No alias has such a name, because an address has no space. */
static enum err postponed_name(struct verb *v, uint64_t awaited, const char **out)
{
    *out = arena_printf(&v->arena, "awaited %" PRIu64, awaited);
    TRY_ALLOC(*out);
    return OK;
}

/* A repeated restore postpones the same links again. */
static enum err link_is_stored(const Pb__AliasMark *mark, const Pb__PostponedLink *link, bool *out)
{
    SCOPED_BUF(wanted, SIZE_MAX / 2);
    TRY(pb_pack(&link->base, &wanted));
    *out = false;
    for (size_t i = 0; i < mark->n_postponed && !*out; i++) {
        SCOPED_BUF(stored, SIZE_MAX / 2);
        TRY(pb_pack(&mark->postponed[i]->base, &stored));
        *out = slice_eq(buf_slice(&stored), buf_slice(&wanted));
    }
    return OK;
}

static enum err link_append(struct verb *v, Pb__AliasMark *io, void *link)
{
    bool stored;
    TRY(link_is_stored(io, link, &stored));
    if (stored) {
        return OK;
    }
    Pb__PostponedLink **links = arena_calloc(&v->arena, io->n_postponed + 1, sizeof(Pb__PostponedLink *));
    TRY_ALLOC(links);
    for (size_t i = 0; i < io->n_postponed; i++) {
        links[i] = io->postponed[i];
    }
    links[io->n_postponed++] = link;
    io->postponed = links;
    return OK;
}

enum err verb_postponed_add(struct verb *v, uint64_t awaited, Pb__PostponedLink link)
{
    const char *name;
    TRY(postponed_name(v, awaited, &name));
    return verb_alias_mark_edit(v, name, link_append, &link);
}

enum err verb_postponed_get(struct verb *v, uint64_t awaited, const Pb__AliasMark **out)
{
    const char *name;
    TRY(postponed_name(v, awaited, &name));
    return verb_alias_mark_get(v, name, 0, out);
}

enum err verb_postponed_end(struct verb *v, uint64_t awaited)
{
    const char *name;
    TRY(postponed_name(v, awaited, &name));
    return verb_alias_mark_end(v, name);
}
