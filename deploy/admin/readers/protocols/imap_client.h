/* A session with a source's IMAP server: commands go out, and their responses come back parsed. It blocks its thread.
 * After an error the connection is closed, and imap_client_connect makes a new one. */
#pragma once

#include "deploy/admin/readers/protocols/backoff.h"
#include "deploy/admin/readers/protocols/imap_response.h"
#include "deploy/admin/readers/protocols/server_link.h"
#include "frontend/source/source_busy.h"

#define IMAP_CLIENT_PIPELINE_MAX 64

enum {
    OFFERS_NAMESPACE = 1 << 0,
    OFFERS_LIST_EXTENDED = 1 << 1,
    OFFERS_SPECIAL_USE = 1 << 2,
    OFFERS_CONDSTORE = 1 << 3,
    OFFERS_SAVEDATE = 1 << 4,
    OFFERS_ACL = 1 << 5,
    OFFERS_COURIER_ACL = 1 << 6,
};

/* What EXAMINE has said. */
struct imap_examined {
    const char *name; /* quoted */
    struct imap_counts counts;
};

struct imap_client {
    const struct source_account *account;
    struct server_link link;
    unsigned offers;
    struct imap_examined folder; /* that was opened last */
    bool refused;                /* a command of the last imap_client_await has ended with NO or BAD */
    struct server_words refusal; /* of that command, or of BYE */
    struct source_busy busy;     /* what a refusal or BYE of that wait, or the last login, has said */
    uint64_t waited_ms;          /* for a source that throttles, also by POP3 */
    bool given_up;               /* it throttles for longer than the account may wait, and is not asked again */

    uint64_t first_tag; /* of the commands that are not answered yet */
    uint32_t n_tags;
};

void imap_client_init(struct imap_client *c, const struct source_account *account);
/* Logs out. */
void imap_client_fini(struct imap_client *c);
/* Logs in, unless there is a connection, and opens the folder again that was open. */
MUST_CHECK enum err imap_client_connect(struct imap_client *c, struct buf *why);

/* Gets untagged responses, which are valid during the call. An error ends the wait. */
typedef enum err (*imap_client_visit)(void *user, const struct imap_response *r);

/* Writes a command of up to three parts, with spaces between them; the last two may be NULL. Up to
 * IMAP_CLIENT_PIPELINE_MAX commands may be queued before a wait. */
MUST_CHECK enum err imap_client_queue(struct imap_client *c, const char *command, const char *subject,
                                      const char *arguments);
/* Waits until all queued commands have ended, however they end. `visit` may be NULL. ERR_CLOSED also after BYE.
 * ERR_PROTOCOL. ERR_LIMIT: the server sends far more responses than the folders or messages can explain. */
MUST_CHECK enum err imap_client_await(struct imap_client *c, imap_client_visit visit, void *user, struct buf *why);
/* Explains that the server has refused the command. ERR_UNAVAILABLE. */
enum err imap_client_refused(const struct imap_client *c, const char *command, struct buf *why);

/* After a wait that has ended with `e`: whether the server is busy, and the commands are to be sent again after
 * imap_client_connect. If so, it has paused as long as the server asks. */
bool imap_client_backs_off(struct imap_client *c, enum err e, struct backoff_retries *io);
/* The same, but also for a connection that was lost. It then cuts `why` back to so many bytes. */
bool imap_client_retries(struct imap_client *c, enum err e, struct backoff_retries *io, struct buf *why,
                         size_t why_bytes);

/* Connects, queues one command and waits, with those retries. So `visit` may get a response twice. A refusal is
 * ERR_UNAVAILABLE. */
MUST_CHECK enum err imap_client_run(struct imap_client *c, const char *command, const char *subject,
                                    const char *arguments, imap_client_visit visit, void *user, struct buf *why);

/* Connects if necessary, opens the folder read-only, and sets `folder`. The name outlasts the client. */
MUST_CHECK enum err imap_client_examine(struct imap_client *c, const char *quoted_name, struct buf *why);
/* Opens that folder again if the connection was lost. ERR_STALE: it has another UIDVALIDITY now. */
MUST_CHECK enum err imap_client_resume(struct imap_client *c, struct buf *why);
