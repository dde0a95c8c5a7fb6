/* What the files of this folder share. Results are allocated in the verb's arena. */
#pragma once

#include "deploy/admin/verbs/suspended/folder_ids.h"
#include "deploy/admin/verbs/suspended/suspended.h"

struct suspended_owner {
    struct account_ref account;
    struct verb_folder_ids folders;
};

/* An item with today's names. */
struct suspended_view {
    bool obsolete; /* A confirmation would change nothing, so the item is not shown. */
    const char *name;
    struct verb_targets targets;
    struct verb_texts folders;
    uint32_t rights;
};

struct suspended_kind {
    const char *name;
    /* `io` is zeroed at first. */
    enum err (*describe)(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                         struct suspended_view *io);
    /* Puts an item that is not obsolete back in effect. It can be repeated after an interruption. */
    enum err (*resume)(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item,
                       const struct suspended_view *view);
};

extern const struct suspended_kind suspended_forward_kind;
extern const struct suspended_kind suspended_script_kind;
extern const struct suspended_kind suspended_share_kind;

/* Gives the item its id, reason and time, and adds it to the user's list unless it is there already. */
MUST_CHECK enum err suspended_record(struct verb *v, const struct account_ref *user, Pb__SuspendedItem__Reason reason,
                                     Pb__SuspendedItem *item);
/* Returns the names of the item's folders that still exist. An empty name comes first if `with_empty` is set. */
MUST_CHECK enum err suspended_folder_names(struct verb *v, const struct suspended_owner *owner,
                                           const Pb__SuspendedItem *item, bool with_empty, struct verb_texts *out);
