#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/rpc/queue.h"

struct survey {
    struct verb_queue_counts counts;
    uint32_t shards;
    char (*stopped)[QUEUE_REPLY_BYTES_MAX + 1]; /* the reason, by shard */
};

static void held_print(struct verb *v, const Pb__QueueHeldAccount *held, uint64_t recipients)
{
    char count[48];
    snprintf(count, sizeof(count), "(queued recipients: %" PRIu64 ")", recipients);
    CTL_ROW(v, {CTL_TEXT("user", held->name), .before = "held account: ", .title = "held account"},
            {CTL_TIME_MS("since", held->since_ms), .before = " since "},
            {CTL_TEXT("reason", held->reason), .before = ": "},
            {CTL_TEXT("recipients", count), .before = " ", .only = CTL_LINES},
            {CTL_NUMBER("recipients", recipients), .only = CTL_TABLE | CTL_JSON});
}

static enum err survey_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueStatusResult *r = page;
    struct survey *s = user;
    snprintf(s->stopped[shard.v], sizeof(s->stopped[0]), "%s", r->stopped);
    for (size_t i = 0; i < r->n_held; i++) {
        struct verb_queue_counts counts = {.oldest_ms = 0};
        TRY(verb_queue_count(v, shard, (struct account_id){r->held[i]->account}, &counts));
        held_print(v, r->held[i], counts.recipients[PB__QUEUE_ITEM__STATE__ANY]);
    }
    return OK;
}

static enum err survey_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct survey *s = user;
    TRY(verb_queue_holds(v, shard, survey_page, s));
    return verb_queue_count(v, shard, (struct account_id){0}, &s->counts);
}

static void summary_print(struct verb *v, const struct survey *s)
{
    ctl_out_list(v, "stopped_shards");
    for (uint32_t shard = 1; shard <= s->shards; shard++) {
        if (s->stopped[shard][0] != '\0') {
            CTL_ROW(v, {CTL_NUMBER("shard", shard), .title = "stopped shard"}, {CTL_TEXT("reason", s->stopped[shard])});
        }
    }
    ctl_out_end(v);
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state < VERB_QUEUE_STATES; state++) {
        CTL_FIELDS(v, {CTL_NUMBER(verb_queue_state_name(state), s->counts.recipients[state])});
    }
    CTL_FIELDS(v, {CTL_TIME_MS("oldest", s->counts.oldest_ms)});
}

/* One line for each run of shards with the same reason. */
static void stopped_print(const struct survey *s)
{
    uint32_t first = 1;
    for (uint32_t last = 1; last <= s->shards; last++) {
        if (last < s->shards && strcmp(s->stopped[last], s->stopped[last + 1]) == 0) {
            continue;
        }
        if (s->stopped[last][0] != '\0') {
            printf("stopped: shards %u to %u: ", first, last);
            ctl_text(s->stopped[last]);
            puts(" (see `pillarbox ctl queue start`)");
        }
        first = last + 1;
    }
}

static void summary_lines(const struct survey *s)
{
    const char *before = "recipients: ";
    stopped_print(s);
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state < VERB_QUEUE_STATES; state++) {
        printf("%s%" PRIu64 " %s", before, s->counts.recipients[state], verb_queue_state_name(state));
        before = ", ";
    }
    if (s->counts.oldest_ms != 0) {
        fputs("\noldest: accepted ", stdout);
        verb_queue_time(s->counts.oldest_ms);
    }
    putchar('\n');
}

static enum err survey_init(struct verb *v, struct survey *s)
{
    TRY(verb_shards(v, &s->shards));
    s->stopped = arena_calloc(&v->arena, (size_t)s->shards + 1, sizeof(s->stopped[0]));
    if (s->stopped == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static int queue_status_run(struct verb *v, int argc, char **argv)
{
    struct survey s = {.shards = 0};
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = survey_init(v, &s);
    if (e != OK) {
        return old_fail("queue status", "", e);
    }
    ctl_out_object(v);
    ctl_out_list(v, "held_accounts");
    int status = verb_queue_shards(v, "queue status", survey_shard, &s);
    ctl_out_end(v);
    if (ctl_out_form(v) == CTL_LINES) {
        summary_lines(&s);
    } else {
        summary_print(v, &s);
    }
    ctl_out_end(v);
    return status;
}

VERB(queue_status) = {
    .name = "queue status",
    .old_args = "[--json]",
    .help = "count the queued recipients by state, and name held accounts and stopped shards",
    .old_run = queue_status_run,
};
