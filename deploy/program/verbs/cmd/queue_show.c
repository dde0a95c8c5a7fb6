#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/rpc/queue.h"
#include "storage/queue/queue_filter.h"

#define NAME_WIDTH 12

static void text_line(const char *name, const char *text)
{
    if (text[0] != '\0') {
        ctl_text_padded(name, NAME_WIDTH);
        ctl_text(text);
        putchar('\n');
    }
}

static void time_line(const char *name, uint64_t ms)
{
    ctl_text_padded(name, NAME_WIDTH);
    verb_queue_time(ms);
    putchar('\n');
}

static void message_lines(const Pb__QueueItem *item)
{
    const Pb__QueueMessage *m = item->message;
    text_line("id", m->id);
    time_line("accepted", item->accepted_ms);
    text_line("user", m->tenant);
    text_line("from", verb_queue_sender(queue_filter_sender(m)));
    if (m->sender[0] != '\0') {
        text_line("sent as", m->reverse_path);
    }
    text_line("envelope id", m->envid);
    printf("%-*s  %u bytes\n", NAME_WIDTH, "size", item->size);
}

static void parcel_lines(const Pb__QueueItem *item, size_t n_before)
{
    char reply[VERB_QUEUE_REPLY_BYTES];
    if (n_before > 0) {
        putchar('\n');
    }
    message_lines(item);
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        text_line("to", item->parcel->rcpts[i]->address);
    }
    if (item->parcel->site == queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME))) {
        text_line("site", QUEUE_SITE_LOCAL_NAME);
    } else {
        printf("%-*s  %016" PRIx64 "\n", NAME_WIDTH, "site", item->parcel->site);
    }
    text_line("state", verb_queue_state_name(item->state));
    text_line(item->account_held ? "account held" : "reason", item->held);
    printf("%-*s  %u\n", NAME_WIDTH, "attempts", item->ref->attempt);
    text_line("last attempt", verb_queue_reply(item->parcel->reply, reply));
    if (item->state == PB__QUEUE_ITEM__STATE__WAITING) {
        time_line("next attempt", item->due_ms);
    }
    time_line("expires", item->expires_ms);
}

static int queue_show_run(struct verb *v, int argc, char **argv)
{
    Pb__QueueFilter filter;
    size_t n;
    if (argc == 0) {
        return CTL_USAGE;
    }
    int status = verb_queue_filter(v, "queue show", argc, argv, &filter);
    if (status != 0) {
        return status;
    }
    status = verb_queue_print(v, "queue show", &filter, ctl_out_form(v) == CTL_JSON ? NULL : parcel_lines, &n);
    if (status == 0 && n == 0) {
        return old_fail_why("queue show", slice_str(VERB_QUEUE_NO_MESSAGE), ERR_NOTFOUND);
    }
    return status;
}

VERB(queue_show) = {
    .name = "queue show",
    .old_args = "(ID | FILTER...) [--json]",
    .help = "show queued mail in full: envelope, last reply, next attempt, expiry (filters: see `queue list`)",
    .old_run = queue_show_run,
};
