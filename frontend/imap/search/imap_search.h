/* SEARCH: the grammar of RFC 3501, 6.4.4 (and the keys of MODSEQ, SAVEDATE, OBJECTID and WITHIN) compiled to
 * Pb.SearchKey, which storage evaluates. Parsing is pure; sequence sets and \Recent wait for the view, ages for the
 * clock. imap_esearch.h writes the answer. */
#pragma once

#include "frontend/imap/session/imap_session.h"
#include "frontend/imap_syntax/imap_partial.h"

enum imap_search_kind {
    IMAP_SEARCH_SEQS,
    IMAP_SEARCH_UIDS,
    IMAP_SEARCH_RECENT,
    IMAP_SEARCH_OLDER,
    IMAP_SEARCH_YOUNGER
};

/* A key whose UIDs or times are known when the command runs. */
struct imap_search_ref {
    struct imap_search_ref *next;
    Pb__SearchKey *key;
    enum imap_search_kind kind;
    struct imap_set set;
    uint32_t age_s;
};

/* The options of RETURN (RFC 4731, 5182, 9394). */
struct imap_return {
    bool extended; /* the response is ESEARCH */
    bool min;
    bool max;
    bool all;
    bool count;
    bool save;
    struct imap_partial partial;
};

struct imap_search {
    Pb__SearchKey *key;
    struct imap_search_ref *refs;
    const char *charset; /* NULL: US-ASCII or UTF-8 */
    bool bad_charset;    /* NO [BADCHARSET] */
    bool has_modseq;
    bool needs_view;  /* a key has a set, or is about \Recent */
    bool has_numbers; /* a key has sequence numbers */
    struct imap_return returns;
};

/* SP ["RETURN" ...] ["CHARSET" ...] search-key *(SP search-key), up to the end. *out begins as zeros. */
bool imap_parse_search(struct imap_cursor *c, struct imap_search *out);
/* Its pieces. "RETURN" SP "(" options ")" SP, if that is next. */
bool imap_parse_return(struct imap_cursor *c, struct imap_return *out);
/* charset SP */
bool imap_parse_search_charset(struct imap_cursor *c, struct imap_search *s);
/* The keys, as one (imap_search_tree.c). The tree may have any depth, so no code may recurse over it. */
bool imap_parse_search_keys(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out);
/* One key other than OR, NOT or a list in parentheses (imap_search_keys.c). */
bool imap_parse_search_key(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out);
/* Creates an AND, OR or NOT with a copy of the array. Returns NULL, and fails the cursor, if the arena is full. */
Pb__SearchKey *imap_search_key_new(struct imap_cursor *c, Pb__SearchKey__Op op, Pb__SearchKey *const *children,
                                   size_t n);

/* Puts the UIDs and times into the refs. now_s: seconds since the epoch. Yields (fiber.h). */
MUST_CHECK enum err imap_search_resolve(const struct imap_search *search, const struct imap_view *v, int64_t now_s,
                                        struct arena *arena);

/* The first step of a command that searches the selected mailbox: brings the view up to date, and resolves the refs in
 * it. ERR_CHARSET. The session may have ended afterwards. */
MUST_CHECK enum err imap_search_begin(struct imap_session *s, struct imap_command *cmd,
                                      const struct imap_search *search);
/* The second step: the UIDs of the view that match. *out_modseq: their highest, if the search has a MODSEQ key. */
MUST_CHECK enum err imap_search_find(struct imap_session *s, const struct imap_search *search, struct uidset *out,
                                     uint64_t *out_modseq);
