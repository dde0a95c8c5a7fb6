/* The global scripts of a domain or of the cluster: one setting, changed by compare-and-set. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "frontend/backend/backend_caches.h"
#include "proto/mail/script.h"
#include "storage/mailbox/pb.h"

#define KIND PB__SETTING_KIND__SETTING_SIEVE_GLOBAL

bool verb_sieve_global_runs(const char *name)
{
    return strcmp(name, "before") == 0 || strcmp(name, "after") == 0;
}

static Pb__GlobalScripts globals_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->sieve_global == NULL) {
        return (Pb__GlobalScripts)PB__GLOBAL_SCRIPTS__INIT;
    }
    return *setting->sieve_global;
}

static struct script_info global_describe(const Pb__GlobalScript *script)
{
    return (struct script_info){
        .name = script->name, .bytes = (uint32_t)script->text.len, .active = verb_sieve_global_runs(script->name)};
}

enum err verb_sieve_global_list(struct verb_sieve *s, struct verb_scripts *out)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(s->verb, KIND, s->owner, &setting));
    Pb__GlobalScripts all = globals_of(setting);
    struct script_info *list = arena_calloc(&s->verb->arena, all.n_scripts + 1, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < all.n_scripts; i++) {
        list[i] = global_describe(all.scripts[i]);
    }
    *out = (struct verb_scripts){.list = list, .n = all.n_scripts};
    return OK;
}

enum err verb_sieve_global_get(struct verb_sieve *s, const char *name, struct slice *out_text)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(s->verb, KIND, s->owner, &setting));
    Pb__GlobalScripts all = globals_of(setting);
    for (size_t i = 0; i < all.n_scripts; i++) {
        if (strcmp(all.scripts[i]->name, name) == 0) {
            *out_text = pb_slice(all.scripts[i]->text);
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

struct global_change {
    struct verb_sieve *sieve;
    Pb__GlobalScript script;
    bool deletes;
    Pb__GlobalScripts result;
};

static const char *global_words(const struct verb_sieve *s, const Pb__GlobalScript *script)
{
    struct script_info info = global_describe(script);
    return verb_sieve_words(s, &info);
}

static enum err globals_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct global_change *ch = user;
    Pb__GlobalScripts old = globals_of(op->setting);
    Pb__GlobalScript **list = arena_calloc(&v->arena, old.n_scripts + 1, sizeof(*list));
    const char *before = "";
    const char *after = "";
    size_t at = 0;
    size_t n = 0;
    TRY_ALLOC(list);
    while (at < old.n_scripts && strcmp(old.scripts[at]->name, ch->script.name) < 0) {
        list[n++] = old.scripts[at++];
    }
    if (at < old.n_scripts && strcmp(old.scripts[at]->name, ch->script.name) == 0) {
        before = global_words(ch->sieve, old.scripts[at++]);
    } else if (ch->deletes) {
        return ERR_NOTFOUND;
    }
    if (!ch->deletes) {
        after = global_words(ch->sieve, &ch->script);
        list[n++] = &ch->script;
    }
    while (at < old.n_scripts) {
        list[n++] = old.scripts[at++];
    }
    ch->result.scripts = list;
    ch->result.n_scripts = n;
    op->setting->sieve_global = &ch->result;
    op->remove = n == 0;
    verb_audit(v, ch->sieve->owner, before, after);
    return OK;
}

enum err verb_sieve_global_set(struct verb_sieve *s, const char *name, const struct slice *text)
{
    struct global_change ch = {
        .sieve = s, .script = PB__GLOBAL_SCRIPT__INIT, .deletes = text == NULL, .result = PB__GLOBAL_SCRIPTS__INIT};
    ch.script.name = (char *)(uintptr_t)name;
    if (text != NULL) {
        ch.script.text = pb_bytes(*text);
    }
    if (ch.script.text.len > SCRIPT_GLOBALS_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return verb_setting_change(s->verb, KIND, s->owner, globals_edit, &ch);
}

void verb_sieve_global_await(void)
{
    backend_pause(BACKEND_RESOLVED_MS);
}
