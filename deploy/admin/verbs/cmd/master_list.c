#include "deploy/admin/verbs/logins/masters.h"
#include "deploy/admin/verbs/logins/options.h"

static const struct verb_cell master_list_rows[] = {
    {"name", CELL_TEXT, "Login name of the master user."},
    {"all_domains", CELL_BOOL, "Whether the master user may log in as any user in any domain.", .only = FORM_JSON},
    {"domains", CELL_TEXTS, "Domains whose users the master user may log in as, if `all_domains` is false.",
     .before = "\tdomains=", .between = ","},
    {"networks", CELL_TEXT, "Networks from which the master user may connect. If empty, all networks are allowed.",
     .before = "\tnetworks="},
    {"protocols", CELL_TEXTS, "Protocols with which the master user may log in.",
     .before = "\tprotocols=", .between = ","},
    {NULL},
};

static enum err master_row(struct verb *v, const Pb__Setting *setting, void *user)
{
    const Pb__Master *m = setting->master;
    char *room[VERB_PROTOCOLS_MAX];
    const struct verb_texts protocols = verb_protocol_names(m->protocols, room);
    struct verb_texts domains = {.n = 0};
    const char *all = "*";
    (void)user;
    if (!m->all_domains) {
        all = NULL;
        TRY(verb_master_domains(v, m->id, &domains));
    }
    VERB_ROW(v, {"name", .text = setting->name}, {"all_domains", .flag = m->all_domains},
             {"domains", .texts = domains.list, .n = domains.n, .shown = all}, {"networks", .text = m->networks},
             {"protocols", .texts = protocols.list, .n = protocols.n});
    return OK;
}

static enum err master_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_MASTER, master_row, NULL);
}

VERB(master_list) = {
    .name = "master list",
    .group = GROUP_USERS,
    .help = "list the master users",
    .rows = master_list_rows,
    .forms = FORMS_ALL,
    .run = master_list_run,
    .route = "GET /v1/masters",
};
