#include "deploy/admin/readers/protocols/server_sight.h"

#include <stdio.h>

#include "deploy/admin/readers/protocols/imap_response.h"
#include "proto/base/scope.h"
#include "proto/mail/namespace.h"

#define PARSED_BYTES_MAX (256 * 1024)
#define SENTENCE_BYTES_MAX 1024

/* The namespace without a prefix is the one that users work in, or else the first. */
static void personal_namespaces_see(struct server_sight *io, struct slice line)
{
    SCOPED_ARENA(arena, PARSED_BYTES_MAX);
    struct imap_response r;
    if (imap_response_parse(line, &arena, &r) != OK) {
        return;
    }
    for (size_t i = 0; r.kind == IMAP_RESPONSE_NAMESPACE && i < r.n; i++) {
        const struct imap_namespace *n = &r.namespaces[i];
        if (n->kind == IMAP_NAMESPACE_PERSONAL && (io->n_personal++ == 0 || n->prefix.n == 0)) {
            io->prefix = server_words_of(n->prefix);
            io->separator[0] = server_words_of(slice_make(n->separator == '\0' ? "/" : &n->separator, 1)).text[0];
        }
    }
}

void server_sight_take(struct server_sight *io, struct slice line)
{
    static const char *const programs[] = {"Dovecot", "Courier", "Cyrus", "Microsoft Exchange", "Zimbra", "Pillarbox"};
    if (slice_istarts_with(line, "* NAMESPACE ")) {
        personal_namespaces_see(io, line);
    }
    for (size_t i = 0; i < sizeof(programs) / sizeof(programs[0]) && io->program == NULL; i++) {
        if (slice_istarts_with(line, "* OK") && memmem(line.p, line.n, programs[i], strlen(programs[i])) != NULL) {
            io->program = programs[i];
        }
    }
}

void server_sight_report(const struct server_sight *sight, const struct source_probe *probe)
{
    char text[SENTENCE_BYTES_MAX];
    struct folder_namespace names;
    SCOPED_BUF(ignored, SENTENCE_BYTES_MAX);
    if (sight->program != NULL) {
        (void)snprintf(text, sizeof(text), "IMAP: the server is %s", sight->program);
        probe->report(probe->user, PROBE_SEEN, text);
    }
    if (sight->n_personal == 0) {
        return;
    }
    const bool kept = namespace_parse(sight->prefix.text, sight->separator, &names, &ignored) == OK;
    (void)snprintf(text, sizeof(text), "IMAP: folders have the prefix \"%s\" and the separator '%s'%s",
                   sight->prefix.text, sight->separator, kept ? "" : ", which cannot be kept after the migration");
    probe->report(probe->user, kept ? PROBE_SEEN : PROBE_FAULT, text);
    if (sight->n_personal > 1) {
        (void)snprintf(text, sizeof(text),
                       "IMAP: the user has %zu personal namespaces; only those that LIST \"\" * shows are imported",
                       sight->n_personal);
        probe->report(probe->user, PROBE_SEEN, text);
    }
}
