/* The arguments and responses of LIST and LSUB (RFC 3501, 6.3.8 and 6.3.9; RFC 5258, 5819, 6154, 8440). Pure. */
#pragma once

#include "frontend/imap/mailboxes/imap_status.h"
#include "frontend/imap/session/imap_session.h"

/* Memory for a list that is needed as a whole: 12,000 names of 1,000 bytes fit. */
#define IMAP_LIST_BYTES_MAX ((size_t)16 * 1024 * 1024)

struct imap_list {
    const char *reference;
    const char **patterns;
    size_t n_patterns;
    bool lsub;
    bool extended; /* uses RFC 5258 syntax */
    bool select_subscribed;
    bool select_special_use;
    bool recursive_match;
    bool return_subscribed;
    bool return_status;
    bool return_myrights;
    bool condstore; /* of the STATUS items */
    struct imap_status_items status;
};

/* "LIST" arguments after the name, up to the end. */
bool imap_parse_list(struct imap_cursor *c, struct imap_list *l);

/* Each pattern with the reference: as it was given, in NFC and in NFD. */
struct imap_list_patterns {
    struct slice *list;
    size_t n;
};
/* In the arena. ERR_LIMIT. */
MUST_CHECK enum err imap_list_patterns_make(const struct imap_list *l, struct arena *arena,
                                            struct imap_list_patterns *out);

/* The responses to one command, which may be written in several parts. */
struct imap_list_answer {
    const struct imap_list *list;
    struct imap_out *out;
    uint64_t steps_left;
};

struct imap_list_answer imap_list_answer_make(const struct imap_list *l, struct imap_out *out);
/* Writes the responses for these mailboxes; sorts the array. Yields (fiber.h). ERR_LIMIT: the patterns cost more than
 * any that are meant to find something. */
MUST_CHECK enum err imap_list_format(struct imap_list_answer *answer, Pb__MailboxInfo **mailboxes, size_t n,
                                     struct arena *arena);
/* Whether the answer for a name can depend on its descendants, so that they must be in the same part. */
bool imap_list_needs_whole(const struct imap_list *l);

enum imap_list_reach { IMAP_LIST_NAME, IMAP_LIST_SUBTREE };
/* False: no pattern matches the name, nor with IMAP_LIST_SUBTREE one below it. Not for INBOX. */
bool imap_list_may_match(const struct imap_list *l, const char *name, enum imap_list_reach reach);

/* A LIST response that no LIST asked for. m->name: as the client knows it. oldname (RFC 9051, 6.3.9.7) may be NULL. */
void imap_list_write_one(struct imap_out *o, const Pb__MailboxInfo *m, const char *oldname);
