/* What all steps of an import ask about an entry, and the names that they give its users. */
#include "deploy/admin/verbs/import/import.h"

#include <inttypes.h>

#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

#define SUFFIX_BYTES_MAX 32

bool verb_import_is_only_inactive(const struct import_entry *e)
{
    return e->password == NULL && e->n_targets == 0 && e->values[PROPERTY_DISABLED].number != 0;
}

bool verb_import_names_itself(struct verb *v, const struct import_entry *e)
{
    for (size_t i = 0; i < e->n_targets; i++) {
        const char *address;
        if (import_address_fold(&v->arena, slice_str(e->targets[i]), &address) == OK &&
            strcmp(address, e->address) == 0) {
            return true;
        }
    }
    return false;
}

unsigned verb_import_changes(const struct verb_import *job, size_t i)
{
    const unsigned changes = job->found[i].changes;
    if (import_entry_at(&job->set, i)->bad || (changes & CHANGE_HOLDER) != 0) {
        return 0;
    }
    if (job->update) {
        return changes;
    }
    return changes & (CHANGE_USER_NEW | CHANGE_ALIAS_NEW | CHANGE_SOURCE | CHANGE_PROPERTY_NEW | CHANGE_ID_NEW |
                      CHANGE_NETWORKS_NEW | CHANGE_RULES_NEW | CHANGE_NAME_RESERVED);
}

unsigned verb_import_properties(const struct verb_import *job, size_t i)
{
    const struct verb_import_found *found = &job->found[i];
    if (import_entry_at(&job->set, i)->bad || (found->changes & CHANGE_HOLDER) != 0) {
        return 0;
    }
    return job->update ? found->lacking | found->differ : found->lacking;
}

enum err verb_import_difference_note(struct verb_import *job, const struct import_entry *e, const char *other,
                                     const char *what)
{
    if (job->update) {
        return import_note(
            &job->set, e->line,
            CODED("import.replaces address _ property", "%s has %s %s here; the one from the file replaces it"),
            e->address, other, what);
    }
    return import_note(&job->set, e->line,
                       CODED("import.differs address _ property", "%s has %s %s here; only --update changes that"),
                       e->address, other, what);
}

enum err verb_import_stored_name(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                 char **out)
{
    int local = (int)mail_address_split_str(e->address).local.n;
    *out = arena_printf(&v->arena, "%.*s@%s", local, e->address, job->domains[e->domain->index].stored);
    TRY_ALLOC(*out);
    return OK;
}

/* "anna.former-17@example.test", or without "anna." if that would be too long. */
static const char *name_with(struct arena *a, const char *name, const char *word, struct account_id account)
{
    size_t n = mail_address_split_str(name).local.n;
    if (n + SUFFIX_BYTES_MAX > DIR_LOCAL_BYTES_MAX || strlen(name) + SUFFIX_BYTES_MAX > DIR_ADDRESS_BYTES_MAX) {
        n = 0;
    }
    return arena_printf(a, "%.*s%s%s-%" PRIu64 "@%s", (int)n, name, n == 0 ? "" : ".", word, account.v,
                        mail_address_domain(name));
}

const char *verb_import_former_name(struct arena *a, const char *name, struct account_id account)
{
    return name_with(a, name, "former", account);
}

const char *verb_import_moving_name(struct arena *a, const char *name, struct account_id account)
{
    return name_with(a, name, "moving", account);
}

bool verb_import_is_renaming(struct verb *v, const char *name, const Pb__ReadAccountResult *account)
{
    if (strcmp(name, account->name) == 0 || verb_name_same(v, name, account->name)) {
        return false;
    }
    const char *domain = arena_printf(&v->arena, "@%s", mail_address_domain(name));
    const char *former = arena_printf(&v->arena, "@%s", mail_address_domain(account->name));
    return domain != NULL && former != NULL && verb_name_same(v, domain, former);
}
