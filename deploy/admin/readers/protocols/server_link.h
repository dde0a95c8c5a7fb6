/* A connection to one server of a source, for the clients of all three protocols. It blocks its thread.
 *
 * A call that fails has closed the link. ERR_CLOSED: the server has ended or reset the connection. ERR_TIMEOUT,
 * ERR_TLS, ERR_LIMIT, ERR_NOMEM. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "frontend/imap_syntax/response_frame.h"
#include "frontend/source/source.h"

/* It follows the reason why an INBOX cannot be opened. */
#define MASTER_RIGHTS_HINT "; the master user may lack rights (see acl_user, for Dovecot)"

#define LINK_MESSAGES_MAX 10000000 /* of one folder */
#define LINK_WORDS_BYTES 200

/* The account that is read, and where. */
struct source_account {
    struct sources *sources;
    const Pb__Source *source;
    struct reader_options options;
};

/* Tells the reader's caller of a finding. */
__attribute__((format(printf, 3, 4))) void source_account_report(const struct source_account *account,
                                                                 enum reader_finding finding, const char *format, ...);

/* What a server has said, fit for a sentence: printable ASCII, and cut. */
struct server_words {
    char text[LINK_WORDS_BYTES + 1];
};

struct server_words server_words_of(struct slice said);

struct server_link {
    const char *protocol; /* its name begins each reason */
    struct dial *dial;    /* NULL: closed */
    uint64_t silence_ms_max;
    struct response_frame frame;
    struct buf line;
};

/* A link that is closed. The last two arguments are for server_link_response. */
struct server_link server_link_make(const char *protocol, enum response_syntax syntax, uint64_t literal_bytes_max);
/* Logs in with the user's password, or as the master user. The errors are those of source_log_in. */
MUST_CHECK enum err server_link_log_in(struct server_link *l, const struct source_account *account,
                                       const struct source_protocol *protocol, struct buf *why);
/* Also for one that is closed. */
void server_link_close(struct server_link *l);
/* Sends a last command, and closes without waiting for the answer. */
void server_link_leave(struct server_link *l, const char *command);

/* Closes the link, explains "IMAP: what: words", and gives the error. `said` may be empty. */
enum err server_link_fail(struct server_link *l, enum err e, const char *what, struct slice said, struct buf *why);

/* What is written leaves with the next read. */
MUST_CHECK __attribute__((format(printf, 2, 3))) enum err server_link_printf(struct server_link *l, const char *format,
                                                                             ...);
/* The text as a quoted string of IMAP and ManageSieve, in the arena. NULL: none can hold it, or the arena is full. */
const char *server_link_quoted(struct slice text, struct arena *arena);

/* Results are valid until the next read. */

/* A line without its end. Of a very long one it gives only the beginning. */
MUST_CHECK enum err server_link_line(struct server_link *l, struct slice *out, struct buf *why);
/* A response with its literals. */
MUST_CHECK enum err server_link_response(struct server_link *l, struct slice *out, struct buf *why);
