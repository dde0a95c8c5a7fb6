#include "frontend/imap/session/imap_in.h"

/* compress = "COMPRESS" SP algorithm */
static bool compress_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    (void)cmd;
    if (!imap_parse_sp(c)) {
        return false;
    }
    if (!imap_take_word(c, "DEFLATE")) {
        return imap_parse_fail(c, "Unknown compression algorithm");
    }
    return imap_parse_end(c);
}

/* RFC 4978, 3: the tagged reply is the last line in clear. Bytes behind the command are compressed, also those that
 * have come already. STARTTLS cannot follow, as it needs a session that is not logged in. */
static enum err compress_run(struct imap_session *s, struct imap_command *cmd)
{
    if (s->compress != NULL) {
        return imap_no(cmd, "COMPRESSIONACTIVE", "DEFLATE is active already");
    }
    struct imap_compress *compress = imap_compress_new();
    TRY_ALLOC(compress);
    struct imap_reply reply = {.text = "DEFLATE active"};
    imap_write_reply(s, cmd->tag, cmd->descriptor, &reply);
    imap_out_flush(&s->out);
    cmd->reply.silent = true;
    s->compress = compress;
    return OK;
}

IMAP_CMD(compress) = {
    .name = "COMPRESS",
    .capability = "COMPRESS=DEFLATE",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_NO_SYNC,
    .parse = compress_parse,
    .run = compress_run,
};
