/* The view of a selected mailbox: what this client has been told. Sequence numbers exist only here (ARCHITECTURE, 5):
 * a UID set stored as runs, where the position of a UID is its number. What storage has expunged stays in the view, and
 * keeps its number, until the client is told. Pure: no I/O; owned by one session.
 *
 * Changes that the session made itself and has reported are remembered by (uid, modseq), so that the next sync does not
 * report them again, and a later change of somebody else is. */
#pragma once

#include "frontend/imap_syntax/imap_parse.h"
#include "proto/base/id.h"
#include "proto/base/uidset.h"
#include "proto/mail/flags.h"
#include "proto/mail/rights.h"

#define IMAP_UID_RUNS_MAX ((size_t)1 << 22) /* of a mailbox that can be selected */
#define IMAP_OWN_MAX 1024                   /* changes of its own that a session remembers */

/* Of a message with FLAG_OVERFLOW: bit j is keyword 55 + j. */
#define IMAP_OVERFLOW_BYTES (FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES)

/* The mailbox's keyword table: keyword i is flag bit 8 + i, or bit i - 55 of the overflow. */
struct imap_keywords {
    uint32_t *ends; /* of name i, in text; one block with the text */
    char *text;     /* names one after another */
    uint32_t n;
};

/* What a command of this session has reported: the messages as they were at `modseq`. */
struct imap_own {
    uint64_t modseq;
    struct uidset uids;
    bool made; /* the command made the change of this MODSEQ, and has reported all of it */
};

struct account_ref;

struct imap_view {
    struct account_ref *owner; /* of a shared mailbox, on the heap; NULL: the session's own account */
    struct mailbox_id mailbox;
    uint32_t uidvalidity;
    uint32_t special_use;
    uint32_t rights; /* RIGHT_* of the session, as storage last told them */
    uint32_t uidnext;
    uint32_t first_new;    /* NOTIFY has not fetched the messages from this UID on */
    uint64_t modseq;       /* everything up to it is in the view */
    uint64_t held_modseq;  /* while expunges or flags are held back: `modseq` before the first of them */
    uint64_t told_modseq;  /* what a client with QRESYNC takes for the mailbox's HIGHESTMODSEQ */
    struct uidset uids;    /* what the client counts */
    struct uidset gone;    /* expunged in storage, not yet told; part of uids */
    struct uidset recent;  /* \Recent in this session */
    struct uidset claimed; /* UIDs not in the view yet that will be \Recent in this session */
    struct uidset *saved;  /* "$" (RFC 5182), with UIDs that may have left the view since; NULL: empty */
    struct imap_keywords keywords;
    bool read_only;       /* EXAMINE */
    bool inbox;           /* selected by the name INBOX */
    bool ahead;           /* the client may have been told of later flags than `modseq` and `own` say */
    bool flags_held;      /* changes of flags after `held_modseq` were not told */
    uint32_t told_exists; /* the last EXISTS and RECENT sent */
    uint32_t told_recent;
    struct imap_own *own; /* oldest first */
    size_t n_own;
    size_t own_cap;
};

void imap_view_init(struct imap_view *v);
void imap_view_fini(struct imap_view *v);

/* Whether the session may change the mailbox by one of these rights. */
static inline bool imap_view_allows(const struct imap_view *v, uint32_t rights)
{
    return !v->read_only && (v->rights & rights) != 0;
}

uint32_t imap_view_exists(const struct imap_view *v);
uint32_t imap_view_recent(const struct imap_view *v);
/* {0} when there is none. */
struct imap_seq imap_view_seq(const struct imap_view *v, struct imap_uid uid);
struct imap_uid imap_view_uid(const struct imap_view *v, struct imap_seq seq);

/* Walks UIDs in ascending order, giving each its number without a search. Start with {0}. */
struct imap_view_walk {
    size_t run;
};
struct imap_seq imap_view_walk(const struct imap_view *v, struct imap_view_walk *w, struct imap_uid uid);

