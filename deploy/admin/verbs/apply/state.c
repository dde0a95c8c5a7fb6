/* The kinds of entries, and the document. */
#include "deploy/admin/verbs/apply/state.h"

#include "deploy/admin/account_files/import.h"
#include "deploy/admin/verbs/apply/state_settings.h"
#include "deploy/admin/verbs/context/role.h"
#include "proto/base/bom.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/settings/setting_kind.h"

extern VERB(tenant_set);
extern VERB(domain_set);
extern VERB(domain_remove);
extern VERB(user_set);
extern VERB(user_remove);
extern VERB(alias_add);
extern VERB(alias_remove);
extern VERB(identity_set);

static const struct state_kind_def state_objects[STATE_SETTINGS] = {
    [STATE_TENANT] = {"tenant", NULL, "tenant", &verbs_tenant_set, NULL},
    [STATE_DOMAIN] = {"domain", "domains", "domain", &verbs_domain_set, &verbs_domain_remove},
    [STATE_USER] = {"user", "users", "user", &verbs_user_set, &verbs_user_remove},
    [STATE_ALIAS] = {"alias", "aliases", "alias", &verbs_alias_add, &verbs_alias_remove},
    [STATE_IDENTITY] = {"identity", "identities", "user", &verbs_identity_set, &verbs_identity_set,
                        PB__SETTING_KIND__SETTING_IDENTITIES},
};

const struct state_kind_def *verb_state_def(enum state_kind kind)
{
    if (verb_state_is_setting(kind)) {
        return verb_state_setting_def(kind);
    }
    return &state_objects[kind];
}

void verb_state_fini(struct verb_state *s)
{
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        json_decref(s->entries[kind]);
    }
}

const char *verb_state_tenant(const struct verb_state *s)
{
    return json_object_iter_key(json_object_iter(s->entries[STATE_TENANT]));
}

bool verb_state_is_forward(const json_t *alias)
{
    return json_is_true(json_object_get(alias, "forward"));
}

bool verb_state_may_prune(const json_t *present)
{
    return !verb_state_is_forward(present) && json_object_get(present, "shared") == NULL;
}

bool verb_state_is_cluster(const struct verb_state *s)
{
    return json_object_get(s->entries[STATE_TENANT], STATE_CLUSTER) != NULL;
}

bool verb_state_is_named(enum state_kind kind)
{
    if (!verb_state_is_setting(kind)) {
        return false;
    }
    const struct setting_kind *setting = setting_kind_of(verb_state_def(kind)->setting);
    return setting->forms == SETTING_FORM_WORD && (setting->traits & SETTING_OF_TENANT) == 0;
}

bool verb_state_is_only_name(enum state_kind kind, const json_t *present)
{
    return kind == STATE_USER && json_object_size(present) == 1;
}

enum state_kind verb_state_owner_kind(enum state_kind kind, const char *name)
{
    if (setting_kind_has(verb_state_def(kind)->setting, SETTING_OF_TENANT) || verb_state_is_named(kind) ||
        strcmp(name, STATE_CLUSTER) == 0) {
        return STATE_TENANT;
    }
    if (mail_address_has_at(slice_str(name))) {
        return STATE_USER;
    }
    return STATE_DOMAIN;
}

enum err verb_state_fold(struct verb *v, enum state_kind kind, const char *name, const char **out)
{
    if (verb_state_is_named(kind)) { /* The directory folds a word as it folds a domain. */
        kind = STATE_DOMAIN;
    } else if (verb_state_is_setting(kind)) {
        kind = verb_state_owner_kind(kind, name);
    }
    if (kind == STATE_TENANT) {
        *out = name;
        return OK;
    }
    if (kind != STATE_DOMAIN) {
        return import_address_fold(&v->arena, slice_str(name), out);
    }
    const char *whole = arena_printf(&v->arena, "@%s", name);
    TRY_ALLOC(whole);
    TRY(import_address_fold(&v->arena, slice_str(whole), &whole));
    *out = whole + 1;
    return OK;
}

enum err verb_state_entry_name(struct verb *v, enum state_kind kind, const json_t *entry, const char **out)
{
    const struct state_kind_def *k = verb_state_def(kind);
    const char *name = json_string_value(json_object_get(entry, k->key));
    if (name == NULL || (k->part != NULL && !json_is_string(json_object_get(entry, k->part)))) {
        return ERR_INVAL;
    }
    TRY(verb_state_fold(v, kind, name, &name));
    if (k->part != NULL) {
        name = arena_printf(&v->arena, "%s/%s", name, json_string_value(json_object_get(entry, k->part)));
        TRY_ALLOC(name);
    }
    *out = name;
    return OK;
}

enum err verb_state_domains(struct verb *v, const json_t *entry, struct verb_texts *out)
{
    const json_t *member = json_object_get(entry, "domains");
    struct slice rest = slice_make(json_string_value(member), json_string_length(member));
    struct verb_texts found = {arena_calloc(&v->arena, rest.n + 1, sizeof(char *)), 0};
    TRY_ALLOC(found.list);
    while (rest.n > 0) {
        const char *domain = arena_slice_str(&v->arena, piece_take(&rest, ','));
        TRY_ALLOC(domain);
        if (verb_state_fold(v, STATE_DOMAIN, domain, &domain) == OK) {
            found.list[found.n++] = (char *)(uintptr_t)domain;
        }
    }
    *out = found;
    return OK;
}

