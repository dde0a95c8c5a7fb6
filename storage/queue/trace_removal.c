#include "storage/queue/trace_removal.h"

#include <string.h>

#include "proto/mail/trace_id.h"
#include "proto/message/address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define RECEIVED_ID_MARK "\r\n\tid " /* frontend/smtp/syntax/smtp_trace.c writes it. */
#define REMOVAL_TEXT_BYTES_MAX 255

static struct slice removal_field(struct slice header, const char *wanted)
{
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&header, &name, &value, &line)) {
        if (slice_ieq_str(name, wanted)) {
            return value;
        }
    }
    return slice_str("");
}

static struct slice removal_queue_id(struct slice received)
{
    const uint8_t *mark = memmem(received.p, received.n, RECEIVED_ID_MARK, strlen(RECEIVED_ID_MARK));
    if (mark == NULL) {
        return slice_str("");
    }
    struct slice id = slice_sub(received, (size_t)(mark - received.p) + strlen(RECEIVED_ID_MARK), received.n);
    id = slice_sub(id, 0, slice_find(id, ';'));
    return slice_sub(id, 0, slice_find(id, '\r'));
}

/* Leaves *io as it is unless the text is short, printable UTF-8. */
static enum err removal_text_set(struct arena *arena, struct slice text, char **io)
{
    enum utf8_stop stop;
    if (text.n > REMOVAL_TEXT_BYTES_MAX || utf8_valid_bytes(text, &stop) < text.n) {
        return OK;
    }
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] < ' ' || text.p[i] == 0x7f) {
            return OK;
        }
    }
    *io = arena_slice_str(arena, text);
    TRY_ALLOC(*io);
    return OK;
}

static enum err removal_author_set(struct arena *arena, struct slice from, char **io)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * TRACE_FROM_BYTES_MAX];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(from);
    msg_address_init(&a, memory, TRACE_FROM_BYTES_MAX);
    do {
        if (!msg_address_next(&lex, &a)) {
            return OK;
        }
    } while (!a.has_at);
    const struct slice local = msg_text_slice(&a.mailbox);
    const struct slice domain = msg_text_slice(&a.host);
    const char *address =
        arena_printf(arena, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n, (const char *)domain.p);
    TRY_ALLOC(address);
    return removal_text_set(arena, slice_str(address), io);
}

/* The recipient decides who sees the event, so it comes from the row and not from the header, which a user can write.
 */
enum err trace_removal_describe(const struct email_row *email, struct slice header, uint32_t uid, struct arena *arena,
                                Pb__RemovedCopy **out)
{
    const struct delivery_fields *f = &email->fields;
    Pb__RemovedCopy copy = PB__REMOVED_COPY__INIT;
    copy.uid = uid;
    TRY(removal_text_set(arena, removal_queue_id(removal_field(header, "received")), &copy.id));
    if (copy.id[0] == '\0') {
        *out = NULL;
        return OK;
    }
    TRY(removal_text_set(arena, msg_trim(trace_id_bare(removal_field(header, "return-path"))), &copy.sender));
    TRY(removal_text_set(arena, msg_trim(trace_id_bare(removal_field(header, "message-id"))), &copy.message_id));
    TRY(removal_author_set(arena, removal_field(header, "from"), &copy.header_from));
    if (email_has_fields(email)) {
        TRY(removal_text_set(arena, slice_make(f->addresses + f->delivered_bytes, f->original_bytes), &copy.recipient));
    }
    Pb__RemovedCopy *result = arena_dup(arena, &copy, sizeof(copy));
    TRY_ALLOC(result);
    *out = result;
    return OK;
}
