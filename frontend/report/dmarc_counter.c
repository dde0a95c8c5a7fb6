#include "frontend/report/dmarc_counter.h"

#include "frontend/backend/report_counter.h"
#include "frontend/report/dmarc_row.h"
#include "proto/base/mem.h"

#define SUMS_BYTES_MAX (16 * 1024 * 1024)

METRIC_COUNTER(
    metric_dropped, "pillarbox_report_dmarc_dropped_total",
    "Number of messages missing from DMARC reports because their counts could not be stored in the directory shard.");

struct dmarc_counter {
    struct report_counter *sums;
    const char *sender;
};

static void set_messages(ProtobufCMessage *count, uint64_t number)
{
    ((Pb__DmarcCount *)count)->row->messages = number;
}

static struct method_call make_call(ProtobufCMessage **counts, size_t n, struct arena *arena)
{
    Pb__OpDmarcCount op = PB__OP_DMARC_COUNT__INIT;
    op.counts = (Pb__DmarcCount **)counts;
    op.n_counts = n;
    return rpc_dmarc_count(arena_dup(arena, &op, sizeof(op)));
}

enum err dmarc_counter_open(struct backend *b, const char *sender, uint64_t every_ms, struct dmarc_counter **out)
{
    const struct report_counter_config cfg = {.backend = b,
                                              .every_ms = every_ms,
                                              .bytes_max = SUMS_BYTES_MAX,
                                              .dropped = &metric_dropped,
                                              .method = METHOD_DMARC_COUNT,
                                              .count_type = &pb__dmarc_count__descriptor,
                                              .set_number = set_messages,
                                              .make_call = make_call};
    struct report_counter *sums;
    TRY(report_counter_open(&cfg, &sums));
    struct dmarc_counter *t = mem_alloc(sizeof(*t));
    if (t == NULL) {
        report_counter_close(sums);
        return ERR_NOMEM;
    }
    *t = (struct dmarc_counter){.sums = sums, .sender = sender};
    *out = t;
    return OK;
}

void dmarc_counter_close(struct dmarc_counter *t)
{
    if (t != NULL) {
        report_counter_close(t->sums);
        mem_free(t);
    }
}

void dmarc_counter_add(struct dmarc_counter *t, const struct dmarc_event *event)
{
    struct dmarc_row row;
    if (t != NULL && dmarc_row_wanted(event, t->sender)) {
        dmarc_row_make(event, report_counter_day(t->sums), &row);
        report_counter_add(t->sums, &row.count.base);
    }
}
