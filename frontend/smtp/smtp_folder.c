#include "frontend/smtp/smtp_folder.h"

#include "frontend/backend/folders.h"
#include "frontend/smtp/smtp_envelope_internal.h"
#include "proto/rpc/flags.h"

#define JUNK_NAME_BYTES_FREE 16 /* the log entry has room for such a name with each recipient */

char *smtp_folder_find(struct backend *b, const Pb__ResolvedTarget *t, struct arena *arena)
{
    const struct account_ref owner = {.id = {t->account}, .shard = {t->shard}};
    struct folder found;
    enum err e = folders_find_similar(b, &owner, t->detail, arena, &found);
    if (e == OK) {
        return found.name;
    }
    bool none = e == ERR_NOTFOUND || e == ERR_INVAL; /* ERR_INVAL: no folder can have such a name */
    return arena_strdup(arena, none ? "" : t->detail);
}

/* The folder that is marked for the use, else the one with the usual name. */
static enum err find_by_use(struct backend *b, const struct account_ref *a, uint32_t use, struct arena *arena,
                            char **out)
{
    struct folder found = {.name = (char *)(uintptr_t)folders_use_name(use) + 1};
    enum err e = folders_find_use(b, a, use, arena, &found);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    *out = found.name;
    return OK;
}

enum err smtp_folder_find_sent(struct backend *b, const struct account_ref *a, struct arena *arena, char **out)
{
    return find_by_use(b, a, SPECIAL_USE_SENT, arena, out);
}

enum err smtp_folder_set_junk(struct backend *b, struct smtp_envelope *e, struct smtp_target *t)
{
    static char usual[] = "Junk";
    const struct account_ref owner = {.id = t->account, .shard = t->shard};
    TRY(find_by_use(b, &owner, SPECIAL_USE_JUNK, e->arena, &t->mailbox));
    if (strlen(t->mailbox) > JUNK_NAME_BYTES_FREE && smtp_envelope_charge(e, strlen(t->mailbox)) != OK) {
        t->mailbox = usual;
    }
    return OK;
}
