/* ReadMetadata: a page of the entries of a mailbox or of the server. ERR_NOTFOUND (account, mailbox), ERR_INVAL. */
#include "proto/base/scope.h"
#include "proto/schema/metadata.pb-c.h"
#include "storage/mailbox/annotation.h"
#include "storage/mailbox/spelling.h"
#include "storage/method/read.h"

#define ENTRY_TAGS_BYTES 16
/* A page that has reached this size takes no further entry, so the largest one always fits. */
#define PAGE_FULL_BYTES (REPLY_BYTES_MAX - METADATA_VALUE_BYTES_MAX - METADATA_NAME_BYTES_MAX - ENTRY_TAGS_BYTES)

/* RFC 5464, 3.3 */
#define METADATA_RIGHTS (RIGHT_READ | RIGHT_SEEN | RIGHT_WRITE | RIGHT_INSERT | RIGHT_POST)

static enum err metadata_request_check(const Pb__ReadMetadata *req)
{
    if (req->n_names == 0 || req->n_names > METADATA_NAMES_MAX || strlen(req->after) > METADATA_NAME_BYTES_MAX) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_names; i++) {
        if (!metadata_name_is_readable(slice_str(req->names[i]))) {
            return ERR_INVAL;
        }
    }
    return OK;
}

/* What all the names begin with: the walk need not look elsewhere. */
static struct slice names_common_start(const Pb__ReadMetadata *req)
{
    struct slice start = slice_str(req->names[0]);
    for (size_t i = 1; i < req->n_names; i++) {
        size_t same = 0;
        while (same < start.n && start.p[same] == (uint8_t)req->names[i][same]) {
            same++;
        }
        start.n = same;
    }
    return start;
}

static bool entry_is_wanted(const Pb__ReadMetadata *req, struct slice name)
{
    for (size_t i = 0; i < req->n_names; i++) {
        if (metadata_name_is_within(name, slice_str(req->names[i]), req->depth)) {
            return true;
        }
    }
    return false;
}

/* Packed messages that follow each other are one message, so each entry is appended as a reply of its own. */
static enum err entry_append(struct read_context *rc, struct annotation_place at, struct slice name, struct buf *meta)
{
    Pb__ReadMetadataResult answer = PB__READ_METADATA_RESULT__INIT;
    Pb__MetadataEntry entry = PB__METADATA_ENTRY__INIT;
    Pb__MetadataEntry *one = &entry;
    SCOPED_BUF(value, METADATA_VALUE_BYTES_MAX);
    TRY(store_required(annotation_get(at, name, &value)));
    entry.name = arena_slice_str(rc->arena, name);
    TRY_ALLOC(entry.name);
    entry.value = pb_bytes(buf_slice(&value));
    answer.entries = &one;
    answer.n_entries = 1;
    return pb_pack(&answer.base, meta);
}

static enum err entries_append(struct read_context *rc, struct annotation_place at, const Pb__ReadMetadata *req,
                               struct buf *meta)
{
    Pb__ReadMetadataResult more = PB__READ_METADATA_RESULT__INIT;
    struct slice start = names_common_start(req);
    struct slice name = slice_str(req->after);
    enum err e;
    more.more = true;
    while ((e = annotation_next(at, start, name, &name)) == OK) {
        if (!entry_is_wanted(req, name) || (rc->guest != NULL && !metadata_name_is_shared(name))) {
            continue;
        }
        if (meta->len >= PAGE_FULL_BYTES) {
            return pb_pack(&more.base, meta);
        }
        TRY(entry_append(rc, at, name, meta));
    }
    return store_optional(e);
}

static enum err metadata_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    const Pb__ReadMetadata *req = (const Pb__ReadMetadata *)request;
    struct store s = method_store(rc);
    struct annotation_place at = {.store = &s, .account = {req->account}};
    struct account_row row;
    struct slice mailbox = slice_str(req->mailbox);
    (void)attach;
    TRY(metadata_request_check(req));
    TRY(account_get_live(&s, at.account, &row));
    TRY(spelling_find(&s, at.account, mailbox, rc->arena, &mailbox));
    TRY(annotation_place_find(&at, mailbox));
    return entries_append(rc, at, req, meta);
}

STORAGE_METHOD(metadata) = {
    .method = METHOD_METADATA,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_LOOKUP, .any = METADATA_RIGHTS}}},
    .run = metadata_run,
};
