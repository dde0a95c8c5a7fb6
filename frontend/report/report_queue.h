/* Sends the mail of a report, once however many frontends try. */
#pragma once

#include "frontend/mail/policy/submit_config.h"
#include "frontend/report/report.h"
#include "frontend/report/report_address.h"

/* So long storage knows that a report's mail was queued. An older report is not sent. */
#define REPORT_REMEMBERED_S (14u * 24 * 3600)
#define REPORT_MAIL_ID_BYTES 17

struct report_queue {
    struct backend *backend;
    const struct submit_config *submit;
    const struct report_author *author;
};

/* What the mail log and `ctl trace` call the mail. */
void report_mail_id(const Pb__Report *head, char out[REPORT_MAIL_ID_BYTES]);

/* Blocks the fiber. Any frontend sends a report to the same shard under the same request id, so storage takes it once
 * within its dedupe window. ERR_AUTH: the author's domain has no key that signs. ERR_NOTFOUND: all addresses are ours,
 * and nobody has them. Also fails as backend_call does. */
MUST_CHECK enum err report_queue_put(const struct report_queue *q, const Pb__Report *head,
                                     const struct report_addresses *to, struct slice mail, struct arena *arena);
