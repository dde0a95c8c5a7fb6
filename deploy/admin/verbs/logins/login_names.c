#include "deploy/admin/verbs/logins/login_names.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/logins/options.h"
#include "proto/message/mail_address.h"

static struct verb_texts login_names_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->login_names == NULL) {
        return (struct verb_texts){.n = 0};
    }
    return (struct verb_texts){setting->login_names->names, setting->login_names->n_names};
}

enum err verb_login_names_get(struct verb *v, const char *user, struct verb_texts *out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_LOGIN_NAMES, user, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = login_names_of(setting);
    return OK;
}

static enum err login_name_resolve(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    ProtobufCMessage *reply;
    req.address = (char *)(uintptr_t)name;
    req.login_name = true;
    TRY(verb_exchange(
        v, &(struct verb_exchange){
               .method = METHOD_RESOLVE, .message = &req.base, .out_reply = &reply, .needs = FEATURE_LOGIN_NAMES}));
    const Pb__ReadResolveResult *r = (const Pb__ReadResolveResult *)(const void *)reply;
    if (r->n_targets != 1) {
        return ERR_NOTFOUND;
    }
    *out = r->targets[0];
    return OK;
}

enum err verb_login_user_find(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    if (mail_address_valid(slice_str(name), MAIL_ADDRESS_STORED)) {
        enum err e = verb_account_find(v, name, out);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    return login_name_resolve(v, name, out);
}

static enum err login_names_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__LoginNames *wanted = user;
    verb_audit(v, op->setting->name, verb_texts_join(v, login_names_of(op->setting), " "),
               verb_texts_join(v, (struct verb_texts){wanted->names, wanted->n_names}, " "));
    op->setting->login_names = wanted;
    op->remove = wanted->n_names == 0;
    return OK;
}

enum err verb_login_names_set(struct verb *v, const char *user, struct verb_texts names)
{
    Pb__LoginNames wanted = PB__LOGIN_NAMES__INIT;
    wanted.names = names.list;
    wanted.n_names = names.n;
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_LOGIN_NAMES, user, login_names_edit, &wanted);
}

bool verb_login_names_same(struct verb_texts a, struct verb_texts b)
{
    bool same = a.n == b.n;
    for (size_t i = 0; i < a.n && same; i++) {
        same = strcmp(a.list[i], b.list[i]) == 0;
    }
    return same;
}
