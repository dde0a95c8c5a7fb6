#include "storage/method/method.h"

#include "storage/apply/restoring.h"
#include "storage/method/read.h"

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

enum err storage_method_run(struct read_context *rc, unsigned method, struct slice req_meta, struct buf *meta,
                            struct buf *attach)
{
    ProtobufCMessage *req;
    const struct store s = method_store(rc);
    const struct storage_method *m = method_find(method);
    if (m == NULL || m->volume) {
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
