#include "deploy/program/ctl/ctl_relayed.h"

#include "deploy/program/ctl/ctl_setting.h"
#include "storage/directory/relayed.h"
#include "storage/directory/settings.h"

#define KIND PB__SETTING_KIND__SETTING_RECIPIENTS
#define PART_NAMES_BYTES_MAX (DIR_SETTING_BYTES_MAX - 512) /* the rest is for the setting's own name */

/* --- the domain --- */

const char *ctl_relayed_name(enum ctl_relayed how)
{
    static const char *const names[] = {
        [CTL_RELAYED_NO] = "no", [CTL_RELAYED_ALL] = "all", [CTL_RELAYED_LISTED] = "listed"};
    return names[how];
}

enum err ctl_relayed_get(struct ctl *c, const char *domain, enum ctl_relayed *out)
{
    Pb__Setting *setting = NULL;
    enum err e = ctl_setting_get(c, KIND, domain, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = CTL_RELAYED_NO;
    if (setting != NULL) {
        *out = CTL_RELAYED_ALL;
    }
    if (setting != NULL && setting->recipients->listed_only) {
        *out = CTL_RELAYED_LISTED;
    }
    return OK;
}

static enum err domain_edit(struct ctl *c, Pb__OpSettingSet *op, void *value)
{
    (void)c;
    op->setting->recipients = value;
    op->remove = value == NULL;
    return OK;
}

enum err ctl_relayed_set(struct ctl *c, const char *domain, enum ctl_relayed how)
{
    Pb__Recipients value = PB__RECIPIENTS__INIT;
    value.listed_only = how == CTL_RELAYED_LISTED;
    return ctl_setting_change(c, KIND, domain, domain_edit, how == CTL_RELAYED_NO ? NULL : &value);
}

/* --- its list --- */

struct part {
    ctl_relayed_edit edit;
    struct ctl_set given;
    size_t bytes; /* that those take */
    Pb__Recipients value;
};

static struct ctl_set names_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->recipients == NULL) {
        return (struct ctl_set){.n = 0};
    }
    return ctl_set_of(setting->recipients->names, setting->recipients->n_names);
}

static enum err part_name(struct ctl *c, const char *domain, uint32_t part, const char **out)
{
    *out = dir_setting_part_name(&c->arena, slice_str(domain), part);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err ctl_relayed_list(struct ctl *c, const char *domain, struct ctl_set *out)
{
    struct ctl_set parts[DIR_SETTING_PARTS];
    size_t n = 0;
    for (uint32_t i = 0; i < DIR_SETTING_PARTS; i++) {
        const char *name;
        Pb__Setting *setting;
        TRY(part_name(c, domain, i, &name));
        TRY(ctl_setting_get(c, KIND, name, &setting));
        parts[i] = names_of(setting);
        n += parts[i].n;
    }
    char **all = arena_calloc(&c->arena, n + 1, sizeof(*all));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0, filled = 0; i < DIR_SETTING_PARTS; i++) {
        for (size_t k = 0; k < parts[i].n; k++) {
            all[filled++] = parts[i].list[k];
        }
    }
    *out = ctl_set_of(all, n);
    return OK;
}

enum err ctl_relayed_replace(struct ctl *c, struct ctl_set *io, const struct ctl_set *given)
{
    (void)c;
    *io = *given;
    return OK;
}

/* ERR_LIMIT, so that a list that is too long changes nothing. */
static enum err parts_size(struct ctl *c, const struct ctl_set *names, struct part *io)
{
    size_t counts[DIR_SETTING_PARTS] = {0};
    for (size_t i = 0; i < names->n; i++) {
        struct slice name = slice_str(names->list[i]);
        uint32_t part = dir_relayed_part(name);
        counts[part]++;
        io[part].bytes += name.n + 2 + (name.n >= 128); /* with its tag and length */
    }
    for (size_t i = 0; i < DIR_SETTING_PARTS; i++) {
        if (io[i].bytes > PART_NAMES_BYTES_MAX) {
            return ERR_LIMIT;
        }
        io[i].given.list = arena_calloc(&c->arena, counts[i] + 1, sizeof(char *));
        if (io[i].given.list == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* ERR_EXISTS: nothing changes. */
static enum err part_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    struct part *p = user;
    const struct ctl_set old = names_of(op->setting);
    struct ctl_set made = old;
    TRY(p->edit(c, &made, &p->given));
    if (ctl_set_same(&old, &made)) {
        return ERR_EXISTS;
    }
    pb__recipients__init(&p->value);
    p->value.names = made.list;
    p->value.n_names = made.n;
    op->setting->recipients = &p->value;
    op->remove = made.n == 0;
    return OK;
}

enum err ctl_relayed_list_change(struct ctl *c, const char *domain, ctl_relayed_edit edit, const struct ctl_set *names)
{
    struct part parts[DIR_SETTING_PARTS] = {0};
    TRY(parts_size(c, names, parts));
    for (size_t i = 0; i < names->n; i++) {
        struct ctl_set *given = &parts[dir_relayed_part(slice_str(names->list[i]))].given;
        given->list[given->n++] = names->list[i];
    }
    for (uint32_t i = 0; i < DIR_SETTING_PARTS; i++) {
        const char *name;
        parts[i].edit = edit;
        TRY(part_name(c, domain, i, &name));
        enum err e = ctl_setting_change(c, KIND, name, part_edit, &parts[i]);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
    }
    return OK;
}
