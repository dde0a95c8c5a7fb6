/* Looks at a source's servers for `source add`: whether they answer, their TLS, and what they offer that we lack. It
 * blocks its thread, for some seconds at most for each step. */
#pragma once

#include "frontend/source/source.h"

enum probe_finding {
    PROBE_FAULT,   /* the server cannot be used as the source describes it */
    PROBE_LACKING, /* customers may miss something after the switch */
    PROBE_SEEN,    /* what the source is */
};

struct source_probe {
    struct sources *sources;
    const Pb__Source *source;
    const char *login; /* a user for whom the master user logs in. NULL: no password is sent */
    /* The text is a sentence of printable ASCII that begins with the protocol's name. */
    void (*report)(void *user, enum probe_finding finding, const char *text);
    void *user;
};

void source_probe_run(const struct source_probe *probe);

enum probe_protocol { PROBE_SMTP, PROBE_IMAP, PROBE_POP3 };

/* The same dialogue for `pillarbox probe`: greeting, capabilities and TLS, with any certificate and without a login. It
 * waits a minute for each answer. The errors are those of a server_link, and ERR_PROTOCOL. */
MUST_CHECK enum err source_probe_own(struct sources *sources, enum probe_protocol protocol,
                                     const Pb__SourceServer *server, struct buf *why);
