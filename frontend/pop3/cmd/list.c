#include <inttypes.h>

#include "frontend/pop3/pop3_session.h"

static enum err list_one(struct pop3_session *s, struct slice number)
{
    uint32_t i = 0;
    bool found = false;
    enum err err = pop3_session_message(s, number, &i, &found);
    if (!found) {
        return err;
    }
    return conn_printf(s->conn, "+OK %" PRIu32 " %" PRIu32 "\r\n", i + 1, s->drop.sizes[i]);
}

static enum err size_column(const struct pop3_drop *d, uint32_t index, struct buf *out)
{
    return buf_append_u64_dec(out, d->sizes[index]);
}

static enum err list_run(struct pop3_session *s, struct slice args)
{
    if (slice_trim(args).n > 0) {
        return list_one(s, args);
    }
    TRY(conn_printf(s->conn, "+OK %" PRIu32 " messages (%" PRIu64 " octets)\r\n", s->drop.n - s->drop.n_deleted,
                    s->drop.octets));
    return pop3_reply_listing(s, size_column);
}

POP3_CMD(list) = {
    .name = "LIST",
    .states = POP3_STATE_TRANSACTION,
    .args = POP3_ARGS_OPTIONAL,
    .run = list_run,
};
