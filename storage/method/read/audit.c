/* ReadAudit: a page of the directory's audit lines, the newest first. It walks the list of the domain, else that of the
 * tenant, else all lines. ERR_INVAL (`after`, `domain`). */
#include "proto/base/scope.h"
#include "storage/audit/audit_rows.h"
#include "storage/directory/directory.h"
#include "storage/method/read.h"

#define LOOK_MAX 5000 /* lines read in one call */
#define SCRATCH_BYTES (256 * 1024)
#define GENERATION_BYTES 8

struct audit_page {
    struct store store;
    const Pb__ReadAudit *req;
    struct buf *meta;
    struct key list;
    size_t rest_bytes; /* of the keys in that list */
    uint32_t lines;
};

static void list_choose(struct audit_page *p)
{
    const Pb__ReadAudit *req = p->req;
    p->rest_bytes = AUDIT_ID_BYTES;
    if (req->domain[0] != '\0') {
        audit_key(&p->list, &p->store, AUDIT_BY_DOMAIN);
        audit_key_domain(&p->list, req->domain);
        if (req->has_generation) {
            key_u64(&p->list, req->generation);
        } else {
            p->rest_bytes += GENERATION_BYTES;
        }
    } else if (req->tenant != 0) {
        audit_key(&p->list, &p->store, AUDIT_BY_OWNER);
        audit_key_owner(&p->list, req->tenant, "");
    } else {
        audit_key(&p->list, &p->store, AUDIT_LINES);
    }
}

static bool line_is_wanted(const Pb__ReadAudit *req, const Pb__AuditLine *line)
{
    const Pb__AuditScope *scope = line->change->scope;
    return (req->tenant == 0 || req->tenant == scope->tenant) &&
           (req->tenant_name[0] == '\0' || strcmp(req->tenant_name, scope->tenant_name) == 0) &&
           (req->subject[0] == '\0' || slice_ieq_str(slice_str(req->subject), line->change->subject)) &&
           !(req->for_customer && line->audit->internal);
}

/* Packed messages that follow each other read as one, so each line is packed as a result of its own. */
static enum err line_offer(struct audit_page *p, struct slice id)
{
    Pb__ReadAuditResult result = PB__READ_AUDIT_RESULT__INIT;
    Pb__AuditLine *line;
    struct slice value;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    TRY(audit_rows_get(&p->store, id, &value));
    TRY(audit_line_unpack(value, &scratch, &line));
    if (!line_is_wanted(p->req, line)) {
        return OK;
    }
    result.lines = &line;
    result.n_lines = 1;
    p->lines++;
    return pb_pack(&result.base, p->meta);
}

static bool audit_page_is_full(const struct audit_page *p)
{
    return (p->req->limit != 0 && p->lines == p->req->limit) || p->meta->len > REPLY_BYTES_MAX - 2 * KV_CHUNK_BYTES;
}

/* ERR_NOTFOUND at the end of the list. */
static enum err audit_page_fill(struct audit_page *p)
{
    Pb__ReadAuditResult result = PB__READ_AUDIT_RESULT__INIT;
    struct key last = p->list;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, &p->store, &p->list));
    if (p->req->after.len != 0) {
        key_bytes(&last, p->req->after.data, p->req->after.len);
        TRY(store_optional(scan_seek(&sc, &last, &rest, &value)));
    }
    for (unsigned looked = 0;; looked++) {
        TRY(scan_prev(&sc, &rest, &value));
        if (rest.n != p->rest_bytes) {
            return ERR_HERE(ERR_CORRUPT);
        }
        const struct slice id = slice_sub(rest, rest.n - AUDIT_ID_BYTES, rest.n);
        if (get_be64(id.p) < p->req->since_ms) {
            return ERR_NOTFOUND;
        }
        if (looked == LOOK_MAX || audit_page_is_full(p)) {
            break;
        }
        TRY(line_offer(p, id));
        last.n = 0;
        key_bytes(&last, rest.p, rest.n);
    }
    result.next = pb_bytes(key_slice(&last));
    return pb_pack(&result.base, p->meta);
}

static enum err audit_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    struct audit_page p = {
        .store = method_store(rc), .req = (const Pb__ReadAudit *)(const void *)request, .meta = meta};
    (void)attach;
    if (strlen(p.req->domain) > DIR_DOMAIN_BYTES_MAX) {
        return ERR_INVAL;
    }
    list_choose(&p);
    if (p.req->after.len != 0 && p.req->after.len != p.rest_bytes) {
        return ERR_INVAL;
    }
    return store_optional(audit_page_fill(&p));
}

STORAGE_METHOD(audit) = {
    .method = METHOD_AUDIT,
    .run = audit_run,
};
