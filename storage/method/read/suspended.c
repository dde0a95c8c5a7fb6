/* ReadSuspended: which domains belong to suspended tenants, or did until lately. ERR_LIMIT. */
#include "proto/base/minmax.h"
#include "storage/directory/tenants.h"
#include "storage/method/read.h"

#define ASKED_MAX 500

/* A suspension that was over before the tenant got the domain does not count. */
static enum err resumption_age(const struct read_context *rc, const struct store *s, const char *domain,
                               uint64_t resumed_ms, uint64_t *io_ago_ms)
{
    struct dir_domain row;
    TRY(dir_domain_get(s, slice_str(domain), &row));
    if (resumed_ms >= row.since_ms) {
        *io_ago_ms = u64_max(u64_minus(rc->wall_ms, resumed_ms), 1);
    }
    return OK;
}

static enum err suspended_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                              struct buf *attach)
{
    const Pb__ReadSuspended *req = (const Pb__ReadSuspended *)request;
    const struct store s = method_store(rc);
    Pb__ReadSuspendedResult answer = PB__READ_SUSPENDED_RESULT__INIT;
    protobuf_c_boolean suspended[ASKED_MAX];
    uint64_t resumed_ago_ms[ASKED_MAX] = {0};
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
        if (tenant.resumed_ms != 0) {
            TRY(resumption_age(rc, &s, req->domains[i], tenant.resumed_ms, &resumed_ago_ms[i]));
        }
    }
    TRY(dir_serials_get(&s, &serials));
    answer.suspended = suspended;
    answer.n_suspended = req->n_domains;
    answer.resumed_ago_ms = resumed_ago_ms;
    answer.n_resumed_ago_ms = req->n_domains;
    answer.suspensions = serials.suspensions;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(suspended) = {
    .method = METHOD_SUSPENDED,
    .run = suspended_run,
};
