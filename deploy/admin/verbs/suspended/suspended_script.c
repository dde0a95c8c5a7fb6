/* A suspended script. The script itself stays in the account, and the item says when it ran. */
#include "deploy/admin/verbs/suspended/suspended_kind.h"
#include "proto/base/scope.h"

enum err verb_suspended_script_add(struct verb *v, const struct account_ref *user, Pb__SuspendedItem__Reason reason,
                                   const struct verb_running_script *script)
{
    Pb__SuspendedItem item = PB__SUSPENDED_ITEM__INIT;
    struct verb_folder_ids folders;
    TRY(verb_folder_ids_read(v, user, &folders));
    item.folders = arena_calloc(&v->arena, script->folders.n + 1, sizeof(*item.folders));
    TRY_ALLOC(item.folders);
    for (size_t i = 0; i < script->folders.n; i++) {
        const uint64_t id = verb_folder_id_of(&folders, script->folders.list[i]);
        item.all_folders = item.all_folders || script->folders.list[i][0] == '\0';
        if (id != 0) {
            item.folders[item.n_folders++] = id;
        }
    }
    item.kind = PB__SUSPENDED_ITEM__KIND__SCRIPT;
    item.script = (char *)(uintptr_t)(script->stopped_name != NULL ? script->stopped_name : script->name);
    item.active = script->active;
    return suspended_record(v, user, reason, &item);
}

/* The targets come from the script's present text, because the user may have removed an intruder's rule. */
static enum err script_describe(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                                struct suspended_view *io)
{
    SCOPED(verb_sieve_close) struct verb_sieve sieve = {.backend = NULL};
    struct verb_running_script script;
    TRY(verb_sieve_open(v, owner->account.name, &sieve));
    const enum err e = verb_script_inspect(&sieve, item->script, &script);
    if (e == ERR_NOTFOUND) {
        io->obsolete = true;
        return OK;
    }
    TRY(e);
    TRY(verb_targets_add_all(v, &io->targets, &(struct verb_targets){script.sends.to.list, script.sends.to.n}));
    TRY(verb_targets_add_all(v, &io->targets, &(struct verb_targets){script.sends.into.list, script.sends.into.n}));
    TRY(suspended_folder_names(v, owner, item, item->all_folders, &io->folders));
    io->name = item->script;
    const bool renamed = !slice_eq_str(verb_script_former_name(item->script), item->script);
    io->obsolete = !renamed && io->folders.n == 0 && (script.active || !item->active);
    return OK;
}

static enum err script_resume(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                              const struct suspended_view *view)
{
    SCOPED(verb_sieve_close) struct verb_sieve sieve = {.backend = NULL};
    const struct verb_running_script script = {.name = item->script, .active = item->active, .folders = view->folders};
    TRY(verb_sieve_open(v, owner->account.name, &sieve));
    return verb_running_script_start(&sieve, &script);
}

const struct suspended_kind suspended_script_kind = {"script", script_describe, script_resume};
