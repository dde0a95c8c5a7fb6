#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "storage/queue/queue_filter.h"

/* Lines are printed as they come, so the widths are fixed. */
#define ID_WIDTH 16
#define ADDRESS_WIDTH 28

static void recipient_row(const Pb__QueueItem *item, const char *recipient)
{
    char why[VERB_QUEUE_REPLY_BYTES];
    ctl_text_padded(item->message->id, ID_WIDTH);
    verb_queue_time(item->accepted_ms);
    printf("  %-7s  ", verb_queue_state_name(item->state));
    ctl_text_padded(verb_queue_sender(queue_filter_sender(item->message)), ADDRESS_WIDTH);
    ctl_text_padded(recipient, ADDRESS_WIDTH);
    ctl_text(verb_queue_why(item, why));
    putchar('\n');
}

static void parcel_rows(const Pb__QueueItem *item, size_t n_before)
{
    if (n_before == 0) {
        printf("%-*s  %-19s  %-7s  %-*s  %-*s  WHY\n", ID_WIDTH, "ID", "ACCEPTED", "STATE", ADDRESS_WIDTH, "FROM",
               ADDRESS_WIDTH, "TO");
    }
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        recipient_row(item, item->parcel->rcpts[i]->address);
    }
}

static int queue_list_run(struct verb *v, int argc, char **argv)
{
    Pb__QueueFilter filter;
    size_t n;
    int status = verb_queue_filter(v, "queue list", argc, argv, &filter);
    if (status != 0) {
        return status;
    }
    return verb_queue_print(v, "queue list", &filter, ctl_out_form(v) == CTL_LINES ? parcel_rows : NULL, &n);
}

VERB(queue_list) = {
    .name = "queue list",
    .old_args = "[ID] " VERB_QUEUE_FILTERS " [--json]",
    .help = "list the mail that has not left yet, and why; states: ready, waiting, sending, held, notice",
    .old_run = queue_list_run,
};
