/* What SORT and THREAD compare of a message (RFC 5256, RFC 5957). Texts are in the form of i;unicode-casemap and have
 * no NUL. They lie in the caller's struct msg_sort_scratch until its next use. */
#pragma once

#include "proto/base/buf.h"

#define MSG_SORT_VALUE_BYTES_MAX 4096 /* of a header value; the rest is ignored */
#define MSG_SORT_REFERENCES_MAX 512

struct msg_sort_scratch {
    struct buf decoded;
    struct buf mapped;
};

void msg_sort_scratch_init(struct msg_sort_scratch *s);
void msg_sort_scratch_fini(struct msg_sort_scratch *s);

/* Raw values of the first fields with these names. A missing one is empty. */
struct msg_sort_fields {
    struct slice subject;
    struct slice message_id;
    struct slice references;
    struct slice in_reply_to;
};
struct msg_sort_fields msg_sort_fields_read(struct slice block);

/* The base subject of a raw Subject (RFC 5256, 2.1), and whether the message is a reply or a forward. */
MUST_CHECK enum err msg_sort_subject(struct msg_sort_scratch *s, struct slice value, struct slice *out,
                                     bool *out_reply);

/* The places of fields in an ENVELOPE. */
enum msg_envelope_item { MSG_ENVELOPE_SUBJECT = 1, MSG_ENVELOPE_FROM = 2, MSG_ENVELOPE_TO = 5, MSG_ENVELOPE_CC = 6 };

/* The base subject from a record's ENVELOPE, which is cheaper to get than the header. ERR_NOTFOUND: the Subject may
 * have been cut, or the result depends on where it was folded, which an ENVELOPE does not tell. */
MUST_CHECK enum err msg_sort_envelope_subject(struct msg_sort_scratch *s, struct slice envelope, struct slice *out);
/* The local part of the first address in a record's ENVELOPE, or the name of the group that the field begins with. A
 * missing field gives an empty text. */
MUST_CHECK enum err msg_sort_mailbox(struct msg_sort_scratch *s, struct slice envelope, enum msg_envelope_item item,
                                     struct slice *out);
/* Likewise the name of the first address, or else the address. */
MUST_CHECK enum err msg_sort_display(struct msg_sort_scratch *s, struct slice envelope, enum msg_envelope_item item,
                                     struct slice *out);

/* Takes the next valid id from the front of a header value and gives its hash. 0: there is none. A valid id stands in
 * <> and has an "@". Its quotes, comments and white space do not count. */
uint64_t msg_sort_id_next(struct slice *io_value);
/* The ids of References, or if it has none, the first one of In-Reply-To. Of too many, the first one and the last ones
 * are kept. Gives their number. */
size_t msg_sort_references(struct slice references, struct slice in_reply_to, uint64_t out[MSG_SORT_REFERENCES_MAX]);
