#include "deploy/admin/verbs/directory/list.h"

#include <stdio.h>

#include "proto/base/scope.h"
#include "storage/directory/directory.h"

#define PAGE 500
#define READ_TRIES 100

static enum err list_call(struct verb *v, const Pb__ReadDirectoryList *req, struct arena *arena,
                          Pb__ReadDirectoryListResult **out)
{
    return verb_exchange(v, &(struct verb_exchange){.call = rpc_directory_list(req, RPC_MUTABLE(out)), .arena = arena});
}

/* Appends the next part of an alias's targets. ERR_STALE: the alias has changed. */
static enum err targets_part_read(struct verb *v, struct arena *arena, Pb__DirectoryItem *io)
{
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    Pb__ReadDirectoryListResult *r;
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    req.alias = io->name;
    req.limit = 1;
    req.partial_targets = true;
    req.targets_from = (uint32_t)io->n_targets;
    TRY(list_call(v, &req, arena, &r));
    if (r->n_items == 0 || r->items[0]->targets_digest != io->targets_digest) {
        return ERR_STALE;
    }
    const Pb__DirectoryItem *part = r->items[0];
    if (part->n_targets == 0 || part->n_targets > io->targets_total - io->n_targets) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(io->targets + io->n_targets, part->targets, part->n_targets * sizeof(*part->targets));
    io->n_targets += part->n_targets;
    return OK;
}

/* The parts are read into a scratch arena, so that failed attempts do not fill the caller's. */
static enum err targets_complete(struct verb *v, struct arena *arena, Pb__DirectoryItem *io)
{
    const size_t first = io->n_targets;
    SCOPED_ARENA(scratch, v->arena.limit_bytes);
    if (first == 0 || first > io->targets_total || io->targets_total > DIR_LIST_MEMBERS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    char **all = arena_calloc(arena, io->targets_total, sizeof(*all));
    TRY_ALLOC(all);
    io->targets = memcpy(all, io->targets, first * sizeof(*all));
    while (io->n_targets < io->targets_total) {
        TRY(targets_part_read(v, &scratch, io));
    }
    for (size_t i = first; i < io->n_targets; i++) {
        all[i] = arena_strdup(arena, all[i]);
        TRY_ALLOC(all[i]);
    }
    return OK;
}

enum err verb_list_read(struct verb *v, Pb__ReadDirectoryList req, struct arena *arena,
                        Pb__ReadDirectoryListResult **out)
{
    enum err e = ERR_STALE;
    req.partial_targets = true;
    for (unsigned i = 0; i < READ_TRIES && e == ERR_STALE; i++) {
        TRY(list_call(v, &req, arena, out));
        if ((*out)->n_items == 0 || (*out)->items[0]->targets_total == 0) {
            return OK;
        }
        e = targets_complete(v, arena, (*out)->items[0]);
    }
    return e;
}

static enum err pages_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain, bool imports,
                            verb_item_visit visit, void *user)
{
    char after[512] = "";
    for (;;) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        Pb__ReadDirectoryListResult *r;
        req.what = what;
        req.after = after;
        req.limit = PAGE;
        req.imports = imports;
        req.domain = (char *)(uintptr_t)domain;
        TRY(verb_list_read(v, req, &v->arena, &r));
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(v, r->items[i], user));
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
        snprintf(after, sizeof(after), "%s", r->items[r->n_items - 1]->name);
        arena_reset(&v->arena);
    }
}

enum err verb_list_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain, verb_item_visit visit,
                         void *user)
{
    return pages_visit(v, what, domain, false, visit, user);
}

enum err verb_list_visit_imports(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                 verb_item_visit visit, void *user)
{
    return pages_visit(v, what, domain, true, visit, user);
}
