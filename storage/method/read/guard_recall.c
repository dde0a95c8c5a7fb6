/* ReadGuardRecall: a page of the records that are newer than a given time, or one key's record. Records of the same
 * time are on the same page. Expired ones may be among them. */
#include "proto/base/scope.h"
#include "proto/schema/abuse.pb-c.h"
#include "storage/abuse/abuse_rows.h"
#include "storage/method/read.h"

#define PAGE_RECORDS 4096
#define PAGE_RECORDS_MAX (PAGE_RECORDS + ABUSE_BATCH_MAX)

static enum err page_alloc(Pb__ReadGuardRecallResult *page, struct arena *a)
{
    page->keys = arena_alloc(a, PAGE_RECORDS_MAX * sizeof(*page->keys));
    page->at_ms = arena_alloc(a, PAGE_RECORDS_MAX * sizeof(*page->at_ms));
    page->withdrawn = arena_alloc(a, PAGE_RECORDS_MAX * sizeof(*page->withdrawn));
    if (page->keys == NULL || page->at_ms == NULL || page->withdrawn == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static void page_add(Pb__ReadGuardRecallResult *page, const struct stored_client_record *record)
{
    page->keys[page->n_keys++] = record->key;
    page->at_ms[page->n_at_ms++] = record->at_ms;
    page->withdrawn[page->n_withdrawn++] = record->withdrawn;
}

/* ERR_NOTFOUND: the table has ended. */
static enum err guard_recall_page_fill(const struct store *s, const Pb__ReadGuardRecall *req,
                                       Pb__ReadGuardRecallResult *page)
{
    struct key from;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    abuse_rows_key(&from, s, (enum client_record_kind)req->kind, ABUSE_TABLE_TIMES);
    TRY(scan_open(&sc, s, &from));
    key_u64(&from, req->after_ms + 1);
    TRY(scan_seek(&sc, &from, &rest, &value));
    while (page->n_keys < PAGE_RECORDS_MAX) {
        struct stored_client_record record;
        TRY(abuse_rows_decode(rest, value, &record));
        if (page->n_keys >= PAGE_RECORDS && record.at_ms != page->at_ms[page->n_keys - 1]) {
            break;
        }
        page_add(page, &record);
        TRY(scan_next(&sc, &rest, &value));
    }
    page->more = true;
    return OK;
}

static enum err page_of_one(const struct store *s, const Pb__ReadGuardRecall *req, Pb__ReadGuardRecallResult *page)
{
    struct stored_client_record record;
    TRY(abuse_rows_get(s, (enum client_record_kind)req->kind, req->key, &record));
    page_add(page, &record);
    return OK;
}

static enum err guard_recall_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadGuardRecall *req = (const Pb__ReadGuardRecall *)request;
    Pb__ReadGuardRecallResult page = PB__READ_GUARD_RECALL_RESULT__INIT;
    struct store s = method_store(rc);
    (void)attach;
    if (req->kind >= CLIENT_RECORD_KINDS) {
        return ERR_INVAL;
    }
    TRY(page_alloc(&page, rc->arena));
    TRY(store_optional(req->key == 0 ? guard_recall_page_fill(&s, req, &page) : page_of_one(&s, req, &page)));
    return pb_pack(&page.base, meta);
}

STORAGE_METHOD(guard_recall) = {
    .method = METHOD_GUARD_RECALL,
    .run = guard_recall_run,
};
