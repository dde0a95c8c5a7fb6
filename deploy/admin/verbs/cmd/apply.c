#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/apply/plan.h"
#include "deploy/admin/verbs/json/binding.h"
#include "proto/base/scope.h"

#define DOCUMENT_BYTES_MAX (64 * 1024 * 1024)
#define WHY_BYTES_MAX 8192

static const struct verb_param apply_params[] = {
    {"file", PARAM_INPUT, PARAM_ARG,
     "JSON document that describes the desired state of the tenant, in the format that `tenant state` returns. If its "
     "`tenant` is `*`, it describes the settings of the cluster.",
     .member = VERB_WHOLE_BODY},
    {"write", PARAM_FLAG, PARAM_OPTION,
     "Apply the changes instead of only showing them. This is the default in the API.", .excludes = "dry_run"},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Show the changes without writing them. This is the default in ctl.",
     .summary = "Show the changes without writing them."},
    {"prune", PARAM_FLAG, PARAM_OPTION,
     "Also remove existing domains, users and other entries that the JSON document does not list. Users are removed "
     "together with their mail."},
    {NULL},
};

static const struct verb_cell change_cells[] = {
    {"action", CELL_TEXT, "Type of change: add, change or remove."},
    {"kind", CELL_TEXT,
     "Type of the affected entry: tenant, domain, user, alias, identity, or a kind of setting such as access or "
     "journal."},
    {"name", CELL_TEXT, "Name of the affected entry, such as a domain, a user or a route."},
    {"member", CELL_TEXT,
     "Name of the JSON member that changes. Each changed member of an entry is listed separately."},
    {"before", CELL_TEXT,
     "Previous value of the changed JSON member, written as JSON. Null if the member is a password."},
    {"after", CELL_TEXT,
     "New value of the changed JSON member, written as JSON. If a whole entry such as a user is added, this contains "
     "all of the entry's members except the password."},
    {NULL},
};

static const struct verb_cell apply_fields[] = {
    {"changes", CELL_LIST, "Differences between the document and the tenant's current state.", change_cells},
    {"written", CELL_BOOL, "Whether the changes were written. If false, the result shows what would be changed."},
    {"added", CELL_NUMBER, "Number of entries, such as domains, users and aliases, that were added."},
    {"changed", CELL_NUMBER, "Number of entries, such as domains, users and aliases, that were changed."},
    {"removed", CELL_NUMBER,
     "Number of entries, such as domains, users and aliases, that were removed because `prune` was given."},
    {"unchanged", CELL_NUMBER,
     "Number of entries, such as domains, users and aliases, that already match the JSON document."},
    {"kept", CELL_NUMBER,
     "Number of existing entries, such as domains, users and aliases, that are missing from the JSON document but were "
     "not removed."},
    {NULL},
};

/* --- the difference --- */

/* NULL for no value, and without memory. */
static const char *value_text(struct verb *v, const json_t *value)
{
    const size_t flags = JSON_COMPACT | JSON_ENCODE_ANY;
    const size_t n = json_dumpb(value, NULL, 0, flags);
    char *text = arena_zalloc(&v->arena, n + 1);
    if (n == 0 || text == NULL || json_dumpb(value, text, n, flags) != n) {
        return NULL;
    }
    return text;
}

/* NULL without memory. */
static json_t *without_secrets(const struct apply_step *s)
{
    json_t *members = json_copy(s->members);
    for (const struct verb_param *p = verb_state_def(s->kind)->set->params; p->name != NULL; p++) {
        if (p->type == PARAM_SECRET || p->type == PARAM_INPUT) {
            json_object_del(members, verb_member_name(p));
        }
    }
    return members;
}

static void change_give(struct verb *v, const struct apply_step *s, const char *member, const char *before,
                        const char *after)
{
    const char *kind = verb_state_def(s->kind)->name;
    const char *name = verb_safe(&v->arena, s->name);
    if ((verb_form(v) & FORMS_TEXT) == 0) {
        VERB_ROW(v, {"action", .text = verb_step_action(s)}, {"kind", .text = kind}, {"name", .text = s->name},
                 {"member", .text = member}, {"before", .text = before}, {"after", .text = after});
    } else if (member != NULL && before != NULL && after != NULL) {
        verb_say(v, "change %s %s: %s %s -> %s", kind, name, member, verb_safe(&v->arena, before),
                 verb_safe(&v->arena, after));
    } else if (member != NULL) {
        verb_say(v, "change %s %s: %s", kind, name, member);
    } else if (after != NULL) {
        verb_say(v, "add %s %s: %s", kind, name, verb_safe(&v->arena, after));
    } else {
        verb_say(v, "%s %s %s", verb_step_action(s), kind, name);
    }
}

