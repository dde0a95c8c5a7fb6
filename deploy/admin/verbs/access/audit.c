#include "deploy/admin/verbs/access/audit.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit_scope.h"
#include "deploy/admin/verbs/calls/audit_words.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/message/mail_address.h"

#define TEXT_BYTES 1024 /* the log cuts a value there, and marks the cut */
#define ARENA_BYTES (4 * 1024 * 1024)

enum err verb_audit_new(const struct verb *v, struct verb_audit **out)
{
    struct verb_audit *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    arena_init(&a->arena, ARENA_BYTES);
    pb__audit__init(&a->words);
    a->words.verb = (char *)(uintptr_t)v->name;
    a->words.login = (char *)(uintptr_t)v->caller->login;
    a->words.host = (char *)(uintptr_t)v->caller->host;
    a->words.changes = a->changes;
    *out = a;
    return OK;
}

void verb_audit_free(struct verb_audit *a)
{
    if (a != NULL) {
        arena_fini(&a->arena);
        mem_free(a);
    }
}

static enum err text_copy(struct verb_audit *a, const char *text, char **out)
{
    TRY_ALLOC(text);
    char *copy = arena_slice_str(&a->arena, slice_sub(slice_str(text), 0, TEXT_BYTES));
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

/* The changes of one write are mostly of few domains, so each is asked for once. */
static Pb__AuditScope *scope_known(const struct verb_audit *a, size_t change)
{
    const char *name = a->owners[change].name;
    for (size_t i = change; name != NULL && i-- > 0;) {
        if (a->owners[i].name != NULL &&
            strcmp(mail_address_domain(a->owners[i].name), mail_address_domain(name)) == 0) {
            return a->changes[i]->scope;
        }
    }
    return NULL;
}

static enum err scope_find(struct verb *v, size_t change)
{
    struct verb_audit *a = v->audit;
    const struct verb_audit_owner owner = a->owners[change];
    if (a->unstored || (owner.name == NULL && owner.tenant == NULL)) {
        return OK;
    }
    enum err e = verb_require(v, FEATURE_AUDIT); /* a new cluster is about to get it */
    if (e == ERR_UNSUPPORTED) {
        a->unstored = true;
        return OK;
    }
    TRY(e);
    a->changes[change]->scope = scope_known(a, change);
    if (a->changes[change]->scope != NULL) {
        return OK;
    }
    return verb_audit_scope_find(v, owner, &a->arena, &a->changes[change]->scope);
}

/* Gives the last change to an owner whose texts lie in the words' arena. */
static enum err owner_set(struct verb *v, struct verb_audit_owner owner)
{
    struct verb_audit *a = v->audit;
    const size_t change = a->words.n_changes - 1;
    a->owners[change] = owner;
    a->changes[change]->scope = NULL;
    a->asking = true;
    enum err e = scope_find(v, change);
    a->asking = false;
    return e;
}

static enum err change_add(struct verb *v, const char *subject, const char *before, const char *after)
{
    struct verb_audit *a = v->audit;
    if (a->words.n_changes == VERB_AUDIT_CHANGES_MAX) {
        return ERR_LIMIT;
    }
    Pb__AuditChange *change = arena_alloc(&a->arena, sizeof(*change));
    TRY_ALLOC(change);
    pb__audit_change__init(change);
    TRY(text_copy(a, subject, &change->subject));
    TRY(text_copy(a, before, &change->before));
    TRY(text_copy(a, after, &change->after));
    a->changes[a->words.n_changes++] = change;
    a->words.client = (char *)(uintptr_t)v->caller->client_address;
    a->words.by_customer = verb_is_scoped(v);
    if (verb_principal(v)->role == ROLE_USER) {
        a->words.user = hash_stable(verb_principal(v)->scope, strlen(verb_principal(v)->scope));
    }
    a->words.internal = verb_audit_is_internal(v);
    return owner_set(v, verb_audit_owner_of(v, change->subject));
}

void verb_audit(struct verb *v, const char *subject, const char *before, const char *after)
{
    struct verb_audit *a = v->audit;
    if (a->retry != 0) {
        verb_audit_forget(a);
    }
    if (a->failed == OK) {
        a->failed = change_add(v, subject, before, after);
    }
}

static enum err owner_replace(struct verb *v, const char *tenant, const char *name)
{
    char *tenant_copy = NULL;
    char *name_copy = NULL;
    if (tenant != NULL) {
        TRY(text_copy(v->audit, tenant, &tenant_copy));
    }
    if (name != NULL) {
        TRY(text_copy(v->audit, name, &name_copy));
    }
    return owner_set(v, (struct verb_audit_owner){tenant_copy, name_copy});
}

void verb_audit_scope(struct verb *v, const char *tenant, const char *name)
{
    struct verb_audit *a = v->audit;
    if (a->failed == OK && a->words.n_changes > 0) {
        a->failed = owner_replace(v, tenant, name);
    }
}

enum err verb_audit_follower(struct verb *v, const Pb__Setting *setting, const char *before, const char *after)
{
    bool shown = false;
    if (setting->route == NULL) {
        TRY(verb_in_scope(v, setting->name, &shown));
    }
    verb_audit(v, setting->name, before, after);
    if (!shown) {
        verb_audit_scope(v, NULL, NULL);
    }
    return OK;
}

void verb_audit_with_read(struct verb_audit *a)
{
    a->with_read = true;
}

void verb_audit_each(struct verb *v, void (*describe)(void *user, const struct backend_request *req), void *user)
{
    v->audit->describe = describe;
    v->audit->describe_user = user;
}

enum err verb_audit_access(struct verb *v, const char *subject, const char *what)
{
    const Pb__ReadMapResult *map;
    verb_audit(v, subject, "", what);
    verb_audit_with_read(v->audit);
    return verb_map(v, &map);
}
