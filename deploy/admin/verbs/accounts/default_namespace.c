#include "deploy/admin/verbs/accounts/default_namespace.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "proto/message/mail_address.h"

enum err verb_namespace_default(struct verb *v, const char *domain, struct folder_namespace *out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_NAMESPACE, domain, &setting);
    if (e != ERR_UNSUPPORTED && e != ERR_INVAL) { /* an older node has no settings, or does not know the kind */
        TRY(e);
    }
    *out = namespace_of(NULL);
    if (setting != NULL) {
        *out = namespace_of(setting->new_namespace);
    }
    return OK;
}

enum err verb_namespace_inherit(struct verb *v, const Pb__OpAccountCreate *previous, Pb__OpAccountCreate *io_row)
{
    const char *domain = mail_address_domain(io_row->name);
    struct folder_namespace names;
    if (previous != NULL && strcmp(mail_address_domain(previous->name), domain) == 0) {
        io_row->folder_namespace = previous->folder_namespace;
        return OK;
    }
    TRY(verb_namespace_default(v, domain, &names));
    io_row->folder_namespace = namespace_message(names);
    return OK;
}
