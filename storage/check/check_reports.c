/* The reports that wait in the directory: each can be read, its rows add up, and no row is without its report. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/reports.h"

struct reports_walk {
    struct check_run *run;
    uint64_t rows, rows_of_reports;
    uint64_t messages; /* in the rows of the report at hand */
};

static enum err dmarc_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct reports_walk *w = ctx;
    Pb__DmarcRow *row;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    (void)prefix;
    (void)rest;
    w->rows_of_reports++;
    TRY(dir_report_row_decode(value, &arena, &row));
    w->messages += row->messages;
    return OK;
}

static enum err report_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct reports_walk *w = ctx;
    Pb__Report *report;
    struct key rows;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_report_decode(rest, value, &arena, &report));
    if (report->kind != PB__REPORT__KIND__DMARC) {
        return OK;
    }
    w->messages = 0;
    dir_report_rows_key(&rows, &w->run->store, report);
    TRY(check_walk(w->run, &rows, w, dmarc_row));
    if (w->messages + report->omitted != report->count) {
        check_problem_row(w->run, prefix, rest,
                          "the counts in the rows of a DMARC report do not add up to the report's totals");
    }
    return OK;
}

static enum err count_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct reports_walk *w = ctx;
    (void)prefix;
    (void)rest;
    (void)value;
    w->rows++;
    return OK;
}

static enum err room_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct reports_walk *w = ctx;
    if (rest.n != sizeof(uint32_t) + sizeof(uint16_t) || value.n != sizeof(uint64_t)) {
        check_problem_row(w->run, prefix, rest, "the stored total size of the DMARC reports cannot be read");
    }
    return OK;
}

enum err check_reports(struct check_run *r)
{
    struct reports_walk w = {.run = r};
    struct key prefix;
    dir_key(&prefix, &r->store, DIRECTORY_REPORT_ROOM);
    TRY(check_walk(r, &prefix, &w, room_row));
    dir_key(&prefix, &r->store, DIRECTORY_REPORTS);
    TRY(check_walk(r, &prefix, &w, report_row));
    dir_key(&prefix, &r->store, DIRECTORY_REPORT_ROWS);
    TRY(check_walk(r, &prefix, &w, count_row));
    if (w.rows != w.rows_of_reports) {
        check_problem(r, &prefix, "rows belong to a DMARC report that does not exist");
    }
    return OK;
}
