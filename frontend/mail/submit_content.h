/* The bytes of a message on their way out, and which key signs them. What is written here is final: it leaves as it is.
 * A domain's key signs only a header that one of its users has sent or changed last, or that the server has written.
 * Mail from other servers is sealed (RFC 8617) and never signed.
 *
 * Only on a fiber. Calls that name a domain or end the message block, and fail as those of dkim.h do. */
#pragma once

#include "frontend/mail/policy/submit_config.h"

struct dkim_message;
struct spooled_message;
struct verdicts;

struct submit_content {
    const struct submit_config *cfg;
    uint32_t skip;                   /* bytes at the stored message's beginning that do not leave: its Return-Path */
    uint32_t flags;                  /* QUEUE_FLAG_* that follow from the bytes */
    const char *signing_domain;      /* of a user's own message; else NULL */
    const struct verdicts *verdicts; /* NULL: it was not verified */
    struct slice results;            /* with them: the value of our Authentication-Results field */
    const char *client_ip;           /* for the log */
    struct dkim_message *dkim;       /* NULL: it is neither signed nor sealed */
    bool seals;
    struct buf signatures; /* the fields that go in front of it, once it has ended */
};

void submit_content_init(struct submit_content *c, const struct submit_config *cfg);
/* May be called more than once. */
void submit_content_fini(struct submit_content *c);

/* --- a message that streams by --- */

/* Before the first byte of a user's message that leaves. */
MUST_CHECK enum err submit_content_begin_signed(struct submit_content *c);
/* Once its header is known; sets signing_domain. author_domain: of the address in From that the user may send with;
 * NULL: there is none. */
MUST_CHECK enum err submit_content_set_author(struct submit_content *c, const char *user, const char *author_domain);
/* Before the first byte of an outside message that leaves, with `verdicts` and `results` set. A seal is a courtesy to
 * the next server, so mail that cannot be sealed leaves as it is. */
void submit_content_begin_sealed(struct submit_content *c, const char *id);
/* Whether a message with this header should get a Message-ID when it is passed on: it has none, and a new one would
 * break no signature. */
bool submit_content_needs_id(const struct spooled_message *mail);
/* Puts a Message-ID in front of the copies that leave; the stored message stays as it is. For a message that is signed
 * or sealed, call it after the beginning and before the first byte. */
MUST_CHECK enum err submit_content_add_id(struct submit_content *c, const char *id, const char *hostname);
/* Never blocks. */
MUST_CHECK enum err submit_content_write(struct submit_content *c, struct slice bytes);
/* The memory that the signer holds. */
size_t submit_content_bytes(const struct submit_content *c);
MUST_CHECK enum err submit_content_end(struct submit_content *c);

/* --- a message that is at hand: these do all steps --- */

/* Writes and ends a message that has been begun. */
MUST_CHECK enum err submit_content_take(struct submit_content *c, const struct spooled_message *mail);
/* A message that a large list passes on. list_origin_restore has set what decides between a signature and a seal. */
MUST_CHECK enum err submit_content_of_list(struct submit_content *c, const struct spooled_message *mail, const char *id,
                                           const char *hostname);
/* A message that the server has written. It is signed by the domain of `author`, an address, unless
 * that is NULL. */
MUST_CHECK enum err submit_content_of_text(struct submit_content *c, struct slice text, const char *author);
/* One that the script of `owner` has written. The author's domain signs only if the owner may send with that address.
 */
MUST_CHECK enum err submit_content_of_reply(struct submit_content *c, const struct spooled_message *mail,
                                            const struct account_ref *owner, const char *author);

/* What has happened to a message before a script redirects it. */
struct submit_redirect {
    const char *id;
    const char *hostname; /* For a Message-ID that the message lacks. NULL: it does not leave, and gets none. */
    const char *owner;    /* of the script */
    const char *login;    /* of the session that has brought the message; "": none */
    struct slice header;  /* as it came */
    const struct spooled_message
        *leaving; /* what is signed: the script's message, or its conversion (submit_downgrade.h) */
};
/* `signing_domain`, `verdicts` and `results` are set as they were when the message came. mail: as the script has it. */
MUST_CHECK enum err submit_content_of_redirect(struct submit_content *c, const struct spooled_message *mail,
                                               const struct submit_redirect *r);

/* Whether a signature of ours over the one header would hold for the other. Fields that only mark a message, as those
 * of a spam filter, change nothing of what its author has said. */
bool submit_headers_sign_alike(struct slice a, struct slice b);

/* Appends the ARC set of the originator's domain, if the message is sealed and the domain has a key. *io_room: how many
 * bytes the sets may still take. Returns false if the set does not fit. Other failures are only logged. */
bool submit_content_seal(const struct submit_content *c, const char *id, const char *originator, size_t *io_room,
                         struct buf *prefix);
