/* The packets that a milter sends (Sendmail's protocol, versions 2 to 6). Pure.
 *
 * A packet is its length in 32 bits, big-endian, then a letter and its data. Strings end in a NUL. */
#pragma once

#include "frontend/filter/filter_kind.h"

#define MILTER_DATA_BYTES_MAX 65535          /* of a packet to a milter, without its letter */
#define MILTER_PACKET_BYTES_MAX (120 * 1024) /* of one from a milter, which may put a long value behind a name */

enum milter_reply {
    MILTER_INCOMPLETE, /* more bytes are needed */
    MILTER_OPTIONS,
    MILTER_PROGRESS,
    /* These answer a step. */
    MILTER_CONTINUE,
    MILTER_SKIP,
    MILTER_ACCEPT,
    MILTER_DISCARD,
    MILTER_REFUSE,
    /* These come before the answer to the end of the message. */
    MILTER_QUARANTINE,
    MILTER_RCPT_DELETE,
    MILTER_FIELD_INSERT,
    MILTER_FIELD_CHANGE,
    MILTER_BODY,
    MILTER_ENVELOPE /* a change of the sender, or an added recipient */
};

/* The slices are views of the input, or static. */
struct milter_packet {
    enum milter_reply reply;
    uint32_t version; /* OPTIONS */
    uint32_t steps;
    uint32_t index;    /* FIELD_INSERT: how many fields stand before it. FIELD_CHANGE: which of that name, from 1 */
    struct slice name; /* of the field */
    struct slice text; /* its value, a piece of the body, the reason for QUARANTINE, RCPT_DELETE's path, or a reply */
};

/* Takes a packet from the front of the input, if it is whole. ERR_PROTOCOL: it is malformed, unknown or too long. */
MUST_CHECK enum err milter_packet_take(struct slice *io_input, struct milter_packet *out);
/* The action and the reply for a packet of REFUSE. Several lines become one. */
void milter_packet_refusal(const struct milter_packet *p, struct filter_outcome *out);
/* Appends as much as fits, as filter_text_set writes it. */
void milter_text_append(char text[FILTER_TEXT_BYTES], struct slice more);
