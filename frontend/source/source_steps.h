/* What the dialogues of the three protocols share (source_dialogue.c). */
#pragma once

#include <netinet/in.h>

#include "frontend/source/source_dialogue.h"

typedef enum err (*source_step)(struct source_dialogue *d, struct slice response);

/* Ends the command with this text and CRLF. `then` gets the responses. */
MUST_CHECK enum err source_send(struct source_dialogue *d, const char *text, source_step then);
/* Gives the error, and explains it: "the server refused STARTTLS: NO ...". */
MUST_CHECK enum err source_fail(struct source_dialogue *d, enum err e, const char *what, struct slice response);
/* Ends the dialogue, with this as the last line of the answer. */
MUST_CHECK enum err source_succeed(struct source_dialogue *d, struct slice line);
/* Whether STARTTLS comes next. ERR_TLS: it has to, and is not offered. */
MUST_CHECK enum err source_wants_tls(struct source_dialogue *d, bool *out);
/* "PLAIN", or "XOAUTH2" for a login with a token. */
const char *source_sasl_name(const struct source_dialogue *d);
/* Appends the message of that mechanism in base64. */
MUST_CHECK enum err source_sasl_write(struct source_dialogue *d, struct buf *out);
/* False: the text has a CR, an LF or a NUL. */
bool source_fits_line(struct slice text);
/* Whether the login has to use LOGIN or USER, and can: SASL is not offered, and the texts fit into a line. */
bool source_needs_no_sasl(const struct source_dialogue *d);

struct source_client {
    char ip[INET6_ADDRSTRLEN];
    unsigned port;
};

/* False: the server is not told of a client. */
bool source_client_of(const struct source_dialogue *d, struct source_client *out);
/* Sends XCLIENT, which POP3 and ManageSieve write alike. */
MUST_CHECK enum err source_xclient_send(struct source_dialogue *d, const struct source_client *client,
                                        source_step then);

bool source_has_word(struct slice text, const char *word);
/* What stands between the brackets if the text begins with "[", and cuts it off. Else empty. */
struct slice source_code(struct slice *io_text);
