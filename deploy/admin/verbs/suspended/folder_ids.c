#include "deploy/admin/verbs/suspended/folder_ids.h"

#include <stdlib.h>

#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "proto/base/scope.h"

static enum err folder_id_append(struct verb *v, const Pb__MailboxInfo *mailbox, void *rows)
{
    const struct verb_folder_id row = {arena_strdup(&v->arena, mailbox->name), mailbox->mailbox};
    TRY_ALLOC(row.name);
    return buf_append(rows, &row, sizeof(row));
}

static int folder_id_compare(const void *a, const void *b)
{
    return strcmp(((const struct verb_folder_id *)a)->name, ((const struct verb_folder_id *)b)->name);
}

enum err verb_folder_ids_read(struct verb *v, const struct account_ref *owner, struct verb_folder_ids *out)
{
    SCOPED_BUF(rows, v->arena.limit_bytes);
    TRY(verb_mailboxes(v, owner->shard, owner->id, NULL, folder_id_append, &rows));
    const size_t n = rows.len / sizeof(struct verb_folder_id);
    struct verb_folder_id *list = arena_calloc(&v->arena, n + 1, sizeof(*list));
    TRY_ALLOC(list);
    if (n > 0) {
        memcpy(list, buf_slice(&rows).p, rows.len);
        qsort(list, n, sizeof(*list), folder_id_compare);
    }
    *out = (struct verb_folder_ids){list, n};
    return OK;
}

uint64_t verb_folder_id_of(const struct verb_folder_ids *folders, const char *name)
{
    const struct verb_folder_id key = {.name = name};
    const struct verb_folder_id *found = bsearch(&key, folders->list, folders->n, sizeof(key), folder_id_compare);
    if (found != NULL) {
        return found->id;
    }
    return 0;
}

const char *verb_folder_name_of(const struct verb_folder_ids *folders, uint64_t id)
{
    for (size_t i = 0; i < folders->n; i++) {
        if (folders->list[i].id == id) {
            return folders->list[i].name;
        }
    }
    return NULL;
}
