#include "deploy/admin/verbs/domains/relayed.h"

#include <stdio.h>

#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "storage/directory/relayed.h"
#include "storage/directory/settings.h"

#define ADDRESS_BYTES_MAX 512
#define KIND PB__SETTING_KIND__SETTING_RECIPIENTS
#define BUCKET_NAMES_BYTES_MAX (SETTING_BYTES_MAX - 512) /* Leaves room for the setting's name. */

/* --- the domain --- */

const char *verb_relayed_name(enum verb_relayed how)
{
    static const char *const names[] = {
        [VERB_RELAYED_NO] = "no", [VERB_RELAYED_ALL] = "all", [VERB_RELAYED_LISTED] = "listed"};
    return names[how];
}

enum err verb_relayed_get(struct verb *v, const char *domain, enum verb_relayed *out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, KIND, domain, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = VERB_RELAYED_NO;
    if (setting != NULL) {
        *out = VERB_RELAYED_ALL;
    }
    if (setting != NULL && setting->recipients->listed_only) {
        *out = VERB_RELAYED_LISTED;
    }
    return OK;
}

static enum err domain_edit(struct verb *v, Pb__OpSettingSet *op, void *value)
{
    (void)v;
    op->setting->recipients = value;
    op->remove = value == NULL;
    return OK;
}

enum err verb_relayed_set(struct verb *v, const char *domain, enum verb_relayed how)
{
    Pb__Recipients value = PB__RECIPIENTS__INIT;
    value.listed_only = how == VERB_RELAYED_LISTED;
    return verb_setting_change(v, KIND, domain, domain_edit, how == VERB_RELAYED_NO ? NULL : &value);
}

/* --- its list --- */

struct bucket {
    verb_relayed_edit edit;
    struct verb_set given;
    size_t bytes; /* that those take */
    Pb__Recipients value;
    struct verb_set removed;
};

static struct verb_set names_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->recipients == NULL) {
        return (struct verb_set){.n = 0};
    }
    return verb_set_of(setting->recipients->names, setting->recipients->n_names);
}

static enum err bucket_name(struct verb *v, const char *domain, uint32_t bucket, const char **out)
{
    *out = dir_setting_bucket_name(&v->arena, slice_str(domain), bucket);
    TRY_ALLOC(*out);
    return OK;
}

enum err verb_relayed_list(struct verb *v, const char *domain, struct verb_set *out)
{
    struct verb_set buckets[DIR_SETTING_BUCKETS];
    size_t n = 0;
    for (uint32_t i = 0; i < DIR_SETTING_BUCKETS; i++) {
        const char *name;
        Pb__Setting *setting;
        TRY(bucket_name(v, domain, i, &name));
        TRY(verb_setting_get(v, KIND, name, &setting));
        buckets[i] = names_of(setting);
        n += buckets[i].n;
    }
    char **all = arena_calloc(&v->arena, n + 1, sizeof(*all));
    TRY_ALLOC(all);
    for (size_t i = 0, filled = 0; i < DIR_SETTING_BUCKETS; i++) {
        for (size_t k = 0; k < buckets[i].n; k++) {
            all[filled++] = buckets[i].list[k];
        }
    }
    *out = verb_set_of(all, n);
    return OK;
}

enum err verb_relayed_replace(struct verb *v, struct verb_set *io, const struct verb_set *given)
{
    (void)v;
    *io = *given;
    return OK;
}

/* ERR_LIMIT, so that a list that is too long changes nothing. */
static enum err buckets_size(struct verb *v, const struct verb_set *names, struct bucket *io)
{
    size_t counts[DIR_SETTING_BUCKETS] = {0};
    for (size_t i = 0; i < names->n; i++) {
        struct slice name = slice_str(names->list[i]);
        uint32_t bucket = dir_relayed_bucket(name);
        counts[bucket]++;
        io[bucket].bytes += name.n + 2 + (name.n >= 128); /* with its tag and length */
    }
    for (size_t i = 0; i < DIR_SETTING_BUCKETS; i++) {
        if (io[i].bytes > BUCKET_NAMES_BYTES_MAX) {
            return ERR_LIMIT;
        }
        io[i].given.list = arena_calloc(&v->arena, counts[i] + 1, sizeof(char *));
        TRY_ALLOC(io[i].given.list);
    }
    return OK;
}

/* ERR_EXISTS: nothing changes. */
static enum err bucket_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct bucket *p = user;
    const struct verb_set old = names_of(op->setting);
    struct verb_set made = old;
    TRY(p->edit(v, &made, &p->given));
    p->removed = old;
    TRY(verb_set_remove(v, &p->removed, &made));
    if (verb_set_same(&old, &made)) {
        return ERR_EXISTS;
    }
    pb__recipients__init(&p->value);
    p->value.names = made.list;
    p->value.n_names = made.n;
    op->setting->recipients = &p->value;
    op->remove = made.n == 0;
    return OK;
}

static void removed_names_warn(struct verb *v, const char *domain, const struct bucket *buckets)
{
    struct detail_delimiters d;
    if (verb_delimiters(v, &d) != OK) {
        return;
    }
    for (size_t i = 0; i < DIR_SETTING_BUCKETS; i++) {
        for (size_t k = 0; k < buckets[i].removed.n; k++) {
            char address[ADDRESS_BYTES_MAX];
            snprintf(address, sizeof(address), "%s@%s", buckets[i].removed.list[k], domain);
            verb_freed_address_warn_with(v, &d, address);
        }
    }
}

enum err verb_relayed_list_change(struct verb *v, const char *domain, verb_relayed_edit edit,
                                  const struct verb_set *names)
{
    struct bucket buckets[DIR_SETTING_BUCKETS] = {0};
    TRY(buckets_size(v, names, buckets));
    for (size_t i = 0; i < names->n; i++) {
        struct verb_set *given = &buckets[dir_relayed_bucket(slice_str(names->list[i]))].given;
        given->list[given->n++] = names->list[i];
    }
    for (uint32_t i = 0; i < DIR_SETTING_BUCKETS; i++) {
        const char *name;
        buckets[i].edit = edit;
        TRY(bucket_name(v, domain, i, &name));
        enum err e = verb_setting_change(v, KIND, name, bucket_edit, &buckets[i]);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
    }
    removed_names_warn(v, domain, buckets);
    return OK;
}
