#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "proto/base/clock.h"

static const struct verb_param recovery_revoke_params[] = {
    {"dry_run", PARAM_FLAG, PARAM_OPTION,
     "List the invitation, password reset and confirmation links that would be revoked, without revoking them."},
    {NULL},
};

static const struct verb_cell recovery_revoke_rows[] = {
    {"user", CELL_TEXT,
     "Address of the user for whom the invitation, password reset or confirmation link was created."},
    {"kind", CELL_TEXT,
     "Type of the revoked link: `invitation`, `reset` (of a password) or `confirmation` (of a recovery address)."},
    {"expires", CELL_TIME, "Time at which the revoked link would have expired."},
    {NULL},
};

/* This includes links that are refused at present, because some work again later, as after a tenant's suspension. */
static bool link_is_unexpired(const Pb__RecoveryLink *link)
{
    return link->expires_s > clock_wall_s(clock_system());
}

static bool has_unexpired_link(const Pb__Recovery *r)
{
    for (size_t i = 0; r != NULL && i < r->n_links; i++) {
        if (link_is_unexpired(r->links[i])) {
            return true;
        }
    }
    return false;
}

static enum err links_revoke_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__Recovery *before = user;
    Pb__Recovery *stored = op->setting->recovery;
    if (stored == NULL) {
        return ERR_NOTFOUND;
    }
    *before = *stored;
    stored->n_links = 0;
    op->remove = stored->confirmed == NULL && stored->invitation == NULL;
    op->setting->recovery = op->remove ? NULL : stored;
    verb_audit(v, op->setting->name, "links=yes", "");
    return OK;
}

static enum err user_links_revoke(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    if (!has_unexpired_link(setting->recovery)) {
        return OK;
    }
    VERB_OWN_ARENA(v);
    Pb__Recovery before = *setting->recovery;
    if (!verb_given(v, "dry_run")) {
        const enum err e = verb_setting_change(v, setting->kind, setting->name, links_revoke_edit, &before);
        if (e == ERR_NOTFOUND) { /* The link was used, or its user was removed, after the list was read. */
            return OK;
        }
        TRY(verb_report(v, e, setting->name));
    }
    for (size_t i = 0; i < before.n_links; i++) {
        const Pb__RecoveryLink *link = before.links[i];
        if (link_is_unexpired(link)) {
            VERB_ROW(v, {"user", .text = setting->name}, {"kind", .text = verb_link_kind_name(link->kind)},
                     {"expires", .seconds = link->expires_s});
        }
    }
    return OK;
}

static enum err recovery_revoke_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_RECOVERY, user_links_revoke, NULL);
}

VERB(recovery_revoke) = {
    .name = "recovery revoke",
    .group = GROUP_USERS,
    .help =
        "revoke and list the invitations, reset links and confirmation links of all users; recovery addresses are kept",
    .params = recovery_revoke_params,
    .rows = recovery_revoke_rows,
    .forms = FORMS_ALL,
    .run = recovery_revoke_run,
};
