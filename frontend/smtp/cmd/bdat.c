#include "frontend/smtp/smtp_data.h"
#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/minmax.h"

static enum err bdat_refuse(struct smtp_session *s)
{
    s->take_input = NULL;
    if (s->state == SMTP_STATE_MAIL) {
        return smtp_data_refuse_unaddressed(s);
    }
    return smtp_reply(s, 503, "5.5.1", "MAIL and RCPT first");
}

/* The client does not wait for a reply before it sends a chunk, so one that is refused must be read all the same. */
static enum err bdat_discard(struct smtp_session *s, bool *out_more)
{
    size_t n = (size_t)u64_min(conn_peek(s->conn).n, s->discard_bytes);
    conn_consume(s->conn, n);
    s->discard_bytes -= n;
    *out_more = s->discard_bytes == 0;
    if (*out_more) {
        return bdat_refuse(s);
    }
    return OK;
}

/* bdat-cmd = "BDAT" SP chunk-size [SP "LAST"] */
static enum err bdat_run(struct smtp_session *s, struct slice args)
{
    struct slice end = args;
    const struct slice size = smtp_word_cut(&end);
    struct smtp_chunk chunk = {.last = end.n > 0};
    if (slice_u64(size, &chunk.bytes) != OK || (chunk.last && !slice_ieq_str(end, "LAST"))) {
        return smtp_reply_close(s, 501, "5.5.4", "syntax: BDAT size [LAST]"); /* the chunk's end is unknown */
    }
    if (chunk.bytes > 2 * s->cfg->message_bytes_max) {
        struct smtp_status st = smtp_status_of(ERR_LIMIT, false);
        return smtp_reply_close(s, st.code, st.enhanced, st.text);
    }
    if (s->state == SMTP_STATE_RCPT || s->state == SMTP_STATE_CHUNKS) {
        return smtp_data_chunk(s, chunk);
    }
    if (chunk.bytes == 0) {
        return bdat_refuse(s);
    }
    s->discard_bytes = chunk.bytes;
    s->take_input = bdat_discard;
    return OK;
}

/* RFC 3030 */
SMTP_CMD(bdat) = {
    .name = "BDAT",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATES_ALL,
    .args = SMTP_ARGS_REQUIRED,
    .syntax = "size [LAST]",
    .keyword = "CHUNKING",
    .run = bdat_run,
};
