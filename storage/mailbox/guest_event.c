#include "storage/mailbox/guest_event.h"

#include "proto/mail/metadata.h"
#include "proto/mail/rights.h"

struct recorded {
    Pb__FolderGrant *const *grants;
    size_t n;
    const Pb__FolderGrant *instead; /* takes the place of its grantee's; may be NULL */
};

static uint32_t granted(struct recorded r, uint64_t grantee)
{
    if (r.instead != NULL && r.instead->grantee == grantee) {
        return r.instead->rights;
    }
    for (size_t i = 0; i < r.n; i++) {
        if (r.grants[i]->grantee == grantee) {
            return r.grants[i]->rights;
        }
    }
    return 0;
}

/* As guest_rights: a user's own rights replace those of anyone. */
static uint32_t rights_of(const Pb__Actor *actor, struct recorded r)
{
    uint32_t own = granted(r, actor->account);
    return own == 0 && actor->anyone ? granted(r, GRANTEE_ANYONE) : own;
}

static bool keep_shared_entries(Pb__FolderEvent *io)
{
    size_t kept = 0;
    for (size_t i = 0; i < io->n_entries; i++) {
        if (metadata_name_is_shared(slice_str(io->entries[i]))) {
            io->entries[kept++] = io->entries[i];
        }
    }
    io->n_entries = kept;
    return kept > 0;
}

bool guest_event_mask(const Pb__Actor *actor, Pb__FolderEvent *io)
{
    Pb__MailboxInfo *m = io->folder;
    bool below = (rights_of(actor, (struct recorded){io->grants_below, io->n_grants_below, NULL}) & RIGHT_LOOKUP) != 0;
    m->rights = rights_of(actor, (struct recorded){io->grants, io->n_grants, NULL});
    io->old_rights = rights_of(actor, (struct recorded){io->grants, io->n_grants, io->replaced});
    m->has_children = below && io->kind == PB__FOLDER_EVENT__KIND__RENAME;
    m->special_use = 0;
    m->subscribed = false;
    io->old_subscribed = false;
    if (io->kind == PB__FOLDER_EVENT__KIND__RIGHTS) {
        return ((m->rights | io->old_rights) & RIGHT_LOOKUP) != 0 &&
               ((m->rights ^ io->old_rights) & RIGHTS_VISIBLE) != 0;
    }
    if (io->kind == PB__FOLDER_EVENT__KIND__METADATA) {
        return (m->rights & RIGHTS_VISIBLE) == RIGHTS_VISIBLE && keep_shared_entries(io);
    }
    if (io->kind == PB__FOLDER_EVENT__KIND__CHILD) {
        return (m->rights & RIGHT_LOOKUP) != 0 && below;
    }
    if ((m->rights & RIGHT_LOOKUP) != 0) { /* subscriptions and owners are recorded without grants */
        return true;
    }
    /* A hidden folder is only a level in the names of those below it, as in the guest's list before and after. */
    m->noselect = true;
    m->rights = io->old_rights = 0;
    return m->has_children;
}
