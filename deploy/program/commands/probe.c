/* `pillarbox probe`: tries mail ports as a client would, from an image that has no other client. */
#include <signal.h>
#include <stdio.h>

#include "deploy/admin/readers/protocols/source_probe.h"
#include "deploy/program/commands/commands.h"
#include "frontend/dns/endpoint.h"
#include "proto/base/scope.h"

#define HOST_BYTES 256
#define WHY_BYTES_MAX 2048

const char probe_command_more[] =
    "A URL consists of smtp://, smtps://, imap://, imaps://, pop3:// or pop3s://, followed by HOST or HOST:PORT. The "
    "command reads the greeting, requests the capabilities and starts TLS. It accepts any certificate, does not log "
    "in, and sends no mail. It prints one line for each URL. The exit status is 1 if any probe fails.";

static const struct scheme {
    const char *prefix;
    enum probe_protocol protocol;
    uint16_t port;
    bool implicit_tls;
} schemes[] = {
    {"smtp://", PROBE_SMTP, 25, false},  {"smtps://", PROBE_SMTP, 465, true}, {"imap://", PROBE_IMAP, 143, false},
    {"imaps://", PROBE_IMAP, 993, true}, {"pop3://", PROBE_POP3, 110, false}, {"pop3s://", PROBE_POP3, 995, true},
};

/* NULL: it is no such URL. */
static const struct scheme *url_parse(const char *url, struct endpoint *out)
{
    for (const struct scheme *s = schemes; s < schemes + sizeof(schemes) / sizeof(schemes[0]); s++) {
        if (slice_istarts_with(slice_str(url), s->prefix) &&
            endpoint_parse(slice_str(url + strlen(s->prefix)), s->port, out) == OK && out->host.n < HOST_BYTES) {
            return s;
        }
    }
    return NULL;
}

static enum err server_try(const struct scheme *scheme, const struct endpoint *endpoint, struct buf *why)
{
    const struct sources_config config = {.authorities = NULL};
    struct sources *sources = NULL;
    char host[HOST_BYTES];
    Pb__SourceServer server = PB__SOURCE_SERVER__INIT;
    (void)snprintf(host, sizeof(host), "%.*s", (int)endpoint->host.n, (const char *)endpoint->host.p);
    server.host = host;
    server.port = endpoint->port;
    server.implicit_tls = scheme->implicit_tls;
    TRY(sources_open(&config, &sources));
    const enum err e = source_probe_own(sources, scheme->protocol, &server, why);
    sources_close(sources);
    return e;
}

int probe_command_run(const struct command *self, int argc, char **argv)
{
    int status = 0;
    (void)self;
    if (argc == 0) {
        return COMMAND_USAGE;
    }
    signal(SIGPIPE, SIG_IGN);
    for (int i = 0; i < argc; i++) {
        struct endpoint endpoint;
        SCOPED_BUF(why, WHY_BYTES_MAX);
        const struct scheme *scheme = url_parse(argv[i], &endpoint);
        if (scheme == NULL) {
            fputs("pillarbox probe: a URL must have a form such as smtp://HOST or imaps://HOST:PORT\n", stderr);
            return COMMAND_USAGE;
        }
        if (server_try(scheme, &endpoint, &why) == OK) {
            printf("%s: ok\n", argv[i]);
        } else {
            printf("%s: failed: %.*s\n", argv[i], (int)why.len, (const char *)buf_slice(&why).p);
            status = 1;
        }
    }
    return status;
}
