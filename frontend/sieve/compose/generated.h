/* Writes the messages that scripts send. Texts may be any bytes, from a script or from a message: none can begin a
 * field. A generated message is 7-bit unless an address has UTF-8 before its "@". Functions append to a buffer, and
 * fail as it does. */
#pragma once

#include "frontend/sieve/mail/mail_address.h"
#include "frontend/sieve/sieve.h"

#define GENERATED_BYTES_MAX (4 * SIEVE_SCRIPT_BYTES_MAX)
#define GENERATED_LINE_CHARACTERS_MAX 256 /* of a subject or a name */

/* --- the original message --- */

/* The raw value of the first field with this name; empty if there is none. */
struct slice generated_field_find(struct slice header, const char *name);
/* With its brackets; empty if there is none that can be written as it is. */
struct slice generated_message_id(struct slice header);
/* A field's value as one line for people, decoded and cut to GENERATED_LINE_CHARACTERS_MAX. */
MUST_CHECK enum err generated_put_decoded(struct buf *out, struct slice value);
/* Lines by which a reader knows the message: its author, subject and date. */
MUST_CHECK enum err generated_put_summary(struct buf *out, struct slice header);

/* --- the header --- */

struct generated_head {
    const struct sieve_facts *facts;
    const char *kind; /* a word, which with `number` sets the Message-ID apart from those of the run's other messages */
    uint32_t number;
    struct sieve_given_address from;
    struct slice subject;
    const char *submitted; /* the value of Auto-Submitted */
};

/* From, Subject, Date, Message-ID, and the fields that keep other programs from answering. */
MUST_CHECK enum err generated_put_head(struct buf *out, const struct generated_head *head);
/* A field such as To. Without addresses it is left out. */
MUST_CHECK enum err generated_put_addresses(struct buf *out, const char *name, const struct sieve_given_address *list,
                                            size_t n);
/* A field of unstructured text, as one line of at most GENERATED_LINE_CHARACTERS_MAX. */
MUST_CHECK enum err generated_put_field(struct buf *out, const char *name, struct slice text);
/* In-Reply-To and References of an answer to the message with this header. */
MUST_CHECK enum err generated_put_thread(struct buf *out, struct slice header);

/* --- the body --- */

/* The fields of a text in UTF-8 with this subtype, the empty line, and the text. */
MUST_CHECK enum err generated_put_body(struct buf *out, const char *subtype, struct slice text);

/* Copies what is written into the arena, as the generated message's text. ERR_NOMEM. */
MUST_CHECK enum err generated_keep(const struct buf *written, struct arena *arena,
                                   struct sieve_generated *io_generated);
/* Gives the generated message one recipient, whose address lies in the arena already. ERR_NOMEM. */
MUST_CHECK enum err generated_send_to(const char *address, struct arena *arena, struct sieve_generated *io_generated);

/* The address with its domain as DNS spells it, where it has such a spelling. It is the argument, or lies in the arena.
 * ERR_NOMEM. */
MUST_CHECK enum err generated_address_ascii(struct slice address, struct arena *arena, struct slice *out);
