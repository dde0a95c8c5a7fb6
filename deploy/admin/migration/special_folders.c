#include "deploy/admin/migration/special_folders.h"

#include "deploy/admin/readers/lists.h"
#include "proto/mail/flags.h"

enum err special_folders_name(struct account_job *j, struct folder_namespace names, Pb__OpRemoteSet *io)
{
    const Pb__Source *source = run_source(j->run, j->account->state.source);
    struct arena *arena = &j->verb->arena;
    if (source == NULL || source->n_uses == 0) {
        return OK;
    }
    Pb__SpecialFolder *rows = arena_calloc(arena, source->n_uses, sizeof(*rows));
    io->special_folders = arena_calloc(arena, source->n_uses, sizeof(Pb__SpecialFolder *));
    if (rows == NULL || io->special_folders == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < source->n_uses; i++) {
        pb__special_folder__init(&rows[i]);
        rows[i].special_use = source->uses[i]->special_use;
        rows[i].name = namespace_stored_name(names, source->uses[i]->name, arena);
        TRY_ALLOC(rows[i].name);
        io->special_folders[io->n_special_folders++] = &rows[i];
    }
    return OK;
}

bool special_folders_is_added(const struct account_job *j, const struct reader_account *copy, const char *name)
{
    const struct reader_folder *folder = lists_mailbox_find(copy, name);
    return j->account->state.switched_ms != 0 && folder != NULL && folder->special_use != SPECIAL_USE_NONE &&
           folder->messages == 0 && lists_mailbox_find(&j->at_source, name) == NULL;
}
