#include "frontend/relay/client/relay_envelope.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define DOMAIN_ARENA_BYTES 8192

static const struct relay_obstacle bad_address = {"5.1.3", "an address has control characters"};
static const struct relay_obstacle no_requiretls = {
    "5.7.30", "the message demands REQUIRETLS, which the server does not offer over verified TLS"};
static const struct relay_obstacle no_utf8 = {
    RELAY_STATUS_NO_SMTPUTF8, "an address or the header is not ASCII, and the server does not offer SMTPUTF8"};
static const struct relay_obstacle too_large = {"5.3.4", "the message is larger than the server accepts"};
static const struct relay_obstacle too_late = {"5.4.7", "the time that the sender has set for delivery is over"};
static const struct relay_obstacle no_deliverby = {
    "5.3.3", "the server cannot promise delivery by the time that the sender has set"};

static bool bytes_between(struct slice s, uint8_t low, uint8_t high)
{
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] < low || s.p[i] > high || s.p[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

/* With its "@". */
static struct slice local_part_of(const char *address)
{
    struct mail_address parts = mail_address_split_str(address);
    return slice_make(address, parts.local.n + parts.has_at);
}

static bool message_has(const struct relay_envelope *e, uint32_t flag)
{
    return (e->message->info->flags & flag) != 0;
}

/* A bounce leaves by verified TLS, but is not given up for want of the extension (RFC 8689, 5). */
static bool needs_requiretls(const struct relay_envelope *e)
{
    const Pb__QueueMessage *m = e->message->info;
    return message_has(e, QUEUE_FLAG_REQUIRETLS) && (m->reverse_path[0] != '\0' || m->sender[0] != '\0');
}

/* A domain never needs it, since it can be written with A-labels. */
static bool needs_utf8(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt)
{
    return message_has(e, QUEUE_FLAG_UTF8) || !bytes_between(local_part_of(e->message->info->reverse_path), ' ', '~') ||
           !bytes_between(local_part_of(rcpt->address), ' ', '~');
}

uint64_t relay_message_bytes(const struct relay_message *m)
{
    return (uint64_t)m->info->prefix.len + m->body_bytes;
}

struct relay_envelope relay_envelope_make(const struct relay_message *m, const struct relay_capabilities *capabilities,
                                          uint64_t wall_ms)
{
    struct relay_envelope e = {.message = m, .capabilities = *capabilities};
    e.downgrade = message_has(&e, QUEUE_FLAG_8BIT) && !relay_supports(capabilities, RELAY_8BITMIME);
    e.by_s = (int64_t)(m->info->deliver_by_ms - wall_ms) / 1000;
    for (size_t i = 0; i < m->n_rcpts && !e.utf8; i++) {
        e.utf8 = relay_supports(capabilities, RELAY_SMTPUTF8) && needs_utf8(&e, m->rcpts[i]);
    }
    return e;
}

/* RFC 2852, 4.1.4.1 */
static const struct relay_obstacle *deadline_obstacle(const struct relay_envelope *e)
{
    if (e->message->info->deliver_by_ms == 0 || !message_has(e, QUEUE_FLAG_BY_RETURN)) {
        return NULL;
    }
    if (e->by_s <= 0) {
        return &too_late;
    }
    if (!relay_supports(&e->capabilities, RELAY_DELIVERBY) || (uint64_t)e->by_s < e->capabilities.deliver_by_s_min) {
        return &no_deliverby;
    }
    return NULL;
}

const struct relay_obstacle *relay_envelope_obstacle(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt)
{
    if (!bytes_between(slice_str(e->message->info->reverse_path), ' ', 0xff) ||
        !bytes_between(slice_str(rcpt->address), ' ', 0xff)) {
        return &bad_address;
    }
    if (needs_requiretls(e) && !relay_supports(&e->capabilities, RELAY_REQUIRETLS)) {
        return &no_requiretls;
    }
    if (!e->utf8 && needs_utf8(e, rcpt)) {
        return &no_utf8;
    }
    if (e->capabilities.size_max != 0 && relay_message_bytes(e->message) > e->capabilities.size_max) {
        return &too_large;
    }
    return deadline_obstacle(e);
}

static enum err append_path(const struct relay_envelope *e, const char *address, struct buf *out)
{
    SCOPED_ARENA(arena, DOMAIN_ARENA_BYTES);
    struct slice local = local_part_of(address);
    struct slice domain = slice_str(address + local.n);
    if (!e->utf8 && !bytes_between(domain, ' ', '~')) {
        TRY(idn_to_ascii(&arena, domain, &domain));
    }
    TRY(buf_append_u8(out, '<'));
    TRY(buf_append_slice(out, local));
    TRY(buf_append_slice(out, domain));
    return buf_append_u8(out, '>');
}

/* A value that cannot stand in this transaction's commands is left out. */
static enum err append_value(const struct relay_envelope *e, const char *key, const char *value, struct buf *out)
{
    if (value[0] == '\0' || !bytes_between(slice_str(value), '!', e->utf8 ? 0xff : '~')) {
        return OK;
    }
    return buf_printf(out, " %s=%s", key, value);
}

static enum err append_flags(const struct relay_envelope *e, struct buf *out)
{
    static const struct {
        uint32_t flag;
        enum relay_extension extension;
        const char *text;
    } parameters[] = {
        {QUEUE_FLAG_8BIT, RELAY_8BITMIME, " BODY=8BITMIME"},
        {QUEUE_FLAG_REQUIRETLS, RELAY_REQUIRETLS, " REQUIRETLS"},
        {QUEUE_FLAG_RET_FULL, RELAY_DSN, " RET=FULL"},
        {QUEUE_FLAG_RET_HEADERS, RELAY_DSN, " RET=HDRS"},
    };
    for (size_t i = 0; i < sizeof(parameters) / sizeof(parameters[0]); i++) {
        if (message_has(e, parameters[i].flag) && relay_supports(&e->capabilities, parameters[i].extension)) {
            TRY(buf_append_str(out, parameters[i].text));
        }
    }
    return OK;
}

enum err relay_envelope_mail(const struct relay_envelope *e, struct buf *out)
{
    const Pb__QueueMessage *m = e->message->info;
    TRY(buf_append_str(out, "MAIL FROM:"));
    TRY(append_path(e, m->reverse_path, out));
    if (relay_supports(&e->capabilities, RELAY_SIZE) &&
        !e->downgrade) { /* its size is not known before it is converted */
        TRY(buf_append_str(out, " SIZE="));
        TRY(buf_append_u64_dec(out, relay_message_bytes(e->message)));
    }
    if (e->utf8) {
        TRY(buf_append_str(out, " SMTPUTF8"));
    }
    TRY(append_flags(e, out));
    if (relay_supports(&e->capabilities, RELAY_DSN)) {
        TRY(append_value(e, "ENVID", m->envid, out));
    }
    if (m->deliver_by_ms != 0 && relay_supports(&e->capabilities, RELAY_DELIVERBY)) {
        TRY(buf_printf(out, " BY=%" PRId64 ";%s%s", e->by_s, message_has(e, QUEUE_FLAG_BY_RETURN) ? "R" : "N",
                       message_has(e, QUEUE_FLAG_BY_TRACE) ? "T" : ""));
    }
    if (m->priority != 0 && relay_supports(&e->capabilities, RELAY_MT_PRIORITY)) {
        TRY(buf_printf(out, " MT-PRIORITY=%d", m->priority));
    }
    return buf_append_str(out, "\r\n");
}

/* A server that cannot be told the time of DELIVERBY is asked to report delays instead (RFC 2852, 4.1.4.2). */
static uint32_t notify_for_server(const struct relay_envelope *e, uint32_t notify)
{
    if ((notify & QUEUE_NOTIFY_NEVER) != 0) {
        return QUEUE_NOTIFY_NEVER;
    }
    if (e->message->info->deliver_by_ms == 0 || relay_supports(&e->capabilities, RELAY_DELIVERBY)) {
        return notify;
    }
    if (notify == 0) {
        return QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY;
    }
    return notify | QUEUE_NOTIFY_DELAY;
}

static enum err append_notify(uint32_t notify, struct buf *out)
{
    static const struct {
        uint32_t bit;
        const char *word;
    } words[] = {{QUEUE_NOTIFY_NEVER, "NEVER"},
                 {QUEUE_NOTIFY_SUCCESS, "SUCCESS"},
                 {QUEUE_NOTIFY_FAILURE, "FAILURE"},
                 {QUEUE_NOTIFY_DELAY, "DELAY"}};
    const char *before = " NOTIFY=";
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if ((notify & words[i].bit) != 0) {
            TRY(buf_printf(out, "%s%s", before, words[i].word));
            before = ",";
        }
    }
    return OK;
}

enum err relay_envelope_rcpt(const struct relay_envelope *e, const Pb__QueueRcpt *rcpt, struct buf *out)
{
    TRY(buf_append_str(out, "RCPT TO:"));
    TRY(append_path(e, rcpt->address, out));
    if (relay_supports(&e->capabilities, RELAY_DSN)) {
        TRY(append_notify(notify_for_server(e, rcpt->notify), out));
        TRY(append_value(e, "ORCPT", rcpt->orcpt, out));
    }
    return buf_append_str(out, "\r\n");
}
