#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/suspended/suspended_kind.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/settings/setting_kind.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/pb.h"

#define KIND PB__SETTING_KIND__SETTING_SUSPENDED

static const struct suspended_kind *const suspended_kinds[] = {
    [PB__SUSPENDED_ITEM__KIND__FORWARD] = &suspended_forward_kind,
    [PB__SUSPENDED_ITEM__KIND__SCRIPT] = &suspended_script_kind,
    [PB__SUSPENDED_ITEM__KIND__SHARE] = &suspended_share_kind,
};

const struct verb_cell verb_suspended_cells[] = {
    {"id", CELL_TEXT, "ID with which the item is confirmed or discarded."},
    {"kind", CELL_TEXT, "Type of the item: `forward`, `script` or `share`."},
    {"name", CELL_TEXT, "Name of the script, or the guest of the share, who is a user or `anyone`."},
    {"targets", CELL_TEXTS,
     "Addresses to which the forward or the script sends mail, and other users' folders into which the script files "
     "mail.",
     .before = "\ttargets=", .between = ","},
    {"folders", CELL_TEXTS,
     "The shared folders, or the folders for which IMAPSIEVE ran the script. An empty name stands for all folders.",
     .before = "\tfolders=", .between = ","},
    {"rights", CELL_TEXT, "All rights that the guest had on any of the folders, written as the letters of RFC 4314.",
     .before = "\trights="},
    {"reason", CELL_TEXT,
     "Why the item is suspended: `secured` after `user secure`, `new_holder` after an invitation was used, or "
     "`new_recipient` if an address to which the script redirects has a new holder.",
     .before = "\treason="},
    {"since", CELL_TIME, "Time at which the item was suspended.", .before = "\tsince="},
    {NULL},
};

/* --- for the kinds --- */

enum err suspended_folder_names(struct verb *v, const struct suspended_owner *owner, const Pb__SuspendedItem *item,
                                bool with_empty, struct verb_texts *out)
{
    char **list = arena_calloc(&v->arena, item->n_folders + 1, sizeof(*list));
    size_t n = 0;
    TRY_ALLOC(list);
    if (with_empty) {
        list[n++] = (char *)(uintptr_t) "";
    }
    for (size_t i = 0; i < item->n_folders; i++) {
        const char *name = verb_folder_name_of(&owner->folders, item->folders[i]);
        if (name != NULL) {
            list[n++] = (char *)(uintptr_t)name;
        }
    }
    *out = (struct verb_texts){list, n};
    return OK;
}

/* --- changes of the list --- */

struct suspended_id {
    char text[17];
};

static struct suspended_id suspended_id_of(const Pb__SuspendedItem *item)
{
    struct suspended_id id;
    snprintf(id.text, sizeof(id.text), "%016" PRIx64, item->id);
    return id;
}

static const char *suspended_words(struct verb *v, const Pb__SuspendedItem *item)
{
    return arena_printf(&v->arena, "suspended=%s id=%s", suspended_kinds[item->kind]->name, suspended_id_of(item).text);
}

/* Gives the request a list without the item, and with room for one more. */
static enum err suspended_copy_without(struct verb *v, Pb__OpSettingSet *op, const Pb__SuspendedItem *item,
                                       bool *out_found)
{
    const Pb__Suspended *old = op->setting->suspended;
    size_t n = 0;
    if (old != NULL) {
        n = old->n_items;
    }
    Pb__Suspended *made = arena_alloc(&v->arena, sizeof(*made));
    TRY_ALLOC(made);
    pb__suspended__init(made);
    made->items = arena_calloc(&v->arena, n + 1, sizeof(Pb__SuspendedItem *));
    TRY_ALLOC(made->items);
    for (size_t i = 0; i < n; i++) {
        if (old->items[i]->id != item->id) {
            made->items[made->n_items++] = old->items[i];
        }
    }
    op->setting->suspended = made;
    *out_found = made->n_items < n;
    return OK;
}

static enum err suspended_add_edit(struct verb *v, Pb__OpSettingSet *op, void *item)
{
    bool found;
    TRY(suspended_copy_without(v, op, item, &found));
    if (found) {
        return ERR_EXISTS;
    }
    Pb__Suspended *list = op->setting->suspended;
    list->items[list->n_items++] = item;
    if (protobuf_c_message_get_packed_size(&op->setting->base) > setting_kind_of(KIND)->bytes_max) {
        return ERR_LIMIT;
    }
    verb_audit(v, op->setting->name, "", suspended_words(v, item));
    return OK;
}

