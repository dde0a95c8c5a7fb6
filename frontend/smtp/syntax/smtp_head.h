/* The header of a message while it streams by (RFC 5322, 2.2). Counts Received: fields, keeps the Message-ID and the
 * From for the log and the trace, takes out what claims to be our own Authentication-Results (RFC 8601, 5), and for
 * submission adds what is missing at the end of the header (RFC 6409, 8): Date, Message-ID, and a Sender when the
 * author is not who logged in. There it also takes out Bcc and Resent-Bcc. On request it takes out invalid Message-ID
 * fields. Everything else passes as it is. A filter, resumable at every byte; pure but for its callbacks. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/message/authres.h"
#include "proto/base/buf.h"
#include "proto/mail/trace_id.h"

/* This much of a field is buffered until its name, or the owner of an Authentication-Results field, is known. A name is
 * never longer; an Authentication-Results field that begins with longer comments is dropped. */
#define SMTP_HEAD_FIELD_BYTES_MAX 16384
/* From: and Sender: fields that are looked at, and the rest of a header behind a Sender: field that may have to go. */
#define SMTP_HEAD_AUTHORS_BYTES_MAX (64 * 1024)
#define SMTP_HEAD_BAD_IDS_BYTES_MAX 4096 /* Invalid Message-ID fields beyond this size stay in the message. */
/* What smtp_head_feed may write beyond its input. */
#define SMTP_HEAD_EXTRA_BYTES                                                                                          \
    (SMTP_HEAD_FIELD_BYTES_MAX + SMTP_HEAD_AUTHORS_BYTES_MAX + SMTP_HEAD_BAD_IDS_BYTES_MAX + 4096)
#define SMTP_HEAD_BCC_BYTES_MAX (128 * 1024) /* a thousand long addresses */
#define SMTP_HEAD_ID_BYTES 255               /* as much of a Message-ID is kept for the log */
#define SMTP_HEAD_VALUE_BYTES 1024           /* and of a field whose value is looked at */

enum smtp_head_state {
    SMTP_HEAD_LINE_START,
    SMTP_HEAD_NAME, /* the line so far is in `field` */
    SMTP_HEAD_LINE, /* the rest of a line */
    SMTP_HEAD_BODY  /* the header is over: the filter has nothing more to do */
};

/* The field that the line belongs to. */
enum smtp_head_kind {
    SMTP_HEAD_PLAIN,
    SMTP_HEAD_AUTHRES, /* buffered in `field` until it is known whose it is */
    SMTP_HEAD_DROPPED,
    SMTP_HEAD_BCC, /* dropped too, but copied */
    SMTP_HEAD_FROM,
    SMTP_HEAD_SENDER,
    SMTP_HEAD_RESENT_FROM,
    SMTP_HEAD_DELIVERED_TO,
    SMTP_HEAD_TLS_REQUIRED,
    SMTP_HEAD_AUTO_SUBMITTED,
    SMTP_HEAD_CONTENT_TYPE,
    SMTP_HEAD_SUBJECT,
    SMTP_HEAD_MESSAGE_ID, /* It is buffered in `field` until it can be checked. */
    SMTP_HEAD_SIGNATURE
};

/* Each has all fields of its name. */
struct smtp_head_people {
    struct slice from, sender, resent_from;
};

struct smtp_head {               /* smtp_head_init, then what is wanted; smtp_head_fini */
    struct slice add_date;       /* whole field with CRLF, or empty */
    struct slice add_message_id; /* likewise */
    struct slice hostname;       /* Authentication-Results of this name go; empty: none do */
    /* NULL: this is no submission. Otherwise it is called once, with the message's fields that name people, as they
     * came. It appends the Sender: field that replaces the message's own, or nothing if those are good. */
    enum err (*sender)(void *user, const struct smtp_head_people *people, struct buf *out);
    /* NULL: the message does not leave. Otherwise it is called for each Relayed-For: field, and for each Delivered-To:
     * field that records a forward. */
    void (*delivered_to)(void *user, struct slice address);
    void *user;
    bool keeps_bcc; /* in `bcc` */
    /* Takes out Message-ID fields that are invalid or repeated, unless a signature covers them. */
    bool checks_id;
    bool finds_report; /* Sets `is_report`. */

    enum smtp_head_state state;
    enum smtp_head_kind kind;
    bool has_date;
    bool has_message_id; /* The message has one that stays. */
    bool id_signed;      /* A signature covers Message-ID. It is looked for with `checks_id` or `delivered_to`. */
    bool has_field;
    bool in_stored_top;  /* The latest field is Return-Path or X-Original-To. */
    bool has_8bit;       /* looked for when the message leaves */
    bool tls_optional;   /* "TLS-Required: No" (RFC 8689, 3) */
    bool auto_submitted; /* it has the field, with another value than "no" (RFC 3834, 5) */
    bool is_report;      /* It is a multipart/report (RFC 6522), or has X-Failed-Recipients or a bounce's subject. */
    bool proven_only;    /* it has PROVEN_DOMAIN_FIELD */
    uint32_t received;
    bool in_id; /* of the first Message-ID: its value goes on */
    uint8_t id_bytes;
    uint8_t id[SMTP_HEAD_ID_BYTES]; /* without white space */
    bool in_from;                   /* of the first From: its value goes on */
    bool has_second_from;
    uint16_t first_from_bytes;
    uint8_t first_from[SMTP_HEAD_VALUE_BYTES];
    struct msg_authres authres;
    struct buf field;        /* of the field that is being read: not written yet */
    struct buf copy;         /* of the field that is being read, if its value is looked at */
    struct buf from;         /* copies of all From: fields, up to SMTP_HEAD_AUTHORS_BYTES_MAX */
    struct buf senders;      /* copies of the Sender: fields */
    struct buf bcc;          /* the Bcc: and Resent-Bcc: fields, up to SMTP_HEAD_BCC_BYTES_MAX */
    struct buf bad_ids;      /* Message-ID fields that were taken out. A later signature may still need them. */
    struct buf resent_from;  /* copies of the Resent-From: fields */
    struct buf pending;      /* the header from the first Sender: field on: not written until `sender` has answered */
    struct buf sender_field; /* its answer */
    bool sender_checked;     /* it has answered */
};

void smtp_head_init(struct smtp_head *h);
void smtp_head_fini(struct smtp_head *h);
/* Appends in, as it is to be stored, to out. Everything is written by the end of a complete message at the latest. */
MUST_CHECK enum err smtp_head_feed(struct smtp_head *h, struct slice in, struct buf *out);
/* As far as they have come. */
struct smtp_head_people smtp_head_people_of(const struct smtp_head *h);
/* "<...>" as the message has it or gets it; empty without. */
struct slice smtp_head_id(const struct smtp_head *h);
/* The first address of the first From field, read as IMAP reads it. Empty if it is not within SMTP_HEAD_VALUE_BYTES, is
 * too long, or is not printable UTF-8. */
void smtp_head_from(const struct smtp_head *h, char out[TRACE_FROM_BYTES_MAX + 1]);
/* Returns true if the header may name an author besides `from`, which is the result of smtp_head_from. */
bool smtp_head_has_other_authors(const struct smtp_head *h, const char *from);
/* The whole lines of `bcc`. */
struct slice smtp_head_bcc(const struct smtp_head *h);
/* End of the message: a header without a body gets its fields too. */
MUST_CHECK enum err smtp_head_finish(struct smtp_head *h, struct buf *out);
