/* ReadGuardRecall: a page of the notes that are newer than a given time, or one key's note. Notes of the same time are
 * on the same page. Expired ones may be among them. */
#include "proto/base/scope.h"
#include "proto/schema/guard.pb-c.h"
#include "storage/guard/guard_rows.h"
#include "storage/method/read.h"

#define PAGE_NOTES 4096
#define PAGE_NOTES_MAX (PAGE_NOTES + GUARD_BATCH_MAX)

static enum err page_alloc(Pb__ReadGuardRecallResult *page, struct arena *a)
{
    page->keys = arena_alloc(a, PAGE_NOTES_MAX * sizeof(*page->keys));
    page->at_ms = arena_alloc(a, PAGE_NOTES_MAX * sizeof(*page->at_ms));
    page->withdrawn = arena_alloc(a, PAGE_NOTES_MAX * sizeof(*page->withdrawn));
    if (page->keys == NULL || page->at_ms == NULL || page->withdrawn == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static void page_add(Pb__ReadGuardRecallResult *page, const struct guard_note *note)
{
    page->keys[page->n_keys++] = note->key;
    page->at_ms[page->n_at_ms++] = note->at_ms;
    page->withdrawn[page->n_withdrawn++] = note->withdrawn;
}

/* ERR_NOTFOUND: the table has ended. */
static enum err page_fill(const struct store *s, const Pb__ReadGuardRecall *req, Pb__ReadGuardRecallResult *page)
{
    struct key from;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    guard_rows_key(&from, s, (enum guard_note_kind)req->kind, GUARD_TABLE_TIMES);
    TRY(scan_open(&sc, s, &from));
    key_u64(&from, req->after_ms + 1);
    TRY(scan_seek(&sc, &from, &rest, &value));
    while (page->n_keys < PAGE_NOTES_MAX) {
        struct guard_note note;
        TRY(guard_rows_decode(rest, value, &note));
        if (page->n_keys >= PAGE_NOTES && note.at_ms != page->at_ms[page->n_keys - 1]) {
            break;
        }
        page_add(page, &note);
        TRY(scan_next(&sc, &rest, &value));
    }
    page->more = true;
    return OK;
}

static enum err page_of_one(const struct store *s, const Pb__ReadGuardRecall *req, Pb__ReadGuardRecallResult *page)
{
    struct guard_note note;
    TRY(guard_rows_get(s, (enum guard_note_kind)req->kind, req->key, &note));
    page_add(page, &note);
    return OK;
}

static enum err guard_recall_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadGuardRecall *req = (const Pb__ReadGuardRecall *)request;
    Pb__ReadGuardRecallResult page = PB__READ_GUARD_RECALL_RESULT__INIT;
    struct store s = method_store(rc);
    (void)attach;
    if (req->kind >= GUARD_NOTE_KINDS) {
        return ERR_INVAL;
    }
    TRY(page_alloc(&page, rc->arena));
    TRY(store_optional(req->key == 0 ? page_fill(&s, req, &page) : page_of_one(&s, req, &page)));
    return pb_pack(&page.base, meta);
}

STORAGE_METHOD(guard_recall) = {
    .method = METHOD_GUARD_RECALL,
    .run = guard_recall_run,
};