enum err suspended_record(struct verb *v, const struct account_ref *user, Pb__SuspendedItem__Reason reason,
                          Pb__SuspendedItem *item)
{
    VERB_OWN_ARENA(v);
    SCOPED_BUF(packed, v->arena.limit_bytes);
    TRY(pb_pack(&item->base, &packed));
    item->id = hash_stable(buf_slice(&packed).p, packed.len);
    item->reason = reason;
    item->since_s = clock_wall_s(clock_system());
    enum err e = verb_require(v, FEATURE_SUSPENSIONS);
    if (e == OK) {
        e = verb_setting_change(v, KIND, user->name, suspended_add_edit, item);
    }
    if (e == ERR_LIMIT || e == ERR_UNSUPPORTED) {
        verb_warn(v,
                  CODED("suspended.unconfirmable kind reason",
                        "a %s was turned off, but cannot be confirmed later, because %p"),
                  suspended_kinds[item->kind]->name,
                  NESTED(e == ERR_LIMIT ? PHRASE("suspended.full", "the user's list of suspended items is full")
                                        : PHRASE("suspended.level", "the cluster's level is below 12")));
        return OK;
    }
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

struct suspended_removal {
    const Pb__SuspendedItem *item;
    const char *outcome; /* Words for the audit log. */
};

static enum err suspended_remove_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct suspended_removal *r = user;
    bool found;
    TRY(suspended_copy_without(v, op, r->item, &found));
    if (!found) {
        return ERR_NOTFOUND;
    }
    op->remove = op->setting->suspended->n_items == 0;
    verb_audit(v, op->setting->name, suspended_words(v, r->item), r->outcome);
    return OK;
}

static enum err suspended_remove(struct verb *v, const struct suspended_owner *owner, struct suspended_removal removal)
{
    return store_optional(verb_setting_change(v, KIND, owner->account.name, suspended_remove_edit, &removal));
}

/* --- the verbs --- */

/* Leaves out the kinds that a later release has added. */
static enum err suspended_open(struct verb *v, struct suspended_owner *out_owner, Pb__Suspended *out)
{
    Pb__Setting *stored;
    Pb__Suspended known = PB__SUSPENDED__INIT;
    TRY(verb_share_user(v, verb_text(v, "address"), &out_owner->account));
    TRY(verb_setting_get(v, KIND, out_owner->account.name, &stored));
    if (stored != NULL) {
        TRY(verb_folder_ids_read(v, &out_owner->account, &out_owner->folders));
        known.items = stored->suspended->items;
        for (size_t i = 0; i < stored->suspended->n_items; i++) {
            if ((size_t)known.items[i]->kind < sizeof(suspended_kinds) / sizeof(suspended_kinds[0])) {
                known.items[known.n_items++] = known.items[i];
            }
        }
    }
    *out = known;
    return OK;
}

static enum err suspended_find(struct verb *v, struct suspended_owner *out_owner, const Pb__SuspendedItem **out)
{
    Pb__Suspended list;
    TRY(suspended_open(v, out_owner, &list));
    for (size_t i = 0; i < list.n_items; i++) {
        if (strcmp(suspended_id_of(list.items[i]).text, verb_text(v, "id")) == 0) {
            *out = list.items[i];
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static const char *reason_name(Pb__SuspendedItem__Reason reason)
{
    if (reason == PB__SUSPENDED_ITEM__REASON__NEW_RECIPIENT) {
        return "new_recipient";
    }
    return reason == SUSPENDED_NEW_HOLDER ? "new_holder" : "secured";
}

static enum err suspended_row(struct verb *v, struct suspended_owner *owner, const Pb__SuspendedItem *item)
{
    const struct suspended_kind *kind = suspended_kinds[item->kind];
    const struct suspended_id id = suspended_id_of(item);
    struct suspended_view view = {.obsolete = false};
    char letters[RIGHTS_TEXT_BYTES];
    VERB_OWN_ARENA(v);
    TRY(kind->describe(v, owner, item, &view));
    if (view.obsolete) {
        return OK;
    }
    VERB_ROW(v, {"id", .text = id.text}, {"kind", .text = kind->name}, {"name", .text = view.name},
             {"targets", .texts = view.targets.list, .n = view.targets.n},
             {"folders", .texts = view.folders.list, .n = view.folders.n,
              .shown = view.folders.n == 1 && view.folders.list[0][0] == '\0' ? "(all)" : NULL},
             {"rights", .text = view.rights != 0 ? rights_format(view.rights, false, letters) : NULL},
             {"reason", .text = reason_name(item->reason)}, {"since", .seconds = item->since_s});
    return OK;
}

enum err verb_suspended_list(struct verb *v)
{
    struct suspended_owner owner = {.folders.n = 0};
    Pb__Suspended list;
    TRY(suspended_open(v, &owner, &list));
    for (size_t i = 0; i < list.n_items; i++) {
        TRY(suspended_row(v, &owner, list.items[i]));
    }
    return OK;
}

/* The item leaves the list last, so that an interrupted confirmation can be repeated. */
enum err verb_suspended_confirm(struct verb *v)
{
    struct suspended_owner owner = {.folders.n = 0};
    struct suspended_view view = {.obsolete = false};
    const Pb__SuspendedItem *item;
    TRY(suspended_find(v, &owner, &item));
    TRY(suspended_kinds[item->kind]->describe(v, &owner, item, &view));
    if (view.obsolete) {
        return ERR_NOTFOUND;
    }
    TRY(suspended_kinds[item->kind]->resume(v, &owner, item, &view));
    return suspended_remove(v, &owner, (struct suspended_removal){item, "confirmed=yes"});
}

enum err verb_suspended_discard(struct verb *v)
{
    struct suspended_owner owner = {.folders.n = 0};
    const Pb__SuspendedItem *item;
    TRY(suspended_find(v, &owner, &item));
    return suspended_remove(v, &owner, (struct suspended_removal){item, ""});
}
