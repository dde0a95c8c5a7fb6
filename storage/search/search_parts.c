/* The record of a message, as far as a search needs it. If it lacks some of the parts (proto/message/message.h), the
 * message is parsed again. */
#include "storage/mailbox/email.h"
#include "storage/search/search_internal.h"

#include "proto/base/minmax.h"

#define RANGE_BYTES ((uint32_t)64 * 1024)

/* Only the table of parts is used. */
static const struct msg_limits limits = {
    .depth_max = 100,
    .parts_max = 10000 + 100,
    .header_bytes_max = 256 * 1024,
    .string_bytes_max = 4 * 1024,
    .record_bytes_max = 1024 * 1024,
};

enum err search_unpack(struct search *s, struct search_message *m, enum pack_need need)
{
    if (m->record != NULL && m->unpacked >= need) {
        return OK;
    }
    TRY(email_record_decode(m->email, m->stored, need, &s->sections, &s->adjusted, &s->record));
    m->unpacked = (m->email->packed & PACKED_RECORD) != 0 ? need : PACK_NEED_ALL;
    m->record = &s->record;
    return OK;
}

static enum err parts_parse(struct search *s, const struct search_message *m)
{
    if (s->at.parser == NULL) {
        TRY(msg_parser_new(&limits, &s->at.parser));
    }
    struct msg_parser *p = s->at.parser;
    while (msg_parser_at(p) < email_bytes(m->email)) {
        uint32_t left = email_bytes(m->email) - msg_parser_at(p);
        buf_reset(&s->raw);
        TRY(search_read(s, m, msg_parser_at(p), u32_min(left, RANGE_BYTES), &s->raw));
        TRY(msg_parser_feed(p, buf_slice(&s->raw)));
        TRY(search_spend(s, SEARCH_COST_CLOCK));
        TRY(search_pause_point(s));
    }
    buf_reset(&s->parts);
    TRY(msg_parser_finish(p, &s->parts));
    msg_parser_free(p);
    s->at.parser = NULL;
    return OK;
}

enum err search_load_parts(struct search *s, struct search_message *m)
{
    if (m->record == &s->whole || !msg_record_lacks(m->record, MSG_LACKS_PARTS)) {
        return OK;
    }
    if (!m->counters.has_parts) {
        TRY(parts_parse(s, m));
        m->counters.has_parts = true;
    }
    TRY(msg_record_decode(buf_slice(&s->parts), &s->whole));
    m->record = &s->whole;
    return OK;
}
