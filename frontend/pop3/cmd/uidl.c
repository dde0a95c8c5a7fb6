#include <inttypes.h>

#include "frontend/pop3/pop3_session.h"

static enum err uidl_one(struct pop3_session *s, struct slice number)
{
    uint32_t i = 0;
    bool found = false;
    enum err err = pop3_session_message(s, number, &i, &found);
    if (!found) {
        return err;
    }
    char space[POP3_OWN_UIDL_BYTES + 1];
    const struct slice id = pop3_drop_uidl(&s->drop, i, space);
    return conn_printf(s->conn, "+OK %" PRIu32 " %.*s\r\n", i + 1, (int)id.n, (const char *)id.p);
}

static enum err uidl_column(const struct pop3_drop *d, uint32_t index, struct buf *out)
{
    char space[POP3_OWN_UIDL_BYTES + 1];
    return buf_append_slice(out, pop3_drop_uidl(d, index, space));
}

static enum err uidl_run(struct pop3_session *s, struct slice args)
{
    if (slice_trim(args).n > 0) {
        return uidl_one(s, args);
    }
    TRY(pop3_reply_ok(s, "unique-ids follow"));
    return pop3_reply_listing(s, uidl_column);
}

POP3_CMD(uidl) = {
    .name = "UIDL",
    .states = POP3_STATE_TRANSACTION,
    .args = POP3_ARGS_OPTIONAL,
    .capability = "UIDL",
    .run = uidl_run,
};
