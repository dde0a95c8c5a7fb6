/* Connections to a source, the old server of remote accounts (Source in proto/schema/setting.proto), and logins there.
 *
 * One struct sources serves all threads. Calls wait as those of a struct dial do. An error has its reason in `why`, as
 * a sentence that may hold the server's words. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/net/dial.h"
#include "frontend/source/source_dialogue.h"

#define SOURCE_WHY_BYTES 1024

struct sources;

struct sources_config {
    const char *authorities; /* the PEM file for sources without certificates of their own; outlives the sources */
    uint32_t logins_max;     /* that may wait at once on one thread, since each holds a fiber; 0: no limit */
};

/* Costs nothing until a source is used. ERR_NOMEM. */
MUST_CHECK enum err sources_open(const struct sources_config *cfg, struct sources **out);
/* NULL is fine. */
void sources_close(struct sources *s);

/* The source with this name, in the arena. ERR_NOTFOUND, or the errors of settings_get. */
MUST_CHECK enum err source_find(struct backend *b, const char *name, struct arena *arena, const Pb__Source **out);
/* The name under which an account logs in at its source: its first login name, or else its address. */
MUST_CHECK enum err source_user(struct backend *b, const char *address, struct arena *arena, const char **out);

/* Tries the server's addresses in their order, and starts TLS if it is implicit. It replaces *io_dial, which may be
 * NULL, and which the caller frees in any case. */
MUST_CHECK enum err source_connect(struct sources *s, const Pb__Source *source, const Pb__SourceServer *server,
                                   struct dial **io_dial, struct buf *why);
/* The handshake, with the check of the certificate that the source asks for. */
MUST_CHECK enum err source_start_tls(struct sources *s, const Pb__Source *source, const Pb__SourceServer *server,
                                     struct dial *dial, struct buf *why);

/* Connects as above, and logs in: with the user's password, or else as the source has it for its master user. What the
 * server sends after its answer stays in the dial. `answer` may be NULL; it gets what source_dialogue_init describes.
 * ERR_UNSUPPORTED: the source has no server for the protocol. ERR_OVERLOAD: too many logins wait. Else the errors of a
 * dial, and those of source_dialogue_feed. */
MUST_CHECK enum err source_log_in(struct sources *s, const Pb__Source *source, const struct source_login *login,
                                  struct dial **io_dial, struct buf *answer, struct buf *why);

/* Asks a remote account's source whether this is the user's password. `client` may be NULL. ERR_AUTH: it is not.
 * ERR_UNAVAILABLE: the source cannot say, which is logged. */
MUST_CHECK enum err source_password_check(struct sources *s, struct backend *b, const char *source_name,
                                          const char *address, struct slice password,
                                          const struct sockaddr_storage *client);
