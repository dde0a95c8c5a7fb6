#include "deploy/admin/verbs/users/properties.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/hash.h"
#include "storage/directory/settings.h"

/* --- requests and results --- */

enum err verb_property_check(struct verb *v, const struct verb_param *param, const char *text, uint64_t *out)
{
    const struct property *p = user_properties;
    (void)out;
    while (strcmp(p->name, param->name) != 0) {
        p++;
    }
    const struct phrase *problem = property_text_problem(p, slice_str(text), verb_texts(v, p->name).n - 1);
    return problem != NULL ? verb_refuse(v, p->name, "%p", NESTED(problem)) : OK;
}

unsigned verb_properties_take(const struct verb *v, struct property_value io[PROPERTY_N])
{
    unsigned given = 0;
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY) {
        const struct verb_texts texts = verb_texts(v, p->name);
        io[p->id] = (struct property_value){texts.n, .number = verb_number(v, p->name)};
        if (property_has_texts(p)) {
            io[p->id].texts = texts.list;
        }
        if (texts.n > 0 || verb_cleared(v, p->name)) {
            given |= PROPERTY_BIT(p->id);
        }
    }
    return given;
}

void verb_properties_give(struct verb *v, unsigned set, const struct property_value values[PROPERTY_N])
{
    PROPERTY_FOREACH (p, set) {
        const struct property_value x = values[p->id];
        struct verb_value shown = {p->name};
        if (p->setting != PB__SETTING_KIND__SETTING_NONE && property_is_empty(p, x)) {
            shown.hidden = FORMS_TEXT;
        }
        if (p->type == VALUE_TEXTS) {
            shown.texts = x.texts;
            shown.n = x.n;
        } else if (p->type == VALUE_TEXT) {
            shown.text = x.n > 0 ? x.texts[0] : NULL;
        } else if (p->type == VALUE_BOOL) {
            shown.flag = x.number != 0;
        } else {
            shown.number = x.number;
        }
        verb_fields(v, &shown, 1);
    }
}

/* --- reading --- */

enum err verb_properties_read(struct verb *v, const char *user, unsigned set, struct property_value io[PROPERTY_N])
{
    Pb__SettingKind kind = PB__SETTING_KIND__SETTING_NONE;
    Pb__Setting *setting = NULL;
    PROPERTY_FOREACH (p, set & ~PROPERTIES_IN_ACCOUNT) {
        if (p->setting != kind) {
            kind = p->setting;
            setting = NULL;
            enum err e = verb_setting_get(v, kind, user, &setting);
            TRY(e == ERR_UNSUPPORTED ? OK : e); /* an older node has no settings */
        }
        io[p->id] = property_of_setting(p, setting);
    }
    return OK;
}

enum err verb_display_name(struct verb *v, const char *user, const char **out)
{
    struct property_value has[PROPERTY_N] = {{0}};
    TRY(verb_properties_read(v, user, PROPERTY_BIT(PROPERTY_NAME), has));
    *out = has[PROPERTY_NAME].n > 0 ? has[PROPERTY_NAME].texts[0] : NULL;
    return OK;
}

/* A setting counts only if the user has it, so that a further row in the table changes no ETag. */
enum err verb_user_properties(struct verb *v, const char *user, const Pb__ReadAccountResult *row,
                              struct property_value out[PROPERTY_N], uint64_t *out_version)
{
    uint64_t members[] = {row->quota_bytes, row->quota_messages, row->disabled != 0, 0};
    if (row->credentials != NULL) {
        members[3] = row->credentials->password_since;
    }
    uint64_t version = hash_stable(members, sizeof(members));
    properties_of_account(row, out);
    TRY(verb_properties_read(v, user, PROPERTIES_ORDINARY, out));
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY & ~PROPERTIES_IN_ACCOUNT) {
        if (!property_is_empty(p, out[p->id])) {
            char *const texts[] = {(char *)(uintptr_t)p->name,
                                   (char *)(uintptr_t)property_format(&v->arena, p, out[p->id])};
            TRY_ALLOC(texts[1]);
            version = verb_version_of_texts(version, texts, 2);
        }
    }
    *out_version = version;
    return OK;
}

/* --- writing --- */

enum err verb_properties_require(struct verb *v, unsigned set)
{
    PROPERTY_FOREACH (p, set & ~PROPERTIES_IN_ACCOUNT) {
        TRY(verb_require(v, (enum feature)setting_kind_of(p->setting)->level));
    }
    return OK;
}

struct property_change {
    const struct property *property;
    struct property_value value;
};

/* A line of `user set` must say which property it is about. */
static const char *property_words(struct verb *v, const struct property *p, struct property_value x)
{
    const char *text = property_format(&v->arena, p, x);
    if (text == NULL || (PROPERTIES_ORDINARY & PROPERTY_BIT(p->id)) == 0) {
        return text;
    }
    return arena_printf(&v->arena, "%s=%s", p->name, text);
}

static enum err property_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct property_change *ch = user;
    const struct property *p = ch->property;
    verb_audit(v, op->setting->name, property_words(v, p, property_of_setting(p, op->setting)),
               property_words(v, p, ch->value));
    return property_store(&v->arena, p, ch->value, op);
}

enum err verb_properties_write(struct verb *v, const char *user, unsigned set,
                               const struct property_value values[PROPERTY_N])
{
    PROPERTY_FOREACH (p, set & PROPERTIES_REPLACED) {
        TRY(verb_setting_change(v, p->setting, user, property_edit, &(struct property_change){p, values[p->id]}));
    }
    return OK;
}
