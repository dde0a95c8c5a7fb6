#include "frontend/relay/client/relay_status.h"

#include "frontend/relay/client/relay_reply.h"

static char *clean_copy(struct arena *arena, const char *text)
{
    char clean[QUEUE_REPLY_BYTES_MAX + 1];
    clean[0] = '\0';
    relay_text_append(clean, slice_str(text));
    return arena_strdup(arena, clean);
}

Pb__QueueReply *relay_status_reply(struct arena *arena, const char *status, const char *text, const char *host,
                                   bool remote)
{
    static Pb__QueueReply lost = {.base = PROTOBUF_C_MESSAGE_INIT(&pb__queue_reply__descriptor),
                                  .status = "4.3.0",
                                  .text = "there was no memory for the reply",
                                  .host = ""};
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    reply.status = clean_copy(arena, status);
    reply.text = clean_copy(arena, text);
    reply.host = clean_copy(arena, host);
    reply.remote = remote;
    Pb__QueueReply *copy = arena_dup(arena, &reply, sizeof(reply));
    if (copy == NULL || reply.status == NULL || reply.text == NULL || reply.host == NULL) {
        return &lost;
    }
    return copy;
}

/* Which of two statuses to keep. A deferral beats a failure that is not final, since that server may take the mail
 * later. A server's own reply tells the sender more than the news that the next server was silent. */
static int precedence(const struct relay_rcpt_status *status)
{
    if (status->final) {
        return 3;
    }
    if (status->reply == NULL || status->result == RELAY_FAILED) {
        return 0;
    }
    return 1 + status->reply->remote;
}

void relay_status_set(struct relay_statuses *all, size_t rcpt, struct relay_rcpt_status status)
{
    if (!all->rcpts[rcpt].final && precedence(&status) >= precedence(&all->rcpts[rcpt])) {
        all->rcpts[rcpt] = status;
        all->delivered = all->delivered || status.result == RELAY_DELIVERED;
    }
}

void relay_status_set_all(struct relay_statuses *all, const char *status, const char *text, const char *host,
                          bool remote)
{
    Pb__QueueReply *reply = relay_status_reply(all->arena, status, text, host, remote);
    struct relay_rcpt_status each = {.result = reply->status[0] == '5' ? RELAY_FAILED : RELAY_DEFERRED, .reply = reply};
    for (size_t i = 0; i < all->n; i++) {
        relay_status_set(all, i, each);
    }
}

size_t relay_status_count_final(const struct relay_statuses *all)
{
    size_t n = 0;
    for (size_t i = 0; i < all->n; i++) {
        n += all->rcpts[i].final;
    }
    return n;
}

void relay_status_clear(struct relay_statuses *all)
{
    all->ipv6_refused = false;
    memset(all->rcpts, 0, all->n * sizeof(*all->rcpts));
}
