#include "storage/directory/journal_settings.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/settings.h"

/* A user's journal is removed only after the user has got another tenant. Until then it must not copy that tenant's
 * mail. */
static enum err journal_applies(const struct store *s, struct slice owner, uint64_t tenant, bool *out)
{
    Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    const char *name = arena_slice_str(&arena, owner);
    TRY_ALLOC(name);
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_JOURNAL, name, &arena, &setting)));
    *out = setting != NULL && setting->journal->tenant == tenant;
    return OK;
}

enum err dir_journals_of_user(const struct store *s, struct slice domain, struct dir_target *io)
{
    uint32_t count;
    TRY(dir_setting_count(s, PB__SETTING_KIND__SETTING_JOURNAL, &count));
    if (count == 0) {
        return OK;
    }
    TRY(journal_applies(s, io->name, io->tenant, &io->has_journal));
    return journal_applies(s, domain, io->tenant, &io->domain_has_journal);
}

/* Lists the address, with its domain as that is stored, if it is in another domain that has a journal. */
static enum err journal_address_add(const struct store *s, struct arena *a, struct slice address,
                                    struct dir_resolved *io)
{
    const struct mail_address parts = mail_address_split(address);
    struct dir_spellings ours;
    struct dir_domain row;
    struct dir_account forwarder;
    bool applies;
    SCOPED_ARENA(scratch, SIZE_MAX / 2);
    if (parts.local.n == 0) {
        return OK;
    }
    TRY(dir_domain_find(s, &scratch, parts.domain, &ours));
    if (ours.n == 0 || slice_eq(ours.list[0], io->domain)) {
        return OK;
    }
    const struct dir_name name = {.local = parts.local, .domain = ours.list[0]};
    TRY(store_required(dir_domain_get(s, name.domain, &row)));
    TRY(journal_applies(s, name.domain, row.tenant, &applies));
    if (!applies) {
        return OK;
    }
    const enum err e = dir_account_get(s, &name, &forwarder);
    if (e != ERR_NOTFOUND) { /* The alias is a user's forward, and that user has flags of its own. */
        return e;
    }
    const char *text = dir_name_text(a, &name);
    TRY_ALLOC(text);
    io->journal_addresses[io->n_journal_addresses++] = slice_str(text);
    return OK;
}

enum err dir_journals_of_address(const struct store *s, struct arena *a, struct dir_resolved *io)
{
    uint32_t count;
    TRY(dir_setting_count(s, PB__SETTING_KIND__SETTING_JOURNAL, &count));
    if (count == 0) {
        return OK;
    }
    TRY(journal_applies(s, io->domain, io->row.tenant, &io->has_journal));
    if (io->n_aliases == 0 || io->list) {
        return OK;
    }
    io->journal_addresses = arena_calloc(a, io->n_aliases + io->n, sizeof(*io->journal_addresses));
    TRY_ALLOC(io->journal_addresses);
    for (size_t i = 0; i < io->n_aliases; i++) {
        TRY(journal_address_add(s, a, io->aliases[i], io));
    }
    for (size_t i = 0; i < io->n; i++) {
        if (io->targets[i].relayed) {
            TRY(journal_address_add(s, a, io->targets[i].name, io));
        }
    }
    return OK;
}
