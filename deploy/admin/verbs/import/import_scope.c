/* What a customer may not import. */
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/users/credentials.h"

#include "deploy/admin/verbs/access/access.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/message/mail_address.h"

/* NULL: the caller may. */
static const char *forbidden_part(const struct import_entry *e)
{
    struct password_hash h;
    if (e->login_names.n > 0) {
        return "has login names, which only the provider can give";
    }
    if (e->n_targets > 0 && mail_address_is_whole_domain(e->targets[0])) {
        return "would become an alias domain, which is a setting of the domain";
    }
    if (e->password != NULL && hash_parse(slice_str(e->password), NULL, &h) == OK && h.costly) {
        return "has a hash that asks for more time or memory than a login may take";
    }
    return NULL;
}

enum err verb_import_scope_check(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries && verb_is_scoped(v); i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        const char *problem = forbidden_part(e);
        if (job->domains[e->domain->index].foreign) {
            e->bad = true;
        } else if (problem != NULL && !e->bad) {
            e->bad = true;
            TRY(import_go_on(import_bad(&job->set, e->line, "%s %s", e->address, problem)));
        } else if (e->clear && verb_password_is_short(slice_str(strchr(e->password, '}') + 1))) {
            TRY(import_note(&job->set, e->line, "the password of %s has fewer than %d characters", e->address,
                            VERB_PASSWORD_CHARACTERS_MIN));
        }
    }
    return OK;
}
