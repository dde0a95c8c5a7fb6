#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param key_replace_params[] = {
    {"key", PARAM_WORD, PARAM_SUBJECT,
     "Key to replace: srs for the Sender Rewriting Scheme, or acme for the account at the certificate authority."},
    {NULL},
};

static enum err key_forget(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    verb_audit(v, verb_text(v, "key"), "key=old", "key=new");
    op->remove = true;
    return OK;
}

/* The next process that needs the key makes a new one. */
static enum err key_replace_run(struct verb *v)
{
    const char *key = verb_text(v, "key");
    if (strcmp(key, "srs") == 0) {
        return verb_setting_change(v, PB__SETTING_KIND__SETTING_SRS, "*", key_forget, NULL);
    }
    if (strcmp(key, "acme") == 0) {
        return verb_setting_change(v, PB__SETTING_KIND__SETTING_ACME_ACCOUNT, "*", key_forget, NULL);
    }
    return ERR_NOTFOUND;
}

VERB(key_replace) = {
    .name = "key replace",
    .group = GROUP_SENDING,
    .help = "replace the `srs` or `acme` key after a security breach; once the SRS key is replaced, bounces to earlier "
            "SRS addresses are refused",
    .params = key_replace_params,
    .missing = PHRASE("no_key", "no such key exists: the key must be srs or acme, and each of these keys is created "
                                "only when it is first used"),
    .run = key_replace_run,
};
