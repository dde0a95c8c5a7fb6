#include "deploy/program/verbs/audit.h"

#include "proto/base/mem.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/pb.h"

#define CHANGES_MAX 1000
#define TEXT_BYTES 1024 /* the log cuts a value there, and marks the cut */
#define ARENA_BYTES (4 * 1024 * 1024)

struct verb_audit {
    Pb__Audit words;
    Pb__AuditChange *changes[CHANGES_MAX];
    struct arena arena; /* of the changes; the command's own is reset between pages */
    enum err failed;    /* a change could not be noted */
    unsigned retry;     /* the method that was refused and may be tried again with these changes; 0: none */
    bool with_read;     /* verb_audit_access is under way */
    void (*describe)(void *user, const struct backend_request *req);
    void *describe_user;
};

enum err verb_audit_new(const struct verb *v, struct verb_audit **out)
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

void verb_audit_scope(struct verb *v, const char *tenant, const char *name)
{
    (void)v;
    (void)tenant;
    (void)name;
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

enum err verb_audit_pack(struct verb_audit *a, const struct backend_request *req, struct buf *out)
{
    const enum method method = req->method;
    Pb__Audited front = PB__AUDITED__INIT;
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
    front.audit = &a->words;
    return pb_pack(&front.base, out);
}

void verb_audit_answered(struct verb_audit *a, enum method method, enum err status)
{
    if (!carries_words(a, method)) {
        return;
    }
    if (status == ERR_STALE || status == ERR_UNSUPPORTED) {
        a->retry = (unsigned)method;
    } else {
        changes_forget(a);
    }
}
