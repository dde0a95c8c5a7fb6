#include "storage/method/method.h"

#include "proto/mail/actor.h"
#include "proto/rpc/method.h"
#include "storage/apply/context/op.h"
#include "storage/apply/restoring.h"
#include "storage/method/read.h"

#define FRONT_FIELD_MIN 2000

static const struct storage_method *method_find(unsigned method)
{
    for (size_t i = 0; storage_method_table[i] != NULL; i++) {
        if ((unsigned)storage_method_table[i]->method == method) {
            return storage_method_table[i];
        }
    }
    return NULL;
}

bool storage_method_local(unsigned method)
{
    const struct storage_method *m = method_find(method);
    return m != NULL && m->local;
}

bool storage_method_by_replica(unsigned method)
{
    const struct storage_method *m = method_find(method);
    return m != NULL && m->by_replica;
}

bool storage_method_volume(unsigned method)
{
    const struct storage_method *m = method_find(method);
    return m != NULL && m->volume;
}

static bool restricted_may_call(unsigned method, enum restricted caller)
{
    return (caller == RESTRICTED_MX && method_allows(method, METHOD_CALLER_MX)) ||
           (caller == RESTRICTED_RELAY && method_allows(method, METHOD_CALLER_RELAY));
}

/* The fields that stand in front of requests have high numbers, and some write to the audit log. A lower unknown one
 * comes from a later release. */
static bool has_only_actor_in_front(const ProtobufCMessage *req)
{
    for (unsigned i = 0; i < req->n_unknown_fields; i++) {
        if (req->unknown_fields[i].tag >= FRONT_FIELD_MIN && req->unknown_fields[i].tag != ACTOR_FIELD) {
            return false;
        }
    }
    return true;
}

enum err storage_method_grant(unsigned method, struct slice request, struct grant_context *io)
{
    ProtobufCMessage *req;
    const struct storage_method *m = method_find(method);
    const struct storage_op *op = storage_op_find(method);
    if ((m == NULL && op == NULL) || !restricted_may_call(method, io->caller)) {
        return ERR_PERM;
    }
    if (m != NULL && m->check != NULL) {
        TRY(m->check(request));
    }
    TRY(pb_unpack(method_info(method)->request, request, io->arena, &req));
    TRY(grant_if(has_only_actor_in_front(req)));
    const grant_checker check = op != NULL ? op->grant_check : m->grant_check;
    if (check == NULL) {
        return OK;
    }
    return check(io, req);
}

enum err storage_method_run(struct read_context *rc, unsigned method, struct slice req_meta, struct buf *meta,
                            struct buf *attach)
{
    ProtobufCMessage *req;
    const struct store s = method_store(rc);
    const struct storage_method *m = method_find(method);
    if (m == NULL || m->run == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (!m->local) {
        TRY(restoring_gate(&s, method));
    }
    if (m->check != NULL) {
        TRY(m->check(req_meta));
    }
    TRY(pb_unpack(method_info(method)->request, req_meta, rc->arena, &req));
    TRY(access_check(&s, &m->access, req, rc->arena, &rc->guest));
    return m->run(rc, req, meta, attach);
}
