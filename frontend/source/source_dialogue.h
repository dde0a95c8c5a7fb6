/* The client's side of a login at a source, from the greeting to the server's answer. Pure: the server's bytes go in,
 * and commands come out. */
#pragma once

#include <sys/socket.h>

#include "frontend/imap_syntax/response_frame.h"
#include "proto/base/buf.h"
#include "proto/schema/setting.pb-c.h"

#define SOURCE_RESPONSE_BYTES_MAX (16 * 1024) /* one response, with its literals */
#define SOURCE_ANSWER_BYTES_MAX (64 * 1024)

struct source_dialogue;

struct source_protocol {
    const char *name; /* "IMAP" */
    /* NULL: the source has none. */
    const Pb__SourceServer *(*server)(const Pb__Source *source);
    enum response_syntax syntax;
    /* Takes the first response. */
    enum err (*greeted)(struct source_dialogue *d, struct slice response);
    /* Goes on after the handshake of STARTTLS. */
    enum err (*secured)(struct source_dialogue *d);
};

extern const struct source_protocol source_imap, source_pop3, source_managesieve;

struct source_login {
    const struct source_protocol *protocol;
    const char *user;
    struct slice password;                 /* the user's own; empty: the source's master user logs in for the user */
    const struct sockaddr_storage *client; /* whose address the source is told; NULL: nobody's */
    struct slice token;                    /* for XOAUTH2, in the place of the master's password */
    bool proves_mailbox;                   /* IMAP: the login counts only once the server has listed INBOX */
};

enum source_next {
    SOURCE_READ,      /* send `commands`, and feed more */
    SOURCE_START_TLS, /* drop unread input, do the handshake, and call source_dialogue_secured */
    SOURCE_LOGGED_IN
};

struct source_dialogue {
    struct buf commands; /* the caller sends and empties it */
    enum source_next next;

    const Pb__Source *source;
    const struct source_login *login;
    struct buf *answer;
    struct buf *why;
    struct response_frame frame;
    size_t response_bytes; /* that have come of the response in the frame */
    /* Takes the next response, without its line end. */
    enum err (*step)(struct source_dialogue *d, struct slice response);
    struct buf capabilities; /* IMAP */
    bool secure;
    bool offers_tls;
    bool offers_plain;
    bool offers_client; /* ID or XCLIENT */
};

/* All arguments outlive the dialogue. `answer` gets the lines that tell a client of the protocol that it has logged in.
 * For IMAP they are untagged, and the last one has the capabilities after the login. secure: the connection has TLS
 * already. */
void source_dialogue_init(struct source_dialogue *d, const Pb__Source *source, const struct source_login *login,
                          bool secure, struct buf *answer, struct buf *why);
void source_dialogue_fini(struct source_dialogue *d);
/* Takes the bytes of `in`, and acts on each response, as long as `next` is SOURCE_READ. Any error ends the dialogue.
 * ERR_AUTH: the server has refused the name or the password. ERR_LOCKED: the maildrop is in use. ERR_UNAVAILABLE: it
 * has refused for another reason. ERR_TLS: it has no STARTTLS. ERR_PROTOCOL, ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err source_dialogue_feed(struct source_dialogue *d, struct slice in, size_t *out_consumed);
MUST_CHECK enum err source_dialogue_secured(struct source_dialogue *d);
