#include "deploy/admin/verbs/expunge/expunge_messages.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/verbs/accounts/kept.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"

#define MESSAGES_ARENA_BYTES (16 * 1024 * 1024)
#define MESSAGE_ID_HEX_BYTES ((size_t)2 * FINGERPRINT_BYTES)
#define MESSAGE_ID_TEXT_BYTES 80

const struct verb_cell expunge_message_cells[] = {
    {"id", CELL_TEXT, "Id by which the listed copies of this message can be chosen for removal."},
    {"received_at", CELL_TIME, "Time at which the first copy arrived."},
    {"copies", CELL_NUMBER, "Number of copies, including the deleted ones."},
    {"deleted", CELL_NUMBER, "Number of copies that their users have deleted, and could restore."},
    {"size", CELL_BYTES, "Size of one copy."},
    {"message_id", CELL_TEXT, "Beginning of the Message-ID header field. Empty if the message has none."},
    {"return_path", CELL_TEXT, "Envelope sender of one copy. Empty if the message was not delivered, such as a draft."},
    {"from", CELL_TEXT, "Beginning of the From header field, decoded."},
    {"subject", CELL_TEXT,
     "Beginning of the Subject header field, decoded. Only operators see it, and an administrator whose own mailbox "
     "has "
     "a copy.",
     .optional = true},
    {NULL},
};

enum err expunge_messages_init(struct expunge_messages *m)
{
    *m = (struct expunge_messages){.lock = PTHREAD_MUTEX_INITIALIZER};
    arena_init(&m->arena, MESSAGES_ARENA_BYTES);
    m->list = arena_calloc(&m->arena, EXPUNGE_MESSAGES_MAX, sizeof(*m->list));
    TRY_ALLOC(m->list);
    return OK;
}

void expunge_messages_fini(struct expunge_messages *m)
{
    arena_fini(&m->arena);
}

static struct expunge_message *expunge_message_find(const struct expunge_messages *m, const uint8_t *fingerprint)
{
    for (size_t i = 0; i < m->n; i++) {
        if (memcmp(m->list[i].fingerprint, fingerprint, FINGERPRINT_BYTES) == 0) {
            return &m->list[i];
        }
    }
    return NULL;
}

/* --- searching --- */

/* Decodes a header field into the table's arena, unless *io has a text already. */
static enum err expunge_field_keep(struct verb *v, struct expunge_messages *m, ProtobufCBinaryData raw, const char **io)
{
    if (*io != NULL && ((*io)[0] != '\0' || raw.len == 0)) {
        return OK;
    }
    const char *text = verb_kept_header(v, slice_make(raw.data, raw.len));
    TRY_ALLOC(text);
    *io = arena_strdup(&m->arena, text);
    TRY_ALLOC(*io);
    return OK;
}

static enum err expunge_copy_count(struct verb *v, struct expunge_messages *m, const struct expunge_copy *copy)
{
    const Pb__Match *match = copy->match;
    struct expunge_message *message = expunge_message_find(m, match->fingerprint.data);
    if (message == NULL && m->n == EXPUNGE_MESSAGES_MAX) {
        m->unlisted++;
        return OK;
    }
    if (message == NULL) {
        message = &m->list[m->n++];
        *message = (struct expunge_message){.oldest_s = match->internal_s, .size = copy->size};
        memcpy(message->fingerprint, match->fingerprint.data, FINGERPRINT_BYTES);
    }
    if (match->internal_s < message->oldest_s) {
        message->oldest_s = match->internal_s;
    }
    if (match->internal_s > message->newest_s) {
        message->newest_s = match->internal_s;
    }
    message->copies++;
    message->deleted += copy->deleted;
    if (copy->shows_subject) {
        TRY(expunge_field_keep(v, m, match->subject, &message->subject));
    }
    TRY(expunge_field_keep(v, m, match->message_id, &message->message_id));
    TRY(expunge_field_keep(v, m, match->return_path, &message->return_path));
    return expunge_field_keep(v, m, match->from, &message->from);
}

