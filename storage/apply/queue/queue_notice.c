#include "storage/apply/queue/queue_notice.h"

#define NOTICE_WAIT_MS 30000

enum err queue_text(struct op_context *ox, const char *text, size_t bytes_max, char **out)
{
    size_t n = strnlen(text, bytes_max);
    while (n > 0 && ((uint8_t)text[n] & 0xc0) == 0x80) {
        n--;
    }
    char *copy = arena_slice_str(ox->arena, slice_make(text, n));
    TRY_ALLOC(copy);
    for (size_t i = 0; i < n; i++) {
        if ((uint8_t)copy[i] < ' ' || copy[i] == 0x7f) {
            copy[i] = ' ';
        }
    }
    *out = copy;
    return OK;
}

enum err queue_reply_new(struct op_context *ox, const char *status, const char *text, Pb__QueueReply **out)
{
    Pb__QueueReply *reply = arena_alloc(ox->arena, sizeof(*reply));
    TRY_ALLOC(reply);
    pb__queue_reply__init(reply);
    TRY(queue_text(ox, status, PARCEL_STATUS_BYTES_MAX, &reply->status));
    TRY(queue_text(ox, text, QUEUE_REPLY_BYTES_MAX, &reply->text));
    *out = reply;
    return OK;
}

enum err queue_reply_copy(struct op_context *ox, const Pb__QueueReply *reply, const char *status, Pb__QueueReply **out)
{
    Pb__QueueReply *copy;
    if (reply == NULL) {
        return queue_reply_new(ox, status, "", out);
    }
    if (reply->status[0] != '\0') {
        status = reply->status;
    }
    TRY(queue_reply_new(ox, status, reply->text, &copy));
    TRY(queue_text(ox, reply->host, PARCEL_NAME_BYTES_MAX, &copy->host));
    copy->remote = reply->remote;
    *out = copy;
    return OK;
}

bool queue_notice_wanted(const Pb__QueueMessage *message, uint32_t notify, Pb__QueueAction action)
{
    bool null_sender = message->reverse_path[0] == '\0' && message->sender[0] == '\0';
    if (null_sender || (message->flags & QUEUE_FLAG_NO_DSN) != 0 || (notify & QUEUE_NOTIFY_NEVER) != 0) {
        return false;
    }
    if (action == PB__QUEUE_ACTION__ACTION_FAILED) {
        return notify == 0 || (notify & QUEUE_NOTIFY_FAILURE) != 0;
    }
    if (action == PB__QUEUE_ACTION__ACTION_DELAYED) {
        return notify == 0 || (notify & QUEUE_NOTIFY_DELAY) != 0;
    }
    bool timed = message->deliver_by_ms != 0 || (message->flags & QUEUE_FLAG_BY_TRACE) != 0; /* RFC 2852, 4.1.4 */
    return (timed && action == PB__QUEUE_ACTION__ACTION_RELAYED) || (notify & QUEUE_NOTIFY_SUCCESS) != 0;
}

enum err queue_notice_add(struct queue_mail *m, const Pb__QueueParcel *content)
{
    struct parcel_row row = {
        .state = PARCEL_WAITING,
        .priority = PARCEL_PRIORITY_ORDINARY,
        .site = QUEUE_SITE_NOTICES,
        .due_ms = m->q->now_ms + NOTICE_WAIT_MS,
        .expires_ms = m->q->now_ms + QUEUE_NOTICE_LIFETIME_MS,
    };
    return queue_mail_add(m, row, content);
}
