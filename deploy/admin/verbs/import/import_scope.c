/* What a customer may not import. */

#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/users/weak_password.h"

#include "deploy/admin/verbs/access/access.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/message/mail_address.h"

/* NULL: the caller may. */
static const struct phrase *forbidden_part(const struct import_entry *e, struct phrase_buf *room)
{
    struct password_hash h;
    PROPERTY_FOREACH (p, properties_given(e->values)) {
        if (p->setter == SET_BY_PROVIDER) {
            return phrase_format(
                room, CODED("import.provider_property property", "has %s, which only the provider can set"), p->words);
        }
    }
    if (e->rules != NULL) {
        return PHRASE("import.provider_rules", "has " IMPORT_RULES ", which only the provider can import");
    }
    if (e->n_targets > 0 && mail_address_is_whole_domain(e->targets[0])) {
        return PHRASE("import.provider_alias_domain",
                      "would become an alias domain, which must be configured in the domain's settings instead");
    }
    if (e->password != NULL && hash_parse(slice_str(e->password), NULL, &h) == OK && h.costly) {
        return PHRASE("import.costly_hash",
                      "has a password hash that needs more time or memory than a login is allowed");
    }
    return NULL;
}

enum err verb_import_scope_check(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries && verb_is_scoped(v); i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        struct phrase_buf room;
        const struct phrase *problem = forbidden_part(e, &room);
        if (job->domains[e->domain->index].foreign) {
            e->bad = true;
        } else if (problem != NULL && !e->bad) {
            e->bad = true;
            TRY(import_go_on(import_bad(&job->set, e->line, CODED("import.entry address reason", "%s %p"), e->address,
                                        NESTED(problem))));
        } else if (e->clear && password_is_short(slice_str(strchr(e->password, '}') + 1))) {
            TRY(import_note(
                &job->set, e->line,
                CODED("import.short_password address least", "the password of %s has fewer than %d characters"),
                e->address, PASSWORD_CHARACTERS_MIN));
        }
    }
    return OK;
}
