#include "frontend/smtp/session/smtp_refusals.h"

#include "frontend/backend/report_counter.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/message/mail_address.h"

#define STORE_EVERY_MS 2000
#define WAITING_BYTES_MAX (1024 * 1024)
#define SHARES 64 /* domains are spread over these by their hash */
#define SHARE_EVENTS 60
#define SHARE_MS 60000

METRIC_COUNTER(metric_untraced, "pillarbox_smtp_untraced_refusals_total",
               "Number of refusals that could not be recorded in the message trace. The mail log still has them.");

struct smtp_refusals {
    struct report_counter *waiting;
    uint64_t shares[SHARES]; /* atomic: the minute, and in the low 32 bits its events */
};

/* Equal events are stored once. */
static void repeats_ignore(ProtobufCMessage *event, uint64_t number)
{
    (void)event;
    (void)number;
}

static struct method_call trace_add_make(ProtobufCMessage **events, size_t n, struct arena *arena)
{
    Pb__OpTraceAdd op = PB__OP_TRACE_ADD__INIT;
    op.events = (Pb__TraceEvent **)events;
    op.n_events = n;
    return rpc_trace_add(arena_dup(arena, &op, sizeof(op)));
}

enum err smtp_refusals_open(struct backend *b, struct smtp_refusals **out)
{
    const struct report_counter_config cfg = {.backend = b,
                                              .every_ms = STORE_EVERY_MS,
                                              .bytes_max = WAITING_BYTES_MAX,
                                              .dropped = &metric_untraced,
                                              .method = METHOD_TRACE_ADD,
                                              .count_type = &pb__trace_event__descriptor,
                                              .set_number = repeats_ignore,
                                              .make_call = trace_add_make};
    struct smtp_refusals *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    enum err e = report_counter_open(&cfg, &r->waiting);
    if (e != OK) {
        mem_free(r);
        return e;
    }
    *out = r;
    return OK;
}

void smtp_refusals_close(struct smtp_refusals *r)
{
    if (r != NULL) {
        report_counter_close(r->waiting);
        mem_free(r);
    }
}

/* Threads that meet at a new minute may let a few more through. */
static bool share_take(struct smtp_refusals *r, const char *domain)
{
    uint64_t *share = &r->shares[hash_table_key(domain, strlen(domain)) % SHARES];
    const uint64_t minute = clock_mono_ms(clock_system()) / SHARE_MS;
    if (__atomic_load_n(share, __ATOMIC_RELAXED) >> 32 != minute) {
        __atomic_store_n(share, minute << 32, __ATOMIC_RELAXED);
    }
    return (uint32_t)__atomic_fetch_add(share, 1, __ATOMIC_RELAXED) < SHARE_EVENTS;
}

void smtp_refusals_add(struct smtp_refusals *r, const Pb__TraceEvent *event)
{
    if (share_take(r, mail_address_domain(event->recipients[0]))) {
        report_counter_add(r->waiting, &event->base);
    } else {
        metric_inc(&metric_untraced);
    }
}
