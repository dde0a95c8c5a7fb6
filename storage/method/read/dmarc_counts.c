/* ReadDmarcCounts: a page of the reports that wait, or one of them with a page of its rows. */
#include "proto/base/scope.h"
#include "storage/directory/reports.h"
#include "storage/method/read.h"

#define PAGE_ITEMS_MAX 1000
#define PAGE_BYTES (128 * 1024)

struct dmarc_counts_page {
    struct arena *arena;
    Pb__ReadDmarcCountsResult answer;
    enum err (*add)(struct dmarc_counts_page *p, struct slice rest, struct slice value);
};

static enum err add_report(struct dmarc_counts_page *p, struct slice rest, struct slice value)
{
    return dir_report_decode(rest, value, p->arena, &p->answer.reports[p->answer.n_reports++]);
}

static enum err add_row(struct dmarc_counts_page *p, struct slice rest, struct slice value)
{
    (void)rest;
    return dir_report_row_decode(value, p->arena, &p->answer.rows[p->answer.n_rows++]);
}

/* ERR_NOTFOUND: the range has ended. */
static enum err fill_page(struct dmarc_counts_page *p, struct scan *sc, struct slice after)
{
    struct key from = sc->prefix;
    struct slice rest;
    struct slice value;
    if (after.n > sizeof(from.b) - from.n) {
        return ERR_INVAL;
    }
    key_bytes(&from, after.p, after.n);
    TRY(scan_seek(sc, &from, &rest, &value));
    for (size_t i = 0, bytes = 0; i < PAGE_ITEMS_MAX && bytes < PAGE_BYTES; i++) {
        TRY(p->add(p, rest, value));
        bytes += value.n;
        TRY(scan_next(sc, &rest, &value));
    }
    p->answer.next = pb_bytes(rest);
    return OK;
}

static enum err pack_page(struct dmarc_counts_page *p, const struct store *s, const struct key *prefix,
                          struct slice after, struct buf *meta)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    TRY(store_optional(fill_page(p, &sc, after)));
    return pb_pack(&p->answer.base, meta);
}

static enum err pack_report(struct dmarc_counts_page *p, const struct store *s, const Pb__ReadDmarcCounts *req,
                            struct buf *meta)
{
    struct key prefix;
    if (!dir_report_valid(req->of)) {
        return ERR_INVAL;
    }
    TRY(dir_report_get(s, p->arena, req->of, &p->answer.reports[p->answer.n_reports++]));
    if (req->of->kind != PB__REPORT__KIND__DMARC) {
        return pb_pack(&p->answer.base, meta);
    }
    p->add = add_row;
    dir_report_rows_key(&prefix, s, req->of);
    return pack_page(p, s, &prefix, pb_slice(req->after), meta);
}

static enum err dmarc_counts_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadDmarcCounts *req = (const Pb__ReadDmarcCounts *)request;
    struct store s = method_store(rc);
    struct key prefix;
    Pb__Report *reports[PAGE_ITEMS_MAX];
    Pb__DmarcRow *rows[PAGE_ITEMS_MAX];
    struct dmarc_counts_page p = {.arena = rc->arena, .answer = PB__READ_DMARC_COUNTS_RESULT__INIT, .add = add_report};
    (void)attach;
    p.answer.reports = reports;
    p.answer.rows = rows;
    if (req->of != NULL) {
        return pack_report(&p, &s, req, meta);
    }
    dir_key(&prefix, &s, DIRECTORY_REPORTS);
    return pack_page(&p, &s, &prefix, pb_slice(req->after), meta);
}

STORAGE_METHOD(dmarc_counts) = {
    .method = METHOD_DMARC_COUNTS,
    .run = dmarc_counts_run,
};
