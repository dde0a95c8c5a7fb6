#include "frontend/report/report_queue.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/backend/any_shard.h"
#include "frontend/mail/submit_text.h"
#include "proto/base/bytes.h"
#include "proto/mail/queue.h"

void report_mail_id(const Pb__Report *head, char out[REPORT_MAIL_ID_BYTES])
{
    struct u128 key = report_key(head);
    (void)snprintf(out, REPORT_MAIL_ID_BYTES, "%016" PRIx64, get_be64(key.b));
}

enum err report_queue_put(const struct report_queue *q, const Pb__Report *head, const struct report_addresses *to,
                          struct slice mail, struct arena *arena)
{
    const struct u128 key = report_key(head);
    char id[REPORT_MAIL_ID_BYTES];
    report_mail_id(head, id);
    const struct submit_text t = {.kind = OUTGOING_REPORT,
                                  .id = id,
                                  .reverse_path = q->author->address,
                                  .originator = q->author->address,
                                  .author = q->author->address,
                                  .to = to->list,
                                  .n_to = to->n,
                                  .text = mail,
                                  .flags = head->kind == PB__REPORT__KIND__TLS ? QUEUE_FLAG_TLS_OPTIONAL : 0,
                                  .commit_shard = {.shard = any_shard_for(q->backend, get_be64(key.b)), .stays = true},
                                  .request_id = &key,
                                  .remember_s = REPORT_REMEMBERED_S};
    return submit_text(q->submit, &t, arena);
}