/* The UIDs a sequence set names. by_uid: UIDs that are not there are left out (RFC 3501, 6.4.8), and "*" is the last
 * one. Otherwise ERR_INVAL for a number beyond the last message. out is initialised by the caller. */
MUST_CHECK enum err imap_view_resolve(const struct imap_view *v, const struct imap_set *set, bool by_uid,
                                      struct uidset *out);
/* The same for SEARCH: a number beyond the last message is a key that no message has, not an error. */
MUST_CHECK enum err imap_view_find(const struct imap_view *v, const struct imap_set *set, bool by_uid,
                                   struct uidset *out);
/* The numbers of UIDs of the view, as a set of numbers. */
MUST_CHECK enum err imap_view_to_seqs(const struct imap_view *v, const struct uidset *uids, struct uidset *out_seqs);
/* The same messages in fewer runs: UIDs that the view does not have may be included. For reads only. */
MUST_CHECK enum err imap_view_compact(const struct imap_view *v, const struct uidset *uids, struct uidset *out);

/* The client has been told of every change up to this MODSEQ, so it may resynchronise from there (RFC 7162, 3.2). */
uint64_t imap_view_known_modseq(const struct imap_view *v);
/* A FETCH response has had this MODSEQ. Clients keep the highest one, unless a HIGHESTMODSEQ code corrects them. */
static inline void imap_view_tell_modseq(struct imap_view *v, uint64_t modseq)
{
    if (modseq > v->told_modseq) {
        v->told_modseq = modseq;
    }
}

/* --- changes --- */
/* Flags have changed after the view's MODSEQ, and the client is not told yet. */
void imap_view_hold_flags(struct imap_view *v);
MUST_CHECK enum err imap_view_add(struct imap_view *v, const struct uidset *new_uids);
/* For UIDs that were claimed after they were added. */
MUST_CHECK enum err imap_view_mark_recent(struct imap_view *v, const struct uidset *new_uids);
/* Makes these UIDs "$". After an error it is empty, as after imap_view_unsave. */
MUST_CHECK enum err imap_view_save(struct imap_view *v, const struct uidset *uids);
void imap_view_unsave(struct imap_view *v);
/* Marks those of `vanished` that are in the view; they keep their numbers. */
MUST_CHECK enum err imap_view_vanish(struct imap_view *v, const struct uidset *vanished);
/* Takes out what is gone: the caller has told the client. */
MUST_CHECK enum err imap_view_drop_gone(struct imap_view *v);
MUST_CHECK enum err imap_view_set_keywords(struct imap_view *v, char *const *names, size_t n, bool *out_changed);
struct slice imap_view_keyword(const struct imap_view *v, uint32_t i);

/* Records a change that this session made and reported. uids: the messages whose flags it reported; NULL: none. When
 * there are too many, the oldest is forgotten, and may be reported twice. */
MUST_CHECK enum err imap_view_own_add(struct imap_view *v, uint64_t modseq, const struct uidset *uids);
/* The same for a command that changed nothing, but reported the flags that the messages had at `modseq`. */
MUST_CHECK enum err imap_view_own_told(struct imap_view *v, uint64_t modseq, const struct uidset *uids);
/* Whether the client was told of the message as it was at `modseq`, or later. */
bool imap_view_own_has(const struct imap_view *v, struct imap_uid uid, uint64_t modseq);
bool imap_view_own_has_any(const struct imap_view *v, const struct uidset *uids);
bool imap_view_own_made(const struct imap_view *v, uint64_t modseq);
/* Forgets what a sync up to `modseq` has covered. */
void imap_view_own_prune(struct imap_view *v, uint64_t modseq);

/* --- a set in pieces, since an operation takes OP_UIDS_MAX messages at most --- */
struct imap_chunks {
    const struct uidset *set;
    size_t run;
    uint32_t from; /* within the run; 0 = its beginning */
};
/* Replaces *out by the next at most `max` members; *out_more = false when there are none. */
MUST_CHECK enum err imap_chunk_next(struct imap_chunks *it, uint32_t max, struct uidset *out, bool *out_more);
