#include "deploy/admin/verbs/users/memberships.h"

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/users/readers.h"

const struct verb_cell verb_membership_cells[] = {
    {"alias", CELL_TEXT, "Address of the alias or forward."},
    {"outcome", CELL_TEXT,
     "What happens to the alias when the user is removed. `left` means that the user is taken off the alias's targets. "
     "If the alias has no other target, it is either left unchanged (`kept`) or deleted (`removed`)."},
    {"kind", CELL_TEXT,
     "Type of the alias: `own` (leads only to the user), `list`, `forward` (another user's forward) or `catch-all`.",
     .only = FORM_TABLE | FORM_JSON},
    {NULL},
};

static bool membership_stays(const struct verb_membership *m, struct verb_memberships_leave how)
{
    return (m->kind == MEMBERSHIP_OWN && how.address_stays) ||
           (m->kind == MEMBERSHIP_CATCH_ALL && !m->has_others && how.mailbox_stays);
}

/* Reports whether none of the targets that remain of a colleague's forward or a catch-all has a reader. */
static bool forward_rest_is_unread(struct verb *v, const struct verb_membership *m)
{
    const struct verb_targets targets = m->targets;
    bool unread = true;
    for (size_t i = 0; unread && i < targets.n; i++) {
        bool leaves;
        unread = verb_memberships_is_own(v, m->search, targets.list[i], &leaves) == OK &&
                 (leaves || verb_address_is_unread(v, targets.list[i], m->search->user));
    }
    return unread;
}

static void membership_warn(struct verb *v, const struct verb_membership *m, struct verb_memberships_leave how)
{
    const char *leaver = m->search->user;
    bool unread = false;
    if (m->kind == MEMBERSHIP_CATCH_ALL && !m->has_others) {
        unread = membership_stays(m, how) && verb_mailbox_is_unread(v, leaver, leaver);
    } else if (m->kind == MEMBERSHIP_LIST) {
        unread = verb_address_is_unread(v, m->alias, leaver);
    } else if (m->has_others) {
        unread = forward_rest_is_unread(v, m);
    } else if (m->forwarder != 0) {
        unread = verb_mailbox_is_unread(v, m->alias, leaver);
    } else {
        verb_warn(
            v,
            CODED("leave.earlier address",
                  "%s is the address of a user who left earlier. The address has no mailbox and only forwards mail, so "
                  "it will stop working when its forward is removed; to keep the address, add it again as an alias"),
            verb_safe(&v->arena, m->alias));
    }
    if (unread) {
        verb_unread_warn(v, m->alias);
    }
}

enum err verb_memberships_warn(struct verb *v, const struct verb_memberships *s, struct verb_memberships_leave how)
{
    for (const struct verb_name_list *alias = s->found; alias != NULL; alias = alias->next) {
        struct verb_membership m;
        bool in_view;
        TRY(verb_membership_read(v, s, alias->text, &m));
        TRY(verb_in_view(v, m.alias, &in_view));
        if (in_view) {
            membership_warn(v, &m, how);
        }
    }
    return OK;
}

static enum err membership_leave(struct verb *v, struct verb_membership *m, void *user)
{
    static const char *const kinds[] = {"own", "list", "forward", "catch-all"};
    const struct verb_memberships_leave *how = user;
    const bool stays = membership_stays(m, *how);
    bool in_view;
    if (!stays && !how->dry_run) {
        TRY(verb_membership_end(v, m));
    }
    TRY(verb_in_view(v, m->alias, &in_view));
    const char *outcome = m->has_others ? "left" : "removed";
    if (in_view) {
        VERB_ROW(v, {"alias", .text = m->alias}, {"outcome", .text = stays ? "kept" : outcome},
                 {"kind", .text = kinds[m->kind]});
    }
    return OK;
}

enum err verb_memberships_leave(struct verb *v, const struct verb_memberships *s, struct verb_memberships_leave how)
{
    TRY(verb_memberships_warn(v, s, how));
    return verb_memberships_visit(v, s, membership_leave, &how);
}
