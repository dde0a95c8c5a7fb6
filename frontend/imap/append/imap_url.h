/* IMAP URLs that name a message of this server, or a part of one, relative to the session (RFC 5092; RFC 4469, 3).
 * Pure.
 */
#pragma once

#include "frontend/imap/content/imap_section.h"

#define IMAP_URL_BYTES_MAX ((size_t)16 * 1024)

struct imap_url {
    char *mailbox;        /* in UTF-8; NULL: the selected one */
    uint32_t uidvalidity; /* 0: any */
    uint32_t uid;
    struct imap_section *section; /* with the URL's partial */
};

/* The result lies in the arena. ERR_INVAL, also for a URL with a server or with URLAUTH. */
MUST_CHECK enum err imap_url_parse(struct slice text, struct arena *arena, struct imap_url *out);
/* "BADURL url", with what a response code cannot hold percent-encoded. */
const char *imap_url_bad_code(struct slice text, struct arena *arena);
