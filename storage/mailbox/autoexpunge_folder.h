/* Finds the autoexpunge rule of a mailbox, and the state of its grace period. The driver that expunges and the method
 * that describes what will be expunged both use this, so they agree. It only reads. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/calendar.h"
#include "proto/mail/autoexpunge.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/mailbox/grace.h"

#define GRACE_MS_MAX (30 * (uint64_t)DAY_MS)
/* A visit confirms a row that is older than this. */
#define GRACE_CONFIRM_MS (2 * (uint64_t)DAY_MS)
/* If a row is older than this, the clock has jumped or visits have stopped, and a new grace period begins. */
#define GRACE_UNSEEN_MS_MAX (7 * (uint64_t)DAY_MS)
/* The clocks of two leaders may differ by this much. */
#define GRACE_CLOCKS_APART_MS (3600 * UINT64_C(1000))

struct autoexpunge_folder {
    uint32_t id;
    struct mailbox_row row;
    const char *path;                /* in the arena */
    const Pb__AutoexpungeRule *rule; /* NULL: no rule matches. */
    enum autoexpunge_scope scope;    /* Where the rule is set. */
    bool misnamed;                   /* The mailbox has the rule's special use, but not a usual name for it. */

    bool has_grace_row;
    bool grace_holds;       /* The stored row is valid for this rule at this time. */
    struct grace_row grace; /* The stored row if it holds, and otherwise one that begins now. */
};

struct autoexpunge_account {
    const struct store *store;
    struct account_id id;
    uint64_t modseq;
    const Pb__ReadAutoexpungeResult *rules;
    uint64_t now_ms;
};

/* Reads the first live mailbox whose id is at least `from`. ERR_NOTFOUND: there is none. */
MUST_CHECK enum err autoexpunge_folder_next(const struct autoexpunge_account *a, uint32_t from, struct arena *arena,
                                            struct autoexpunge_folder *out);

/* Returns true if the mailbox has messages that will be expunged when they are old enough. */
static inline bool autoexpunge_folder_expires(const struct autoexpunge_folder *f)
{
    return f->rule != NULL && f->rule->age_ms != 0 && !f->misnamed && f->row.messages > 0;
}

/* Returns the earliest time at which a message of such a mailbox may be expunged. */
uint64_t autoexpunge_due_ms(const struct autoexpunge_folder *f, int64_t save_s);
