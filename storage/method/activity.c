#include "storage/method/activity.h"

#include <pthread.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/rpc/transport/frame.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/mailbox/pb.h"

#define RESULT_RECIPIENTS_TAG ((1 << 3) | 2) /* of OpDeliverResult and OpSendResult */
#define STATUS_MAILBOX_TAG (2 << 3)          /* of DeliverStatus; it comes first if there is no error */
#define REPORT_ARENA_BYTES (16 * RPC_FRAME_BYTES_MAX)

/* The counters of a step. */
enum {
    COUNT_DELIVERED,
    COUNT_SENT,
    COUNT_WRITES,
    COUNT_READS = COUNT_WRITES + ACTIVITY_BUCKETS,
    COUNTS = COUNT_READS + ACTIVITY_BUCKETS,
};

struct activity_step {
    uint64_t number;         /* atomic: steps since 1970 */
    uint64_t counts[COUNTS]; /* atomic */
};

struct activity {
    pthread_mutex_t lock; /* for giving a place of the ring to a new step */
    struct activity_step ring[ACTIVITY_STEPS];
};

enum err activity_new(struct activity **out)
{
    struct activity *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    (void)pthread_mutex_init(&a->lock, NULL);
    *out = a;
    return OK;
}

void activity_free(struct activity *a)
{
    if (a != NULL) {
        (void)pthread_mutex_destroy(&a->lock);
        mem_free(a);
    }
}

/* --- counting --- */

static void activity_step_begin(struct activity *a, struct activity_step *step, uint64_t number)
{
    (void)pthread_mutex_lock(&a->lock);
    if (__atomic_load_n(&step->number, __ATOMIC_RELAXED) != number) {
        for (size_t i = 0; i < COUNTS; i++) {
            __atomic_store_n(&step->counts[i], 0, __ATOMIC_RELAXED);
        }
        __atomic_store_n(&step->number, number, __ATOMIC_RELEASE);
    }
    (void)pthread_mutex_unlock(&a->lock);
}

static void activity_add(struct activity *a, uint64_t wall_ms, size_t counter, uint64_t n)
{
    const uint64_t number = wall_ms / ACTIVITY_STEP_MS;
    struct activity_step *step = &a->ring[number % ACTIVITY_STEPS];
    if (__atomic_load_n(&step->number, __ATOMIC_ACQUIRE) != number) {
        activity_step_begin(a, step, number);
    }
    (void)__atomic_fetch_add(&step->counts[counter], n, __ATOMIC_RELAXED);
}

static size_t duration_bucket(uint64_t us)
{
    size_t i = 0;
    while (i + 1 < ACTIVITY_BUCKETS && us > (uint64_t)ACTIVITY_BUCKET_US_MIN << i) {
        i++;
    }
    return i;
}

void activity_count_read(struct activity *a, uint64_t wall_ms, uint64_t us)
{
    activity_add(a, wall_ms, COUNT_READS + duration_bucket(us), 1);
}

void activity_count_write(struct activity *a, uint64_t wall_ms, uint64_t us)
{
    activity_add(a, wall_ms, COUNT_WRITES + duration_bucket(us), 1);
}

/* It runs for each delivery on the volume's thread, so it unpacks nothing. */
static uint64_t copies_stored(struct slice result)
{
    struct reader r = reader_make(result);
    uint64_t n = 0;
    while (reader_left(&r) > 0 && reader_varint(&r) == RESULT_RECIPIENTS_TAG) {
        const struct slice status = reader_bytes(&r, reader_varint(&r));
        n += status.n > 0 && status.p[0] == STATUS_MAILBOX_TAG;
    }
    return n;
}

static uint64_t recipients_sent(struct slice request)
{
    ProtobufCMessage *message;
    uint64_t n = 0;
    SCOPED_ARENA(arena, REPORT_ARENA_BYTES);
    if (pb_unpack(&pb__op_queue_report__descriptor, request, &arena, &message) != OK) {
        return 0;
    }
    const Pb__OpQueueReport *report = (const Pb__OpQueueReport *)(const void *)message;
    for (size_t i = 0; i < report->n_results; i++) {
        for (size_t k = 0; k < report->results[i]->n_outcomes; k++) {
            const Pb__QueueOutcome *outcome = report->results[i]->outcomes[k];
            n += outcome->result == PB__QUEUE_OUTCOME__RESULT__DELIVERED ? outcome->n_rcpts : 0;
        }
    }
    return n;
}

void activity_count_mail(struct activity *a, uint64_t wall_ms, unsigned method, struct slice request,
                         struct slice result)
{
    if (method == METHOD_DELIVER || method == METHOD_SEND) {
        activity_add(a, wall_ms, COUNT_DELIVERED, copies_stored(result));
    } else if (method == METHOD_QUEUE_REPORT) {
        activity_add(a, wall_ms, COUNT_SENT, recipients_sent(request));
    }
}

/* --- reading --- */

static enum err sample_make(const struct activity_step *step, uint64_t number, struct arena *arena,
                            Pb__HistorySample **out)
{
    Pb__HistorySample *sample = arena_alloc(arena, sizeof(*sample));
    uint64_t *counts = arena_calloc(arena, COUNTS, sizeof(*counts));
    if (sample == NULL || counts == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < COUNTS; i++) {
        counts[i] = __atomic_load_n(&step->counts[i], __ATOMIC_RELAXED);
    }
    pb__history_sample__init(sample);
    sample->ms = number * ACTIVITY_STEP_MS;
    sample->delivered = counts[COUNT_DELIVERED];
    sample->sent = counts[COUNT_SENT];
    sample->writes = counts + COUNT_WRITES;
    sample->reads = counts + COUNT_READS;
    sample->n_writes = sample->n_reads = ACTIVITY_BUCKETS;
    *out = sample;
    return OK;
}

enum err activity_report(struct activity *a, uint64_t wall_ms, struct arena *arena, Pb__ReadHistoryResult *out)
{
    const uint64_t now = wall_ms / ACTIVITY_STEP_MS;
    out->now_ms = wall_ms;
    out->n_samples = 0;
    out->samples = arena_calloc(arena, ACTIVITY_STEPS, sizeof(Pb__HistorySample *));
    TRY_ALLOC(out->samples);
    for (size_t i = 0; i < ACTIVITY_STEPS; i++) {
        const uint64_t number = __atomic_load_n(&a->ring[i].number, __ATOMIC_ACQUIRE);
        if (number != 0 && number <= now && now - number < ACTIVITY_STEPS) {
            TRY(sample_make(&a->ring[i], number, arena, &out->samples[out->n_samples++]));
        }
    }
    return OK;
}
