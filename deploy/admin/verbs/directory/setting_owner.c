#include "deploy/admin/verbs/directory/setting_owner.h"

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"

#define NO_SUCH_OWNER PHRASE("no_user_or_domain", "there is no such user or domain")

static enum err setting_owner_look_up(struct verb *v, const char *name, struct verb_setting_owner *out)
{
    *out = (struct verb_setting_owner){.name = VERB_CLUSTER_NAME};
    if (mail_address_has_at(slice_str(name))) {
        TRY(verb_account_find(v, name, &out->user));
        out->name = out->user->name;
        out->domain = mail_address_domain(out->name);
    } else if (strcmp(name, VERB_CLUSTER_NAME) != 0) {
        TRY(verb_domain_find(v, name, &out->domain));
        out->name = out->domain;
    }
    return OK;
}

enum err verb_setting_owner_find(struct verb *v, const char *param, const char *name, struct verb_setting_owner *out)
{
    if (name[0] == '-') {
        return verb_misuse(v, param, CODED("source.name_dash", "the name must not begin with a dash"));
    }
    return verb_missing(v, setting_owner_look_up(v, name, out), name, NO_SUCH_OWNER);
}

enum err verb_setting_owner(struct verb *v, struct verb_setting_owner *out)
{
    const char *name = verb_text(v, "domain");
    TRY(verb_setting_owner_find(v, "domain", name, out));
    if (out->domain == NULL) {
        return verb_missing(v, ERR_NOTFOUND, name, NO_SUCH_OWNER);
    }
    return OK;
}
