#include "deploy/program/verbs/directory/identity.h"

#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

struct grants_change {
    char **addresses;
    size_t n;
    verb_identity_edit edit;
    Pb__Identities identities;
    bool refused;
};

/* Grants are stored with the domain as DNS spells it. ERR_INVAL. */
static enum err grant_parse(struct verb *v, const char *text, char **out)
{
    struct dir_name name;
    if (strpbrk(text, "<>,;\"") != NULL) {
        return ERR_INVAL;
    }
    TRY(dir_name_parse_alias(&v->arena, slice_str(text), &name));
    return mail_address_to_ascii(&v->arena, slice_str(text), out);
}

static size_t grant_find(const Pb__Identities *identities, const char *address)
{
    size_t i = 0;
    while (i < identities->n_grants && !slice_ieq_str(slice_str(identities->grants[i]), address)) {
        i++;
    }
    return i;
}

static const char *grant_state(const Pb__Identities *identities, const char *address)
{
    if (grant_find(identities, address) == identities->n_grants) {
        return "";
    }
    return address;
}

/* A user may have more grants than a line holds, so each address that the command names gets a line of its own. */
static enum err grant_edit(struct verb *v, const char *user, struct grants_change *change, char *address)
{
    Pb__Identities *identities = &change->identities;
    const char *before = grant_state(identities, address);
    if (!change->edit(identities, address, grant_find(identities, address))) {
        change->refused = true;
        return ERR_INVAL;
    }
    verb_audit(v, user, before, grant_state(identities, address));
    return OK;
}

static enum err grants_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct grants_change *change = user;
    Pb__Identities *identities = &change->identities;
    pb__identities__init(identities);
    if (op->setting->identities != NULL) {
        *identities = *op->setting->identities;
    }
    char **grants = arena_calloc(&v->arena, identities->n_grants + change->n, sizeof(char *));
    if (grants == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < identities->n_grants; i++) {
        grants[i] = identities->grants[i];
    }
    identities->grants = grants;
    for (size_t i = 0; i < change->n; i++) {
        TRY(grant_edit(v, op->setting->name, change, change->addresses[i]));
    }
    op->setting->identities = identities;
    op->remove = identities->n_grants == 0;
    return OK;
}

static enum err grants_store(struct verb *v, const char *user, struct grants_change *change)
{
    const Pb__ResolvedTarget *account;
    TRY(verb_account_find(v, user, &account));
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_IDENTITIES, account->name, grants_edit, change);
}

int verb_identity_change(struct verb *v, const char *what, int argc, char **argv, verb_identity_edit edit)
{
    if (argc < 2) {
        return CTL_USAGE;
    }
    for (int i = 0; i < argc; i++) {
        if (!old_address_check(what, argv[i], i > 0)) {
            return 1;
        }
        if (i > 0 && grant_parse(v, argv[i], &argv[i]) != OK) {
            fprintf(stderr, "pillarbox ctl: %s: argument %d is neither user@domain nor @domain\n", what, i + 1);
            return 1;
        }
    }
    struct grants_change change = {.addresses = argv + 1, .n = (size_t)argc - 1, .edit = edit};
    enum err e = grants_store(v, argv[0], &change);
    if (change.refused) {
        return 1;
    }
    if (e != OK) {
        return old_identity_fail(what, argv[0], e);
    }
    return 0;
}

int old_identity_fail(const char *what, const char *user, enum err e)
{
    if (e == ERR_NOTFOUND) {
        return old_missing(what, user, e, VERB_NO_USER);
    }
    return old_setting_fail(what, user, e);
}
