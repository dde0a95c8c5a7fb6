#include "deploy/admin/verbs/calls/audit_words.h"

#include "storage/mailbox/pb.h"

void verb_audit_forget(struct verb_audit *a)
{
    a->words.n_changes = 0;
    a->failed = OK;
    a->retry = 0;
    a->with_read = false;
    arena_reset(&a->arena);
}

/* A kick changes only what a leader has in memory, so it travels as a read. */
static bool carries_words(const struct verb_audit *a, enum method method)
{
    return !a->asking && (method_info(method)->write || method == METHOD_SESSION_KICK || a->with_read);
}

enum err verb_audit_pack(struct verb_audit *a, const struct backend_request *req, struct buf *out)
{
    const enum method method = req->call.method;
    Pb__Audited front = PB__AUDITED__INIT;
    if (a->describe != NULL && !a->asking) {
        a->describe(a->describe_user, req);
    }
    if (!carries_words(a, method)) {
        return OK;
    }
    if (a->retry != 0 && a->retry != (unsigned)method) {
        verb_audit_forget(a);
    }
    TRY(a->failed);
    front.audit = &a->words;
    return pb_pack(&front.base, out);
}

bool verb_audit_answered(struct verb_audit *a, enum method method, enum err status)
{
    if (!carries_words(a, method)) {
        return false;
    }
    if (status == OK && !method_info(method)->write && a->words.n_changes > 0) {
        a->with_read = false;
        a->retry = 0;
        return true;
    }
    if (status == ERR_STALE || status == ERR_UNSUPPORTED) {
        a->retry = (unsigned)method;
    } else {
        verb_audit_forget(a);
    }
    return false;
}
