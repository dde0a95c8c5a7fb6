#include "frontend/report/report_read.h"

#include "proto/base/scope.h"

#define PAGE_ARENA_BYTES (4 * 1024 * 1024)

static enum err read_page(const struct report_source *from, const Pb__Report *of, ProtobufCBinaryData after,
                          struct arena *arena, const Pb__ReadDmarcCountsResult **out)
{
    Pb__ReadDmarcCounts read = PB__READ_DMARC_COUNTS__INIT;
    read.of = (Pb__Report *)of;
    read.after = after;
    return from->call(from->user, rpc_dmarc_counts(&read, out), arena);
}

/* Moves `after` on; it is empty behind the last page. */
static enum err visit_page(const struct report_source *from, struct buf *after, report_visit visit, void *user)
{
    const Pb__ReadDmarcCountsResult *page;
    SCOPED_ARENA(arena, PAGE_ARENA_BYTES);
    TRY(read_page(from, NULL, (ProtobufCBinaryData){after->len, (uint8_t *)buf_slice(after).p}, &arena, &page));
    for (size_t i = 0; i < page->n_reports; i++) {
        TRY(visit(page->reports[i], user));
    }
    buf_reset(after);
    return buf_append(after, page->next.data, page->next.len);
}

enum err report_read_list(const struct report_source *from, report_visit visit, void *user)
{
    SCOPED_BUF(after, PAGE_ARENA_BYTES);
    do {
        TRY(visit_page(from, &after, visit, user));
    } while (after.len > 0);
    return OK;
}

/* Moves the pointers that were collected into the arena; NULL without memory. */
static void *keep_list(const struct buf *pointers, struct arena *arena, size_t *out_n)
{
    *out_n = pointers->len / sizeof(void *);
    return arena_dup(arena, buf_slice(pointers).p, pointers->len);
}

static enum err read_rows(const struct report_source *from, const Pb__Report *which, struct arena *arena,
                          struct report *r)
{
    ProtobufCBinaryData after = {.len = 0};
    SCOPED_BUF(rows, REPORT_ARENA_BYTES);
    do {
        const Pb__ReadDmarcCountsResult *page;
        TRY(read_page(from, which, after, arena, &page));
        if (page->n_reports != 1) {
            return ERR_HERE(ERR_CORRUPT);
        }
        r->head = page->reports[0];
        TRY(buf_append(&rows, page->rows, page->n_rows * sizeof(void *)));
        after = page->next;
    } while (after.len > 0);
    r->rows = keep_list(&rows, arena, &r->n_rows);
    TRY_ALLOC(r->rows);
    return OK;
}

static enum err read_counts(const struct report_source *from, struct arena *arena, struct report *r)
{
    Pb__ReadTlsCounts read = PB__READ_TLS_COUNTS__INIT;
    SCOPED_BUF(counts, REPORT_ARENA_BYTES);
    read.day = r->head->day;
    read.domain = r->head->domain;
    do {
        const Pb__ReadTlsCountsResult *page = NULL;
        TRY(from->call(from->user, rpc_tls_counts(&read, &page), arena));
        TRY(buf_append(&counts, page->counts, page->n_counts * sizeof(void *)));
        read.after = page->next;
    } while (read.after.len > 0);
    r->counts = keep_list(&counts, arena, &r->n_counts);
    TRY_ALLOC(r->counts);
    return OK;
}

enum err report_read(const struct report_source *from, const Pb__Report *which, struct arena *arena, struct report *out)
{
    struct report r = {.head = NULL};
    TRY(read_rows(from, which, arena, &r));
    if (which->kind == PB__REPORT__KIND__TLS) {
        TRY(read_counts(from, arena, &r));
    }
    *out = r;
    return OK;
}
