#include "storage/directory/alias_domains.h"

#include "proto/base/scope.h"
#include "storage/directory/relayed.h"
#include "storage/mailbox/name.h"

static enum err target_add(const struct store *s, struct arena *a, struct slice domain, struct dir_target_domains *io)
{
    struct dir_targets targets = {.n = 0};
    struct dir_spellings ours = {.n = 0};
    enum err e = dir_alias_get_within(s, &(struct dir_name){.domain = domain}, a, 1, &targets);
    if (e != ERR_LIMIT) {
        TRY(store_optional(e));
    }
    if (targets.n != 1 || !slice_istarts_with(targets.list[0], "@")) {
        return OK;
    }
    e = dir_domain_find(s, a, slice_sub(targets.list[0], 1, targets.list[0].n), &ours);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    for (size_t i = 0; i < ours.n && io->n < DIR_TARGET_DOMAINS_MAX; i++) {
        io->list[io->n++] = ours.list[i];
    }
    return OK;
}

enum err dir_target_domains_get(const struct store *s, struct arena *a, const struct dir_spellings *domain,
                                struct dir_target_domains *out)
{
    struct dir_target_domains found = {.n = 0};
    for (size_t i = 0; i < domain->n; i++) {
        TRY(target_add(s, a, domain->list[i], &found));
    }
    for (size_t i = 0; i < found.n; i++) {
        TRY(target_add(s, a, found.list[i], &found));
    }
    *out = found;
    return OK;
}

static enum err domain_has(const struct store *s, struct slice domain, struct slice local, bool *out)
{
    struct dir_name name = {.domain = domain};
    enum dir_relayed relayed;
    bool taken;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = name_casefold(&arena, local, &name.local);
    if (e == ERR_INVAL || (e == OK && (name.local.n == 0 || name.local.n > DIR_LOCAL_BYTES_MAX))) {
        *out = false;
        return OK;
    }
    TRY(e);
    TRY(dir_name_taken(s, &name, &taken));
    TRY(dir_relayed_get(s, &arena, domain, local, &relayed));
    *out = taken || relayed == DIR_RELAYED_LISTED;
    return OK;
}

enum err dir_target_domains_have(const struct store *s, const struct dir_target_domains *domains, struct slice local,
                                 bool *out)
{
    bool has = false;
    for (size_t i = 0; i < domains->n && !has; i++) {
        TRY(domain_has(s, domains->list[i], local, &has));
    }
    *out = has;
    return OK;
}
