/* Where decoding can be resumed in the large sections that were last fetched with BINARY. Without these marks each
 * partial fetch would decode its section from the start. All sessions of the process share them, since a webmail comes
 * back in a new session. Any thread may call.
 *
 * The marks of 1,024 sections are kept, at most 16 KiB for each. A mark that is missing costs only time. */
#pragma once

#include "proto/message/section_decoder.h"

#define IMAP_BINARY_SECTIONS_MAX 1024
#define IMAP_BINARY_MARKS_MAX 2048

struct imap_binary_key {
    uint64_t account;
    uint64_t mailbox;
    uint32_t uid;
    uint32_t from; /* the section's bytes in the message */
    uint32_t end;
};

/* The last mark before which no more than `decoded` bytes come out; without one, the start of the section. */
struct msg_section_place imap_binary_marks_find(const struct imap_binary_key *key, uint32_t decoded);
/* Keeps the mark if it lies behind all that the section has. */
void imap_binary_marks_add(const struct imap_binary_key *key, struct msg_section_place mark);
