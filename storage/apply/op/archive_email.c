/* OpArchiveEmail: replaces an email's body by its stub, moves its holes to another pack, or makes it whole again. It is
 * allowed on a full disk. ERR_INVAL, and the errors in archive.proto. */
#include "proto/base/plant.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/archive_location.h"

struct archive_email_plan {
    struct email_row email;
    struct op_body body;
    bool is_done; /* the request is a repeat */
};

/* A closed pack without emails may die at any moment, so only an open one gets new emails. */
static enum err location_check(const struct op_context *ox, const Pb__ArchiveLocation *l, const struct email_row *email)
{
    struct archive_pack pack;
    if (l->email != email->number || !archive_location_is_valid(l, email->body_bytes)) {
        return ERR_INVAL;
    }
    if (planted(PLANT_ARCHIVE_LATE_EMAIL)) {
        return OK;
    }
    const struct archive_name name = archive_location_pack(l, email->account);
    TRY(archive_pack_get(&ox->store, ARCHIVE_PACKS, &name, &pack));
    if (pack.state != ARCHIVE_PACK_UPLOADED || pack.bytes != l->pack_bytes) {
        return ERR_STALE;
    }
    return OK;
}

/* old: the email's location, or NULL. */
static enum err new_body_check(struct op_context *ox, const Pb__OpArchiveEmail *req, const Pb__ArchiveLocation *old,
                               struct archive_email_plan *p)
{
    const Pb__ArchiveLocation *l = req->location;
    uint32_t local_bytes = p->email.body_bytes;
    if (l != NULL) {
        TRY(location_check(ox, l, &p->email));
        local_bytes -= archive_location_hole_bytes(l);
    }
    if (req->body == NULL) {
        return l != NULL && old != NULL && archive_location_same_holes(old, l) ? OK : ERR_STALE;
    }
    if (req->body->size != local_bytes) {
        return ERR_INVAL;
    }
    p->body.ref = (struct body_ref){.blob = req->blob, .bytes = local_bytes};
    return op_body_check(ox, req->body, &(uint64_t){0}, 1, &p->body);
}

static enum err archive_email_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArchiveEmail *req = request;
    const struct account_id a = {req->account};
    struct archive_email_plan *p = plan;
    Pb__ArchiveLocation *old = NULL;
    ox->unrecorded = true;
    TRY(archive_account_check(&ox->store, a));
    TRY(email_find(&ox->store, a, req->email, &p->email));
    p->is_done = req->location == NULL;
    if (email_is_archived(&p->email)) {
        TRY(archive_location_get(&ox->store, &p->email, ox->arena, &old));
        p->is_done = req->location != NULL && slice_eq(pb_slice(old->pack), pb_slice(req->location->pack));
    }
    if (p->is_done) {
        return OK;
    }
    return new_body_check(ox, req, old, p);
}

static enum err archive_email_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArchiveEmail *req = request;
    struct archive_email_plan *p = plan;
    (void)result;
    if (p->is_done) {
        return op_body_decline(ox, 0, req->body);
    }
    ox->changed = true;
    TRY(archive_location_del(&ox->store, p->email.account, req->email));
    p->email.packed &= PACKED_RECORD | PACKED_FIELDS;
    p->email.stub_bytes = p->email.first_hole = 0;
    if (req->location != NULL) {
        TRY(archive_location_put(&ox->store, p->email.account, req->location));
        p->email.packed |= PACKED_ARCHIVED;
        p->email.first_hole = req->location->holes[0];
    }
    if (req->body == NULL) {
        return OK;
    }
    email_body_set(&p->email, p->body.ref);
    TRY(op_body_use(ox, &p->body));
    return email_replace(&ox->store, &p->email, ox->head.entry_ms);
}

STORAGE_OP(archive_email) = {
    .method = METHOD_ARCHIVE_EMAIL,
    .takes_body = true,
    .level = LEVEL_ARCHIVE,
    .plan_bytes = sizeof(struct archive_email_plan),
    .prepare = archive_email_prepare,
    .commit = archive_email_commit,
};
