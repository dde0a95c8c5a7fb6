#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/schema/usage.pb-c.h"

static bool day_parse(struct slice text, uint64_t *out)
{
    int64_t s;
    if (!calendar_parse(text, CALENDAR_DATE, &s) || s < 0) {
        return false;
    }
    *out = (uint64_t)s / DAY_S;
    return true;
}

static enum err tenant_records_day_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (day_parse(slice_str(text), out)) {
        return OK;
    }
    return verb_refuse(v, p->name, CODED("value.day", "a day must be written like 2030-01-31 (YYYY-MM-DD)"));
}

static const struct verb_param tenant_records_params[] = {
    {"tenant", PARAM_TENANT, PARAM_OPTIONAL_SUBJECT,
     "List only the usage records of the tenant that currently has this name."},
    {"tenant_id", PARAM_NUMBER, PARAM_OPTION,
     "List only the usage records of the tenant with this ID, even if the tenant has been removed.", .label = "ID",
     .min = 1, .excludes = "tenant", .role = ROLE_PROVIDER},
    {"from", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "First day to list, in UTC, such as 2030-01-01.",
     .label = "DAY", .check = tenant_records_day_check},
    {"to", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "Last day to list, in UTC.", .label = "DAY",
     .check = tenant_records_day_check},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell tenant_records_rows[] = {
    {"day", CELL_TEXT, "Day that the usage record covers, in UTC."},
    {"tenant_id", CELL_NUMBER, "ID of the tenant. An ID is never reused for another tenant."},
    {"tenant", CELL_TEXT, "Name of the tenant. After a tenant is removed, a new tenant may reuse its name."},
    {"external_id", CELL_TEXT, "Identifier of the tenant in an external system, such as a billing system."},
    {"mailboxes", CELL_NUMBER, "Highest number of users that the tenant had at one time during the day."},
    {"bytes", CELL_BYTES,
     "Largest measured total size of the tenant's mail during the day. Has no value if no measurement was taken.",
     .title = "size"},
    {"mail_in", CELL_NUMBER, "Number of messages delivered to the tenant's users during the day."},
    {"mail_out", CELL_NUMBER, "Number of messages submitted by the tenant's users during the day."},
    {NULL},
};

static enum err records_tenant_choose(struct verb *v, uint64_t *out)
{
    const Pb__Tenant *t;
    if (verb_is_scoped(v)) {
        *out = verb_principal(v)->tenant_id;
    } else if (verb_given(v, "tenant_id")) {
        *out = verb_number(v, "tenant_id");
    } else if (verb_given(v, "tenant")) {
        TRY(verb_tenant_get(v, verb_text(v, "tenant"), &t));
        *out = t->id;
    }
    return OK;
}

/* A cursor is a day and a tenant's id: "2030-01-31.17". */
static enum err days_choose(struct verb *v, Pb__ReadUsageRecords *req)
{
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    const size_t dot = slice_find(after, '.');
    uint64_t day = verb_number(v, "from");
    req->last_day = verb_given(v, "to") ? (uint32_t)verb_number(v, "to") : UINT32_MAX;
    if (day > req->last_day) {
        return verb_refuse(v, "to", CODED("value.day_order", "the last day must not be before the first day"));
    }
    if (after.n > 0 && (dot == after.n || !day_parse(slice_sub(after, 0, dot), &day) ||
                        slice_u64(slice_sub(after, dot + 1, after.n), &req->after_tenant) != OK)) {
        return verb_refuse(
            v, "after",
            CODED("page.foreign_cursor",
                  "the cursor is not valid for this list; to get the next page, pass the cursor that the "
                  "previous page returned"));
    }
    req->first_day = (uint32_t)day;
    return OK;
}

static const char *day_format(uint32_t day, char out[CALENDAR_TEXT_BYTES])
{
    return calendar_format((int64_t)day * DAY_S, CALENDAR_DATE, out, CALENDAR_TEXT_BYTES);
}

static void record_give(struct verb *v, const Pb__UsageRecord *r)
{
    char day[CALENDAR_TEXT_BYTES];
    VERB_ROW(v, {"day", .text = day_format(r->day, day)}, {"tenant_id", .number = r->tenant},
             {"tenant", .text = r->name}, {"external_id", .text = r->external_id, .none = r->external_id[0] == '\0'},
             {"mailboxes", .number = r->mailboxes}, {"bytes", .number = r->bytes, .none = !r->measured},
             {"mail_in", .number = r->mail_in}, {"mail_out", .number = r->mail_out});
}

static enum err tenant_records_run(struct verb *v)
{
    char day[CALENDAR_TEXT_BYTES];
    char next[VERB_CURSOR_BYTES];
    Pb__ReadUsageRecords req = PB__READ_USAGE_RECORDS__INIT;
    TRY(days_choose(v, &req));
    TRY(verb_require(v, FEATURE_USAGE_RECORDS));
    TRY(records_tenant_choose(v, &req.tenant));
    for (size_t left = verb_page_limit(v); left > 0;) {
        const Pb__ReadUsageRecordsResult *r = NULL;
        req.limit = (uint32_t)size_min(left, VERB_PAGE_ROWS_MAX);
        arena_reset(&v->arena);
        TRY(verb_directory_call(v, rpc_usage_records(&req, &r)));
        for (size_t i = 0; i < r->n_records; i++) {
            record_give(v, r->records[i]);
        }
        if (!r->more) {
            return OK;
        }
        left -= size_min(left, r->n_records);
        req.first_day = r->first_day;
        req.after_tenant = r->after_tenant;
    }
    snprintf(next, sizeof(next), "%s.%" PRIu64, day_format(req.first_day, day), req.after_tenant);
    return verb_next(v, next);
}

VERB(tenant_records) = {
    .name = "tenant records",
    .group = GROUP_CUSTOMERS,
    .help = "list daily usage records for the last 13 months: each tenant's mailboxes, stored size, and messages in "
            "and out",
    .params = tenant_records_params,
    .rows = tenant_records_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = tenant_records_run,
    .route = "GET /v1/usage-records",
    .role = ROLE_TENANT,
};
