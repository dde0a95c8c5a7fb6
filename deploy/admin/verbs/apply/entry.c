/* Builds the JSON of an entry from what the cluster has. */
#include "deploy/admin/verbs/apply/state.h"

#include "deploy/admin/verbs/json/binding.h"
#include "proto/base/scope.h"

#define SHOWN_BYTES_MAX (1024 * 1024)

void verb_json_unref(json_t **value)
{
    json_decref(*value);
}

json_t *verb_state_texts(char *const *texts, size_t n)
{
    json_t *array = json_array();
    for (size_t i = 0; i < n; i++) {
        json_array_append_new(array, json_string(texts[i]));
    }
    return array;
}

static bool is_settable(const struct verb_def *set, const char *member)
{
    const size_t n = strlen(member);
    for (const struct verb_param *p = set->params; p->name != NULL; p++) {
        const char *name = verb_member_name(p);
        if (strncmp(name, member, n) == 0 && (name[n] == '\0' || name[n] == '.')) {
            return true;
        }
    }
    return false;
}

enum err verb_state_shown(struct verb *v, const struct state_kind_def *k, const struct verb_def *show, const char *name,
                          json_t *io)
{
    struct verb_nested_end end;
    const char *member;
    json_t *value;
    SCOPED_BUF(text, SHOWN_BYTES_MAX);
    TRY(verb_nested_run(v, &(struct verb_nested){.def = show, .subject = name, .result = &text, .name = v->name},
                        &end));
    SCOPED(verb_json_unref) json_t *shown = json_loadb((const char *)buf_slice(&text).p, text.len, 0, NULL);
    TRY_ALLOC(shown);
    json_object_foreach(shown, member, value)
    {
        const bool is_taken = strcmp(member, k->key) == 0 ? json_is_string(value) : is_settable(k->set, member);
        if (is_taken && json_object_set(io, member, value) != 0) {
            return ERR_NOMEM;
        }
    }
    return OK;
}
