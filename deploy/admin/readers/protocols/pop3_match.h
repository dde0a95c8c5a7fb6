/* Finds out which of IMAP's messages each of POP3's is. The protocols have no name in common for a message. Pure. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

/* A message as one of the two protocols shows it. */
struct match_message {
    const char *uidl; /* NULL: not known */
    uint64_t size;
    uint64_t header; /* of pop3_match_digest. 0: not known */
    size_t partner;  /* 1 more than its index on the other side. 0: none yet */
    bool gone;       /* it has been expunged, and gets no partner */
};

struct match_side {
    struct match_message *messages; /* in the protocol's order */
    size_t n;
};

enum match_by { MATCH_BY_UIDL, MATCH_BY_HEADER_AND_SIZE, MATCH_BY_HEADER, MATCH_BY_SIZE, MATCH_BY_ORDER };

/* Pairs the messages without a partner that agree in this; several that agree are paired in their order. By order alone
 * it pairs only if both sides have equally many left. ERR_NOMEM. */
MUST_CHECK enum err pop3_match_pair(struct match_side *pop3, struct match_side *imap, enum match_by by);
/* How many have no partner and are not gone. */
size_t pop3_match_left(const struct match_side *side);

/* Sets `uidl` and `place` of the messages, which are those of IMAP's side. Only as many get a place as POP3's order
 * needs, so that none changes when a message comes or goes in a mailbox that POP3 lists by UID. */
void pop3_match_apply(const struct match_side *pop3, struct reader_list *inbox);

#define MATCH_HEADER_BYTES (64 * 1024) /* more of a header does not count */
/* Of the header at the start of the text. It leaves out what servers show differently in the two protocols: white
 * space, bytes outside of ASCII, and the fields in which mbox keeps its state. Never 0; only for this process. */
uint64_t pop3_match_digest(struct slice text);
