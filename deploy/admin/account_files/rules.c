/* Checks the outline of a cell with rules. verbs/import/import_rules.c knows what the rules mean. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/scope.h"

#define RULES_BYTES_MAX (32 * 1024)

static void rules_release(json_t **rules)
{
    json_decref(*rules);
}

static bool rule_is_flat(json_t *rule)
{
    for (void *at = json_object_iter(rule); at != NULL; at = json_object_iter_next(rule, at)) {
        const json_t *value = json_object_iter_value(at);
        if (json_is_object(value) || json_is_array(value) || json_is_real(value)) {
            return false;
        }
    }
    return json_is_object(rule);
}

const char *import_rules_text(struct arena *a, const json_t *rules)
{
    const size_t flags = JSON_COMPACT | JSON_SORT_KEYS | JSON_ENSURE_ASCII;
    const size_t n = json_dumpb(rules, NULL, 0, flags);
    char *text = arena_zalloc(a, n + 1);
    if (text == NULL || n == 0 || json_dumpb(rules, text, n, flags) != n) {
        return NULL;
    }
    return text;
}

enum err import_rules_merge(struct import_set *s, const struct import_row *r, struct import_entry *e)
{
    const struct slice cell = r->cells[FIELD_RULES];
    SCOPED(rules_release) json_t *rules = NULL;
    if (cell.n == 0) {
        return OK;
    }
    if (cell.n <= RULES_BYTES_MAX) {
        rules = json_loadb((const char *)cell.p, cell.n, JSON_REJECT_DUPLICATES, NULL);
    }
    bool valid = json_is_object(rules);
    for (void *at = json_object_iter(rules); at != NULL; at = json_object_iter_next(rules, at)) {
        valid = valid && rule_is_flat(json_object_iter_value(at));
    }
    const char *text = "";
    if (valid) {
        text = import_rules_text(&s->arena, rules);
        TRY_ALLOC(text);
    }
    if (e->rules != NULL && valid && strcmp(e->rules, text) != 0) {
        return import_bad(s, r->line, CODED("import.other_rules address line", "%s has other rules in line %u"),
                          e->address, e->line);
    }
    e->rules = text;
    if (!valid || strlen(text) > RULES_BYTES_MAX) {
        return import_bad(s, r->line,
                          CODED("import.bad_rules", IMPORT_RULES
                                " must be a JSON object of at most 32 KiB, with one object for each rule"));
    }
    return OK;
}
