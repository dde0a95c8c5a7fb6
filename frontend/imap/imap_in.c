#include "frontend/imap/imap_in.h"

struct slice imap_in_peek(struct imap_session *s)
{
    return conn_peek(s->conn);
}

bool imap_in_wait(struct imap_session *s, struct slice *out)
{
    for (;;) {
        *out = imap_in_peek(s);
        if (out->n > 0) {
            return true;
        }
        if (s->ended || s->out.err != OK) {
            return false;
        }
        enum err e = conn_read(s->conn, s->cfg->literal_ms);
        if (e == ERR_TIMEOUT) {
            imap_bye(s, "Autologout; the message did not arrive", "timeout");
            return false;
        }
        if (e != OK) {
            s->out.err = e;
            return false;
        }
    }
}

void imap_in_consume(struct imap_session *s, size_t n)
{
    conn_consume(s->conn, n);
    s->bytes_in += n;
}
