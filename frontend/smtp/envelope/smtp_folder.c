#include "frontend/smtp/envelope/smtp_folder.h"

#include "frontend/backend/folders.h"
#include "frontend/smtp/envelope/smtp_envelope_internal.h"
#include "proto/mail/flags.h"

#define JUNK_NAME_BYTES_FREE 13 /* the log entry has room for such a name and its use with each recipient */

/* Returns "" for INBOX, and NULL without memory. While storage does not answer, any folder might be a special one. */
static char *smtp_folder_find(struct backend *b, const Pb__ResolvedTarget *t, struct arena *arena)
{
    const struct account_ref owner = {.id = {t->account}, .shard = {t->shard}};
    struct folder found;
    if (folders_find_for_detail(b, &owner, t->detail, arena, &found) == OK) {
        return found.name;
    }
    return arena_strdup(arena, "");
}

enum err smtp_folder_find_all(struct backend *b, const struct smtp_envelope *e, const Pb__ReadResolveResult *r,
                              struct arena *arena)
{
    for (size_t i = 0; e->detail_folders && i < r->n_targets; i++) {
        Pb__ResolvedTarget *t = r->targets[i];
        if (t->account != 0 && t->detail[0] != '\0') {
            t->detail_folder = smtp_folder_find(b, t, arena);
            TRY_ALLOC(t->detail_folder);
        }
    }
    return OK;
}

enum err smtp_folder_set_junk(struct backend *b, struct smtp_envelope *e, struct smtp_target *t)
{
    static char usual[] = "Junk";
    const struct account_ref owner = {.id = t->account, .shard = t->shard};
    TRY(folders_name_for_use(b, &owner, SPECIAL_USE_JUNK, e->arena, &t->mailbox));
    if (strlen(t->mailbox) > JUNK_NAME_BYTES_FREE && smtp_envelope_charge(e, strlen(t->mailbox)) != OK) {
        t->mailbox = usual;
    }
    t->special_use = folders_use_to_request(b, SPECIAL_USE_JUNK);
    return OK;
}
