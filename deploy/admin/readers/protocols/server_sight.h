/* What `source add` sees of an IMAP server: which program it is, and a user's prefix and separator. Pure. */
#pragma once

#include "deploy/admin/readers/protocols/server_link.h"
#include "deploy/admin/readers/protocols/source_probe.h"

/* It begins as zeros. */
struct server_sight {
    const char *program; /* NULL: it has not named itself */
    size_t n_personal;   /* namespaces */
    struct server_words prefix;
    char separator[2];
};

/* Takes each line that the server sends. */
void server_sight_take(struct server_sight *io, struct slice line);
void server_sight_report(const struct server_sight *sight, const struct source_probe *probe);
