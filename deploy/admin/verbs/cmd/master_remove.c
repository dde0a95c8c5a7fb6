#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/logins/masters.h"

static const struct verb_param master_remove_params[] = {
    {"name", PARAM_WORD, PARAM_SUBJECT, "Login name of the master user to remove."},
    {NULL},
};

struct old_master {
    uint64_t id;
    struct verb_texts domains;
};

static enum err master_drop(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct old_master *m = user;
    if (op->setting->master == NULL) {
        return ERR_NOTFOUND;
    }
    m->id = op->setting->master->id;
    TRY(verb_master_domains(v, m->id, &m->domains));
    verb_audit(v, op->setting->name, verb_master_words(v, op->setting->master, m->domains), "");
    op->remove = true;
    return OK;
}

/* An id that is left with a domain opens nothing, since no master has it. */
static enum err master_remove_run(struct verb *v)
{
    struct old_master m = {.id = 0};
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_MASTER, verb_text(v, "name"), master_drop, &m));
    for (size_t i = 0; i < m.domains.n; i++) {
        TRY(verb_master_revoke(v, m.id, m.domains.list[i]));
    }
    return OK;
}

VERB(master_remove) = {
    .name = "master remove",
    .group = GROUP_USERS,
    .help = "remove a master user, and end its sessions",
    .params = master_remove_params,
    .missing = PHRASE("no_master", "there is no such master user (see `pillarbox ctl master list`)"),
    .run = master_remove_run,
    .route = "DELETE /v1/masters/{name}",
};
