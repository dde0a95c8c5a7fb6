/* ReadSuspended: which domains belong to suspended tenants. ERR_LIMIT. */
#include "storage/directory/tenants.h"
#include "storage/method/read.h"

#define ASKED_MAX 500

static enum err suspended_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                              struct buf *attach)
{
    const Pb__ReadSuspended *req = (const Pb__ReadSuspended *)request;
    const struct store s = method_store(rc);
    Pb__ReadSuspendedResult answer = PB__READ_SUSPENDED_RESULT__INIT;
    protobuf_c_boolean suspended[ASKED_MAX];
    struct dir_serials serials;
    (void)attach;
    if (req->n_domains > ASKED_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_domains; i++) {
        struct dir_tenant tenant = {.suspended = false};
        if (strlen(req->domains[i]) <= DIR_DOMAIN_BYTES_MAX) {
            TRY(dir_domain_tenant(&s, slice_str(req->domains[i]), &tenant));
        }
        suspended[i] = tenant.suspended;
    }
    TRY(dir_serials_get(&s, &serials));
    answer.suspended = suspended;
    answer.n_suspended = req->n_domains;
    answer.suspensions = serials.suspensions;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(suspended) = {
    .method = METHOD_SUSPENDED,
    .run = suspended_run,
};