static void step_give(struct verb *v, const struct apply_step *s)
{
    SCOPED(verb_json_unref) json_t *shown = without_secrets(s);
    const char *member;
    json_t *value;
    if (s->action == STEP_ADD && json_object_size(shown) > 0) {
        change_give(v, s, NULL, NULL, value_text(v, shown));
        return;
    }
    if (s->action != STEP_CHANGE || json_object_size(s->members) == 0) {
        change_give(v, s, NULL, NULL, NULL);
        return;
    }
    json_object_foreach(s->members, member, value)
    {
        json_t *before = json_object_get(s->present, member);
        SCOPED(verb_json_unref) json_t *part = json_copy(value);
        if (json_object_update_existing(part, before) == 0) { /* of an object, only what changes */
            before = part;
        }
        if (json_object_get(shown, member) == NULL) { /* The member is a secret. */
            before = NULL;
        }
        change_give(v, s, member, value_text(v, before), value_text(v, json_object_get(shown, member)));
    }
}

static void difference_give(struct verb *v, const struct verb_plan *p, size_t io_counts[STEP_REMOVE + 1])
{
    verb_list(v, "changes");
    for (const struct apply_step *s = p->steps; s < p->steps + p->n_steps; s++) {
        io_counts[s->action]++;
        if (s->action != STEP_NONE) {
            arena_reset(&v->arena);
            step_give(v, s);
        }
    }
    (void)verb_flush(v);
}

static void summary_say(struct verb *v, const struct verb_plan *p, const size_t *counts, bool written)
{
    const char *outcome = "nothing was written; --write makes these changes";
    if (counts[STEP_NONE] == p->n_steps) {
        outcome = "nothing is to be done";
    } else if (written) {
        outcome = "written";
    }
    verb_say(v, "%zu new, %zu changed, %zu removed, %zu unchanged, %zu not in the document: %s", counts[STEP_ADD],
             counts[STEP_CHANGE], counts[STEP_REMOVE], counts[STEP_NONE], p->kept, outcome);
}

/* --- the verb --- */

static enum err document_take(struct verb *v, struct verb_state *io)
{
    SCOPED(buf_wipe) struct buf text;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    buf_init(&text, DOCUMENT_BYTES_MAX);
    enum err e = verb_read(v, "file", &text, &why);
    if (e == ERR_LIMIT) {
        return verb_fail(v, e, "file", CODED("apply.large", "the JSON document must not be larger than 64 MiB"));
    }
    TRY(verb_fail_coded(v, e, "input.unreadable", &why));
    TRY(verb_state_parse(v, buf_slice(&text), io));
    if (verb_is_scoped(v) && strcmp(verb_state_tenant(io), verb_principal(v)->scope) != 0) {
        return verb_fail(v, ERR_NOTFOUND, NULL, CODED("unknown_name", "not found"));
    }
    return OK;
}

static enum err apply_run(struct verb *v)
{
    const bool writes = verb_given(v, "write") || (verb_form(v) == FORM_DATA && !verb_given(v, "dry_run"));
    SCOPED(verb_plan_fini) struct verb_plan plan = {.prune = verb_given(v, "prune"), .writes = writes};
    size_t counts[STEP_REMOVE + 1] = {0};
    TRY(document_take(v, &plan.wanted));
    TRY(verb_require(v, FEATURE_TENANTS));
    TRY(verb_state_read(v, verb_state_tenant(&plan.wanted), &plan.wanted, &plan.present));
    TRY(verb_plan_make(v, &plan));
    difference_give(v, &plan, counts);
    if (writes) {
        TRY(verb_plan_write(v, &plan));
    }
    VERB_FIELDS(v, {"written", .flag = writes}, {"added", .number = counts[STEP_ADD]},
                {"changed", .number = counts[STEP_CHANGE]}, {"removed", .number = counts[STEP_REMOVE]},
                {"unchanged", .number = counts[STEP_NONE]}, {"kept", .number = plan.kept});
    if ((verb_form(v) & FORMS_TEXT) != 0) {
        summary_say(v, &plan, counts, writes);
    }
    return OK;
}

VERB(apply) = {
    .name = "apply",
    .group = GROUP_CUSTOMERS,
    .help = "show how a tenant differs from a JSON document of its domains, users and aliases (use - for stdin); "
            "--write applies the changes",
    .summary =
        "change a tenant to match a JSON document of its domains, users and aliases, or only show the differences",
    .params = apply_params,
    .fields = apply_fields,
    .forms = FORM_JSON,
    .run = apply_run,
    .route = "POST /v1/apply",
    .role = ROLE_TENANT,
    .traits = VERB_LONG,
};
