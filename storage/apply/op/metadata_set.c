/* OpMetadataSet: sets and removes entries of a mailbox or of the server, all or none. ERR_NOTFOUND, ERR_INVAL,
 * ERR_LIMIT (too many entries), ERR_QUOTA (too many bytes). */
#include "proto/base/scope.h"
#include "proto/schema/metadata.pb-c.h"
#include "storage/apply/account/folder_event.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/annotation.h"

struct metadata_set_plan {
    struct op_account *account;
    struct op_mailbox *mailbox; /* whose MODSEQ rises; may be NULL */
    struct annotation_place at;
    struct annotation_use totals;       /* of the account, afterwards */
    struct annotation_use folder;       /* the same of the mailbox */
    bool overruled[METADATA_NAMES_MAX]; /* a later change has the same name */
};

static enum err metadata_set_changes_check(const Pb__OpMetadataSet *req, struct metadata_set_plan *p)
{
    size_t bytes = 0;
    if (req->n_changes > METADATA_NAMES_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_changes; i++) {
        const Pb__MetadataChange *c = req->changes[i];
        struct slice name = slice_str(c->name);
        bytes += name.n + c->value.len;
        if (!metadata_name_is_valid(name) || c->value.len > METADATA_VALUE_BYTES_MAX ||
            bytes > METADATA_REQUEST_BYTES_MAX) {
            return ERR_INVAL;
        }
        for (size_t k = 0; k < i; k++) {
            p->overruled[k] = p->overruled[k] || slice_ieq_str(name, req->changes[k]->name);
        }
    }
    return OK;
}

/* A guest has no private entries, and does not choose the script that runs as the owner. */
static enum err guest_changes_check(const Pb__OpMetadataSet *req)
{
    for (size_t i = 0; i < req->n_changes; i++) {
        const struct slice name = slice_str(req->changes[i]->name);
        if (!metadata_name_is_shared(name) || slice_ieq_str(name, METADATA_SCRIPT_ENTRY)) {
            return ERR_PERM;
        }
    }
    return OK;
}

static void use_change(struct metadata_set_plan *p, int entries, int bytes)
{
    p->totals.entries += (uint32_t)entries;
    p->folder.entries += (uint32_t)entries;
    p->totals.bytes += (uint32_t)bytes;
    p->folder.bytes += (uint32_t)bytes;
}

static enum err change_count(struct metadata_set_plan *p, const Pb__MetadataChange *c)
{
    struct slice name = slice_str(c->name);
    SCOPED_BUF(old, METADATA_VALUE_BYTES_MAX);
    enum err e = annotation_get(p->at, name, &old);
    if (e == OK) {
        use_change(p, -1, -(int)(name.n + old.len));
    }
    if (!c->remove) {
        use_change(p, 1, (int)(name.n + c->value.len));
    }
    return store_optional(e);
}

static enum err changes_fit(const Pb__OpMetadataSet *req, struct metadata_set_plan *p)
{
    TRY(annotation_totals_get(p->at.store, p->at.account, &p->totals));
    TRY(annotation_folder_use(p->at, &p->folder));
    for (size_t i = 0; i < req->n_changes; i++) {
        if (!p->overruled[i]) {
            TRY(change_count(p, req->changes[i]));
        }
    }
    if (p->folder.entries > METADATA_FOLDER_ENTRIES_MAX || p->totals.entries > METADATA_ACCOUNT_ENTRIES_MAX) {
        return ERR_LIMIT;
    }
    if (p->folder.bytes > METADATA_FOLDER_BYTES_MAX || p->totals.bytes > METADATA_ACCOUNT_BYTES_MAX) {
        return ERR_QUOTA;
    }
    return OK;
}

/* A server with QRESYNC must raise the mailbox's MODSEQ (RFC 7162, 3.2). */
static enum err find_mailbox(struct op_context *ox, struct slice name, struct metadata_set_plan *p)
{
    struct name_path path;
    struct tree_entry entry;
    uint32_t parent;
    TRY(name_split(name, &path));
    TRY(tree_find(&ox->store, p->account->id, &path, &entry, &parent));
    if (entry.mailbox == 0) {
        return OK;
    }
    return store_required(op_mailbox(ox, p->account, entry.mailbox, &p->mailbox));
}

static enum err metadata_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMetadataSet *req = request;
    struct metadata_set_plan *p = plan;
    struct slice mailbox;
    TRY(op_own_account(ox, req->account, &p->account));
    p->at = (struct annotation_place){.store = &ox->store, .account = p->account->id};
    TRY(op_name_spell(ox, p->account, slice_str(req->mailbox), &mailbox));
    TRY(annotation_place_find(&p->at, mailbox));
    TRY(metadata_set_changes_check(req, p));
    if (ox->guest != NULL) {
        TRY(guest_changes_check(req));
    }
    if (ox->head.level >= LEVEL_NOTIFY && mailbox.n > 0 && req->n_changes > 0) {
        TRY(find_mailbox(ox, mailbox, p));
    }
    return changes_fit(req, p);
}

static enum err metadata_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMetadataSet *req = request;
    struct metadata_set_plan *p = plan;
    char *names[METADATA_NAMES_MAX];
    (void)result;
    ox->changed = true;
    for (size_t i = 0; i < req->n_changes; i++) {
        const Pb__MetadataChange *c = req->changes[i];
        names[i] = c->name;
        if (c->remove) {
            TRY(annotation_del(p->at, slice_str(c->name)));
        } else {
            TRY(annotation_put(p->at, slice_str(c->name), pb_slice(c->value)));
        }
    }
    if (p->mailbox != NULL) {
        p->mailbox->row.modseq = op_modseq(ox, p->account);
        p->mailbox->dirty = true;
    }
    TRY(folder_event_metadata(ox, p->account, p->at.node, names, req->n_changes));
    return annotation_totals_put(p->at.store, p->at.account, p->totals);
}

STORAGE_OP(metadata_set) = {
    .method = METHOD_METADATA_SET,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_LOOKUP | RIGHT_WRITE}}},
    .grows = true,
    .level = LEVEL_METADATA,
    .plan_bytes = sizeof(struct metadata_set_plan),
    .prepare = metadata_set_prepare,
    .commit = metadata_set_commit,
};
