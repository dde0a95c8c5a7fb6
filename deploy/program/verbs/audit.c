#include "deploy/program/verbs/audit.h"

#include "deploy/program/verbs/access.h"
#include "deploy/program/verbs/audit_scope.h"
#include "deploy/program/verbs/note.h"
#include "proto/base/mem.h"
#include "proto/message/mail_address.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/pb.h"

#define CHANGES_MAX 1000
#define TEXT_BYTES 1024 /* the log cuts a value there, and marks the cut */
#define ARENA_BYTES (4 * 1024 * 1024)

struct verb_audit {
    Pb__Audit words;
    Pb__AuditChange *changes[CHANGES_MAX];
    struct verb_audit_owner owners[CHANGES_MAX];
    struct verb *verb;
    bool asking;        /* the directory is asked for the changes' scopes */
    bool unstored;      /* the cluster has no FEATURE_AUDIT */
    struct arena arena; /* of the changes; the command's own is reset between pages */
    enum err failed;    /* a change could not be noted */
    unsigned retry;     /* the method that was refused and may be tried again with these changes; 0: none */
    bool with_read;     /* verb_audit_access is under way */
    void (*describe)(void *user, const struct backend_request *req);
    void *describe_user;
};

enum err verb_audit_new(struct verb *v, struct verb_audit **out)
{
    struct verb_audit *a = mem_zalloc(sizeof(*a));
    if (a == NULL) {
        return ERR_NOMEM;
    }
    arena_init(&a->arena, ARENA_BYTES);
    pb__audit__init(&a->words);
    a->words.verb = (char *)(uintptr_t)v->name;
    a->words.login = (char *)(uintptr_t)v->caller->login;
    a->words.host = (char *)(uintptr_t)v->caller->host;
    a->words.changes = a->changes;
    a->verb = v;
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

static void changes_forget(struct verb_audit *a)
{
    a->words.n_changes = 0;
    a->failed = OK;
    a->retry = 0;
    a->with_read = false;
    arena_reset(&a->arena);
}

static enum err text_copy(struct verb_audit *a, const char *text, char **out)
{
    if (text == NULL) {
        return ERR_NOMEM;
    }
    char *copy = arena_slice_str(&a->arena, slice_sub(slice_str(text), 0, TEXT_BYTES));
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}

static enum err change_add(struct verb_audit *a, const char *subject, const char *before, const char *after)
{
    if (a->words.n_changes == CHANGES_MAX) {
        return ERR_LIMIT;
    }
    Pb__AuditChange *change = arena_alloc(&a->arena, sizeof(*change));
    if (change == NULL) {
        return ERR_NOMEM;
    }
    pb__audit_change__init(change);
    TRY(text_copy(a, subject, &change->subject));
    TRY(text_copy(a, before, &change->before));
    TRY(text_copy(a, after, &change->after));
    a->owners[a->words.n_changes] = verb_audit_owner_of(a->verb, change->subject);
    a->changes[a->words.n_changes++] = change;
    return OK;
}

void verb_audit(struct verb *v, const char *subject, const char *before, const char *after)
{
    struct verb_audit *a = v->audit;
    if (a->retry != 0) {
        changes_forget(a);
    }
    if (a->failed == OK) {
        a->failed = change_add(a, subject, before, after);
    }
}

static enum err owner_copy(struct verb_audit *a, const char *text, const char **out)
{
    char *copy = NULL;
    if (text != NULL) {
        TRY(text_copy(a, text, &copy));
    }
    *out = copy;
    return OK;
}

void verb_audit_scope(struct verb *v, const char *tenant, const char *name)
{
    struct verb_audit *a = v->audit;
    if (a->failed == OK && a->words.n_changes > 0) {
        a->failed = owner_copy(a, tenant, &a->owners[a->words.n_changes - 1].tenant);
    }
    if (a->failed == OK && a->words.n_changes > 0) {
        a->failed = owner_copy(a, name, &a->owners[a->words.n_changes - 1].name);
    }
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

/* A kick changes only what a leader has in memory, so it travels as a read. */
static bool carries_words(const struct verb_audit *a, enum method method)
{
    return method_info(method)->write || method == METHOD_SESSION_KICK || a->with_read;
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

static enum err scope_find(struct verb_audit *a, size_t change)
{
    const struct verb_audit_owner owner = a->owners[change];
    if (a->changes[change]->scope != NULL || a->unstored || (owner.name == NULL && owner.tenant == NULL)) {
        return OK;
    }
    enum err e = verb_require(a->verb, FEATURE_AUDIT); /* a new cluster is about to get it */
    if (e == ERR_UNSUPPORTED) {
        a->unstored = true;
        return OK;
    }
    TRY(e);
    a->changes[change]->scope = scope_known(a, change);
    if (a->changes[change]->scope != NULL) {
        return OK;
    }
    return verb_audit_scope_find(a->verb, owner, &a->arena, &a->changes[change]->scope);
}

static enum err scopes_find(struct verb_audit *a)
{
    for (size_t i = 0; i < a->words.n_changes; i++) {
        TRY(scope_find(a, i));
    }
    return OK;
}

enum err verb_audit_pack(struct verb_audit *a, const struct backend_request *req, struct buf *out)
{
    const enum method method = req->method;
    Pb__Audited front = PB__AUDITED__INIT;
    if (a->asking) {
        return OK;
    }
    if (a->describe != NULL) {
        a->describe(a->describe_user, req);
    }
    if (!carries_words(a, method)) {
        return OK;
    }
    if (a->retry != 0 && a->retry != (unsigned)method) {
        changes_forget(a);
    }
    TRY(a->failed);
    a->asking = true;
    enum err e = scopes_find(a);
    a->asking = false;
    TRY(e);
    a->words.client = (char *)(uintptr_t)a->verb->caller->client_address;
    a->words.by_customer = verb_is_scoped(a->verb);
    a->words.internal = verb_audit_is_internal(a->verb);
    front.audit = &a->words;
    return pb_pack(&front.base, out);
}

/* A read makes no entry that could store its lines, so an empty write follows it. Repairs must work while the directory
 * is down, so only a kick waits for that. */
static void read_lines_store(struct verb_audit *a, enum method method)
{
    const Pb__OpAuditAdd op = PB__OP_AUDIT_ADD__INIT;
    const struct verb_exchange x = {
        .method = METHOD_AUDIT_ADD, .message = &op.base, .once = method != METHOD_SESSION_KICK};
    a->with_read = false;
    if (a->words.n_changes > 0 && !a->unstored && backend_has(a->verb->backend, FEATURE_AUDIT) &&
        verb_exchange(a->verb, &x) != OK) {
        verb_warn(a->verb, "the audit line is only in the node's log, since the directory has not taken it");
    }
}

void verb_audit_answered(struct verb_audit *a, enum method method, enum err status)
{
    if (a->asking || !carries_words(a, method)) {
        return;
    }
    if (status == OK && !method_info(method)->write) {
        read_lines_store(a, method);
    }
    if (status == ERR_STALE || status == ERR_UNSUPPORTED) {
        a->retry = (unsigned)method;
    } else {
        changes_forget(a);
    }
}