static enum err document_entry_take(struct verb *v, enum state_kind kind, size_t i, json_t *entry, json_t *entries)
{
    const struct state_kind_def *k = verb_state_def(kind);
    const char *folded;
    arena_reset(&v->arena);
    const enum err e = verb_state_entry_name(v, kind, entry, &folded);
    if (e != OK && k->part != NULL) {
        return verb_fail(v, ERR_INVAL, NULL,
                         CODED("apply.entry_keys number list key part",
                               "entry %zu of `%s` must be an object with a valid `%s` and `%s`"),
                         i + 1, k->list, k->key, k->part);
    }
    if (e != OK) {
        return verb_fail(
            v, ERR_INVAL, NULL,
            CODED("apply.entry_key number list key", "entry %zu of `%s` must be an object with a valid `%s`"), i + 1,
            k->list, k->key);
    }
    if (json_object_get(entries, folded) != NULL) {
        return verb_fail(v, ERR_INVAL, NULL, CODED("apply.duplicate list name", "`%s` contains %s twice"), k->list,
                         verb_safe(&v->arena, folded));
    }
    if (json_object_set_nocheck(entries, folded, entry) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

/* Takes the list out of the document. */
static enum err document_list_take(struct verb *v, enum state_kind kind, json_t *document, struct verb_state *io)
{
    const char *member = verb_state_def(kind)->list;
    const json_t *list = json_object_get(document, member);
    if (list == NULL) {
        return OK;
    }
    if (!json_is_array(list)) {
        return verb_fail(v, ERR_INVAL, NULL, CODED("apply.no_list list", "`%s` must be a list"), member);
    }
    if (verb_state_is_setting(kind) && !verb_has_role(v, verb_state_def(kind)->role)) {
        return verb_fail(
            v, ERR_PERM, NULL,
            CODED("apply.list_role list", "your role cannot manage `%s`; remove that list from the document"), member);
    }
    io->entries[kind] = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        TRY(document_entry_take(v, kind, i, json_array_get(list, i), io->entries[kind]));
    }
    json_object_del(document, member);
    return OK;
}

static bool ends_with_comma(struct slice text)
{
    while (text.n > 0 && text.p[text.n - 1] <= ' ') {
        text.n--;
    }
    return text.n > 0 && text.p[text.n - 1] == ',';
}

/* The parser's own message quotes the text, which may be a password. Its position is behind the unexpected token. */
static const char *document_mistake(struct slice text, const json_error_t *error)
{
    const enum json_error_code code = json_error_code(error);
    const struct slice read = slice_sub(text, 0, (size_t)error->position);
    if (code == json_error_duplicate_key) {
        return "an object repeats a member";
    }
    if (code == json_error_invalid_utf8) {
        return "the text is not UTF-8";
    }
    if (read.n == 0 || code == json_error_premature_end_of_input) {
        return "the text ends too early";
    }
    const uint8_t last = read.p[read.n - 1];
    if (last == '/' || last == '#') {
        return "comments are not allowed";
    }
    if (last == '\'') {
        return "strings need double quotes";
    }
    if ((last == '}' || last == ']') && ends_with_comma(slice_sub(read, 0, read.n - 1))) {
        return "a comma must not follow the last item";
    }
    return "a comma, a colon, a quote or a bracket is missing or misplaced";
}

enum err verb_state_parse(struct verb *v, struct slice text, struct verb_state *io)
{
    json_error_t error = {.line = 1};
    SCOPED(verb_json_unref) json_t *document = NULL;
    text = bom_skip(text);
    if (text.n > 0) {
        document = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    }
    if (document == NULL) {
        return verb_fail(
            v, ERR_INVAL, NULL,
            CODED("apply.bad_json line column diagnosis", "the document is not valid JSON: line %d, column %d: %s"),
            error.line, error.column, document_mistake(text, &error));
    }
    const char *tenant = json_string_value(json_object_get(document, "tenant"));
    if (tenant == NULL) {
        return verb_fail(v, ERR_INVAL, NULL,
                         CODED("apply.no_tenant", "the document must be an object with the tenant's name in `tenant`"));
    }
    const bool of_cluster = strcmp(tenant, STATE_CLUSTER) == 0;
    if (of_cluster && !verb_has_role(v, ROLE_OPERATOR)) {
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("apply.cluster_role", "only an operator can apply the cluster's document"));
    }
    for (enum state_kind kind = of_cluster ? STATE_SETTINGS : STATE_DOMAIN; kind < STATE_KINDS; kind++) {
        TRY(document_list_take(v, kind, document, io));
    }
    if (of_cluster && json_object_size(document) > 1) {
        return verb_fail(
            v, ERR_INVAL, NULL,
            CODED("apply.cluster_lists",
                  "the cluster's document can have only lists of settings; put domains, users, aliases and "
                  "limits of a tenant into that tenant's document"));
    }
    io->entries[STATE_TENANT] = json_pack("{sO}", tenant, document);
    TRY_ALLOC(io->entries[STATE_TENANT]);
    return OK;
}
