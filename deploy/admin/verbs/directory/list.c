#include "deploy/admin/verbs/directory/list.h"

#include <stdio.h>

#define PAGE 500

static enum err pages_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain, bool imports,
                            verb_item_visit visit, void *user)
{
    char after[512] = "";
    for (;;) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        ProtobufCMessage *reply = NULL;
        req.what = what;
        req.after = after;
        req.limit = PAGE;
        req.imports = imports;
        req.domain = (char *)(uintptr_t)domain;
        TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        Pb__ReadDirectoryListResult *r = (Pb__ReadDirectoryListResult *)(void *)reply;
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
