/* `account import --disable-missing`. */
#include "deploy/program/verbs/tokens/bearer.h"
#include "deploy/program/verbs/users/change.h"
#include "deploy/program/verbs/users/import.h"

#include "deploy/program/verbs/users/account.h"
#include "deploy/program/verbs/users/batch.h"

static struct verb_batch_item *missing_items(const struct verb_import *job)
{
    return (struct verb_batch_item *)(void *)job->missing.accounts.base;
}

/* An address that the file has only as an alias is no user there. One with a bad line may be. */
enum err verb_import_missing_note(struct verb_import *job, const Pb__DirectoryItem *user, const struct import_entry *e)
{
    const struct verb_batch_item item = {{user->shard}, {user->account}, job->missing.accounts.len / sizeof(item)};
    job->missing.n_users++;
    if (!job->disable_missing || (e != NULL && (e->password != NULL || e->named || e->bad))) {
        return OK;
    }
    return buf_append(&job->missing.accounts, &item, sizeof(item));
}

static enum err missing_visit(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *user)
{
    bool *enabled = user;
    enabled[i] = !account->disabled;
    if (enabled[i]) {
        return verb_administrator_guard(v, "disable_missing", account->name);
    }
    return OK;
}

enum err verb_import_missing_plan(struct verb *v, struct verb_import *job)
{
    struct verb_batch_item *items = missing_items(job);
    const size_t n = job->missing.accounts.len / sizeof(*items);
    bool *enabled = arena_calloc(&job->set.arena, n + 1, sizeof(*enabled));
    if (enabled == NULL) {
        return ERR_NOMEM;
    }
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = enabled, .visit = missing_visit};
    TRY(verb_batch_read(v, &reader, items, n));
    for (size_t i = 0; i < n; i++) {
        if (enabled[items[i].index]) {
            items[job->missing.n_enabled++] = items[i];
        }
    }
    return OK;
}

static enum err missing_disable(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct verb_batch_item *item = &missing_items(job)[i];
    const Pb__ReadAccountResult *has;
    TRY(verb_account_read(v, item->shard, item->account, &has));
    TRY(verb_user_disabled_set(v, &(struct verb_user_row){has->name, item->shard, item->account, has}, true));
    verb_progress_add(&job->progress, 1);
    return OK;
}

enum err verb_import_missing_disable(struct verb *v, struct verb_import *job)
{
    job->progress.total = job->missing.n_enabled;
    return verb_parallel(v, VERB_CALLERS, job->missing.n_enabled, missing_disable, job);
}