enum err expunge_messages_count(struct verb *v, struct expunge_messages *m, const struct expunge_copy *copy)
{
    pthread_mutex_lock(&m->lock);
    const enum err e = expunge_copy_count(v, m, copy);
    pthread_mutex_unlock(&m->lock);
    return e;
}

static int expunge_messages_compare(const void *a, const void *b)
{
    const struct expunge_message *x = a;
    const struct expunge_message *y = b;
    if (x->oldest_s != y->oldest_s) {
        return (x->oldest_s > y->oldest_s) - (x->oldest_s < y->oldest_s);
    }
    return memcmp(x->fingerprint, y->fingerprint, FINGERPRINT_BYTES);
}

void expunge_messages_give(struct verb *v, struct expunge_messages *m)
{
    const uint64_t now_ms = clock_wall_ms(clock_system());
    bool has_this_second = false;
    qsort(m->list, m->n, sizeof(*m->list), expunge_messages_compare);
    for (size_t i = 0; i < m->n; i++) {
        has_this_second = has_this_second || (uint64_t)m->list[i].newest_s == now_ms / 1000;
    }
    if (has_this_second) {
        backend_pause((uint32_t)(1000 - now_ms % 1000));
    }
    verb_list(v, "messages");
    for (size_t i = 0; i < m->n; i++) {
        const struct expunge_message *x = &m->list[i];
        char id[MESSAGE_ID_TEXT_BYTES];
        hex_encode(slice_make(x->fingerprint, FINGERPRINT_BYTES), id);
        snprintf(id + MESSAGE_ID_HEX_BYTES, sizeof(id) - MESSAGE_ID_HEX_BYTES, "-%" PRId64 "-%" PRIu64, x->newest_s,
                 x->copies);
        VERB_ROW(v, {"id", .text = id}, {"received_at", .seconds = x->oldest_s}, {"copies", .number = x->copies},
                 {"deleted", .number = x->deleted}, {"size", .number = x->size}, {"message_id", .text = x->message_id},
                 {"return_path", .text = x->return_path}, {"from", .text = x->from}, {"subject", .text = x->subject});
    }
}

/* --- removing --- */

static bool expunge_message_parse(const char *id, struct expunge_message *out)
{
    struct slice rest = slice_str(id);
    const struct slice hex = piece_cut(&rest, '-');
    uint64_t newest_s;
    if (hex.n != MESSAGE_ID_HEX_BYTES || !hex_decode(hex, out->fingerprint) ||
        slice_u64(piece_cut(&rest, '-'), &newest_s) != OK || newest_s > INT64_MAX ||
        slice_u64(rest, &out->copies) != OK) {
        return false;
    }
    out->newest_s = (int64_t)newest_s;
    return true;
}

enum err expunge_messages_choose(struct verb *v, struct expunge_messages *m)
{
    const struct verb_texts ids = verb_texts(v, "id");
    if (ids.n > EXPUNGE_MESSAGES_MAX) {
        return verb_refuse(v, "id", CODED("expunge.many_ids most", "at most %d messages can be chosen at a time"),
                           EXPUNGE_MESSAGES_MAX);
    }
    for (; m->n < ids.n; m->n++) {
        if (!expunge_message_parse(ids.list[m->n], &m->list[m->n])) {
            return verb_refuse(v, "id",
                               CODED("expunge.bad_id", "--id must be the id of a message that --dry-run has listed"));
        }
    }
    return OK;
}

enum err expunge_messages_reserve(struct expunge_messages *m, const Pb__Match *copy, struct expunge_message **out)
{
    struct expunge_message *message = expunge_message_find(m, copy->fingerprint.data);
    if (message == NULL) {
        return ERR_NOTFOUND;
    }
    pthread_mutex_lock(&m->lock);
    const bool counted = message->copies > 0 && copy->internal_s <= message->newest_s;
    message->copies -= counted;
    pthread_mutex_unlock(&m->lock);
    if (!counted) {
        return ERR_STALE;
    }
    *out = message;
    return OK;
}

void expunge_messages_release(struct expunge_messages *m, struct expunge_message *message)
{
    pthread_mutex_lock(&m->lock);
    message->copies++;
    pthread_mutex_unlock(&m->lock);
}
