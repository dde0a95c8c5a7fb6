/* RFC 5804, 1.7 */
#include "frontend/managesieve/managesieve_session.h"
#include "proto/base/scope.h"

#define EXTENSIONS_BYTES_MAX 4096

static enum err capability_line(struct managesieve_session *s, const char *name, struct slice value)
{
    TRY(conn_printf(s->conn, "\"%s\" ", name));
    TRY(managesieve_write_string(s, value));
    return conn_write_str(s->conn, "\r\n");
}

static const char *mechanisms_offered(const struct managesieve_session *s)
{
    if (auth_takes_tokens(s->cfg->auth)) {
        return SASL_MECHANISMS " " SASL_TOKEN_MECHANISMS;
    }
    return SASL_MECHANISMS;
}

/* An empty list of mechanisms tells the client to start TLS, so the RFC allows it only beside STARTTLS. */
static enum err capabilities_of_login(struct managesieve_session *s)
{
    if (auth_allowed(s->cfg->auth, s->conn)) {
        TRY(capability_line(s, "SASL", slice_str(mechanisms_offered(s))));
    } else if (conn_can_starttls(s->conn)) {
        TRY(capability_line(s, "SASL", slice_str("")));
    }
    if (s->state == MANAGESIEVE_LOGGED_IN) {
        return capability_line(s, "OWNER", slice_str(s->account.name));
    }
    if (conn_can_starttls(s->conn)) {
        return conn_write_str(s->conn, "\"STARTTLS\"\r\n");
    }
    return OK;
}

enum err managesieve_capability_send(struct managesieve_session *s, const char *text)
{
    SCOPED_BUF(extensions, EXTENSIONS_BYTES_MAX);
    TRY(sieve_extensions_write(&extensions));
    TRY(capability_line(s, "IMPLEMENTATION", slice_str("Pillarbox")));
    TRY(capability_line(s, "SIEVE", buf_slice(&extensions)));
    TRY(capability_line(s, "NOTIFY", slice_str("mailto")));
    TRY(conn_printf(s->conn, "\"MAXREDIRECTS\" \"%u\"\r\n", (unsigned)s->cfg->redirects_max));
    TRY(capabilities_of_login(s));
    TRY(conn_write_str(s->conn, "\"UNAUTHENTICATE\"\r\n\"VERSION\" \"1.0\"\r\n"));
    return managesieve_reply_ok(s, text);
}
