#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_queue.h"
#include "proto/rpc/queue.h"

struct survey {
    bool json;
    struct ctl_queue_counts counts;
    size_t n_held;
    uint32_t shards;
    char (*stopped)[QUEUE_REPLY_BYTES_MAX + 1]; /* the reason, by shard */
};

static void held_print(struct survey *s, const Pb__QueueHeldAccount *held, uint64_t recipients)
{
    ctl_json_next(s->json, s->n_held++);
    if (s->json) {
        printf("{\"recipients\":%" PRIu64, recipients);
        ctl_json_field("user", held->name);
        ctl_json_field("reason", held->reason);
        ctl_queue_time_json("since", held->since_ms);
        putchar('}');
        return;
    }
    fputs("held account: ", stdout);
    ctl_text(held->name);
    fputs(" since ", stdout);
    ctl_queue_time(held->since_ms);
    fputs(": ", stdout);
    ctl_text(held->reason);
    printf(" (queued recipients: %" PRIu64 ")\n", recipients);
}

static enum err survey_page(struct ctl *c, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueStatusResult *r = page;
    struct survey *s = user;
    snprintf(s->stopped[shard.v], sizeof(s->stopped[0]), "%s", r->stopped);
    for (size_t i = 0; i < r->n_held; i++) {
        struct ctl_queue_counts counts = {.oldest_ms = 0};
        TRY(ctl_queue_count(c, shard, (struct account_id){r->held[i]->account}, &counts));
        held_print(s, r->held[i], counts.recipients[PB__QUEUE_ITEM__STATE__ANY]);
    }
    return OK;
}

static enum err survey_shard(struct ctl *c, struct shard_id shard, void *user)
{
    struct survey *s = user;
    TRY(ctl_queue_holds(c, shard, survey_page, s));
    return ctl_queue_count(c, shard, (struct account_id){0}, &s->counts);
}

static void summary_json(const struct survey *s)
{
    size_t n = 0;
    ctl_json_end(true, s->n_held);
    fputs(",\"stopped_shards\":", stdout);
    for (uint32_t shard = 1; shard <= s->shards; shard++) {
        if (s->stopped[shard][0] != '\0') {
            ctl_json_next(true, n++);
            printf("{\"shard\":%u", shard);
            ctl_json_field("reason", s->stopped[shard]);
            putchar('}');
        }
    }
    ctl_json_end(true, n);
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state < CTL_QUEUE_STATES; state++) {
        printf(",\"%s\":%" PRIu64, ctl_queue_state_name(state), s->counts.recipients[state]);
    }
    ctl_queue_time_json("oldest", s->counts.oldest_ms);
    puts("}");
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

static void summary_print(const struct survey *s)
{
    const char *before = "recipients: ";
    stopped_print(s);
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state < CTL_QUEUE_STATES; state++) {
        printf("%s%" PRIu64 " %s", before, s->counts.recipients[state], ctl_queue_state_name(state));
        before = ", ";
    }
    if (s->counts.oldest_ms != 0) {
        fputs("\noldest: accepted ", stdout);
        ctl_queue_time(s->counts.oldest_ms);
    }
    putchar('\n');
}

static enum err survey_init(struct ctl *c, struct survey *s)
{
    TRY(ctl_shards(c, &s->shards));
    s->stopped = arena_calloc(&c->arena, (size_t)s->shards + 1, sizeof(s->stopped[0]));
    if (s->stopped == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static int queue_status_run(struct ctl *c, int argc, char **argv)
{
    struct survey s = {.json = ctl_out_form(c) == CTL_JSON};
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = survey_init(c, &s);
    if (e != OK) {
        return ctl_fail("queue status", "", e);
    }
    if (s.json) {
        fputs("{\"held_accounts\":", stdout);
    }
    int status = ctl_queue_shards(c, "queue status", survey_shard, &s);
    if (s.json) {
        summary_json(&s);
    } else {
        summary_print(&s);
    }
    return status;
}

CTL_CMD(queue_status) = {
    .name = "queue status",
    .args = "[--json]",
    .help = "count the queued recipients by state, and name held accounts and stopped shards",
    .run = queue_status_run,
};
