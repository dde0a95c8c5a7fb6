#include "deploy/admin/verbs/directory/alias_mark.h"

#include <inttypes.h>

#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/rng.h"
#include "storage/mailbox/key.h"

#define ALIAS_MARK PB__SETTING_KIND__SETTING_ALIAS_MARK
#define MARK_LIFETIME_S ((int64_t)366 * 86400)

static int64_t mark_expiry_s(void)
{
    return (int64_t)(clock_wall_ms(clock_system()) / 1000) + MARK_LIFETIME_S;
}

/* A forward's mark is named after its account, so that it follows a rename. */
static enum err mark_name(struct verb *v, const char *alias, uint64_t forwarder, const char **out)
{
    if (forwarder != 0) {
        *out = arena_printf(&v->arena, "forward-%" PRIu64, forwarder);
    } else {
        *out = arena_printf(&v->arena, "%016" PRIx64, hash_stable(alias, strlen(alias)));
    }
    TRY_ALLOC(*out);
    return OK;
}

/* An edit returns ERR_NOTFOUND if there is nothing to write. */
static enum err mark_change(struct verb *v, const char *alias, uint64_t forwarder, verb_setting_edit edit, void *user)
{
    const char *name;
    const enum err e = verb_require(v, FEATURE_ENDED_GRANTS);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    TRY(mark_name(v, alias, forwarder, &name));
    return store_optional(verb_setting_change(v, ALIAS_MARK, name, edit, user));
}

struct mark_taking {
    bool creates;
    Pb__AliasMark mark;
};

/* If an emptied alias exists again and no restore has cleared the flag, it is another alias. */
static enum err mark_take_edit(struct verb *, Pb__OpSettingSet *op, void *user)
{
    struct mark_taking *t = user;
    const Pb__AliasMark *old = op->setting->alias_mark;
    pb__alias_mark__init(&t->mark);
    if (old != NULL && !old->emptied && old->moved_to[0] == '\0') {
        t->mark.id = old->id;
    } else if (t->creates) {
        t->mark.id = rng_u64(rng_system()) | 1;
    } else {
        return ERR_NOTFOUND;
    }
    t->mark.expires_s = mark_expiry_s();
    op->setting->alias_mark = &t->mark;
    return OK;
}

enum err verb_alias_mark_take(struct verb *v, const char *alias, uint64_t forwarder, bool creates, uint64_t *out_id)
{
    struct mark_taking taking = {creates, PB__ALIAS_MARK__INIT};
    TRY(mark_change(v, alias, forwarder, mark_take_edit, &taking));
    *out_id = taking.mark.id;
    return OK;
}

enum err verb_alias_mark_get(struct verb *v, const char *alias, uint64_t forwarder, const Pb__AliasMark **out)
{
    const char *name;
    Pb__Setting *setting;
    TRY(mark_name(v, alias, forwarder, &name));
    TRY(verb_setting_get(v, ALIAS_MARK, name, &setting));
    *out = NULL;
    if (setting != NULL) {
        *out = setting->alias_mark;
    }
    return OK;
}

static enum err mark_emptied_edit(struct verb *, Pb__OpSettingSet *op, void *emptied)
{
    Pb__AliasMark *mark = op->setting->alias_mark;
    if (mark == NULL || (mark->emptied != 0) == *(const bool *)emptied) {
        return ERR_NOTFOUND;
    }
    mark->emptied = *(const bool *)emptied;
    return OK;
}

enum err verb_alias_mark_emptied(struct verb *v, const char *alias, uint64_t forwarder, bool emptied)
{
    return mark_change(v, alias, forwarder, mark_emptied_edit, &emptied);
}

static enum err mark_end_edit(struct verb *, Pb__OpSettingSet *op, void *)
{
    if (op->setting->alias_mark == NULL) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    return OK;
}

enum err verb_alias_mark_end(struct verb *v, const char *alias)
{
    return mark_change(v, alias, 0, mark_end_edit, NULL);
}

enum err verb_forward_mark_end(struct verb *v, const char *user, struct account_id account)
{
    return mark_change(v, user, account.v, mark_end_edit, NULL);
}

static enum err mark_put_edit(struct verb *, Pb__OpSettingSet *op, void *mark)
{
    op->setting->alias_mark = mark;
    return OK;
}

enum err verb_alias_mark_put(struct verb *v, const char *alias, Pb__AliasMark mark)
{
    mark.expires_s = mark_expiry_s();
    return mark_change(v, alias, 0, mark_put_edit, &mark);
}

struct mark_editing {
    verb_mark_edit edit;
    void *user;
    Pb__AliasMark mark;
};

static enum err mark_edit_run(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct mark_editing *e = user;
    pb__alias_mark__init(&e->mark);
    if (op->setting->alias_mark != NULL) {
        e->mark = *op->setting->alias_mark;
    }
    e->mark.expires_s = mark_expiry_s();
    op->setting->alias_mark = &e->mark;
    return e->edit(v, &e->mark, e->user);
}

enum err verb_alias_mark_edit(struct verb *v, const char *alias, verb_mark_edit edit, void *user)
{
    return mark_change(v, alias, 0, mark_edit_run, &(struct mark_editing){.edit = edit, .user = user});
}

struct mark_search {
    const char **names;
    size_t n;
    bool *found;
};

static enum err mark_found_note(struct verb *, const Pb__Setting *setting, void *user)
{
    const struct mark_search *s = user;
    for (size_t i = 0; i < s->n; i++) {
        s->found[i] = s->found[i] || strcmp(s->names[i], setting->name) == 0;
    }
    return OK;
}

enum err verb_alias_marks_find(struct verb *v, const char *const *aliases, size_t n, bool *io_found)
{
    struct mark_search search = {arena_calloc(&v->arena, n + 1, sizeof(char *)), n, io_found};
    const struct verb_texts sorted = {arena_calloc(&v->arena, n + 1, sizeof(char *)), n};
    TRY_ALLOC(search.names);
    TRY_ALLOC(sorted.list);
    for (size_t i = 0; i < n; i++) {
        TRY(mark_name(v, aliases[i], 0, &search.names[i]));
        sorted.list[i] = (char *)(uintptr_t)search.names[i];
    }
    return verb_setting_list_named(v, ALIAS_MARK, sorted, mark_found_note, &search);
}

enum err verb_alias_mark_move(struct verb *v, const char *from, const char *to)
{
    const Pb__AliasMark *old;
    TRY(verb_alias_mark_get(v, from, 0, &old));
    if (old == NULL || old->moved_to[0] != '\0') {
        return OK;
    }
    Pb__AliasMark mark = *old;
    TRY(mark_change(v, to, 0, mark_put_edit, &mark));
    mark.moved_to = (char *)(uintptr_t)to;
    return mark_change(v, from, 0, mark_put_edit, &mark);
}
