#include "storage/apply/account/special_folder.h"

#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/folder_use.h"

static enum err refusal_as_missing(enum err e)
{
    if (e == OK || op_error_is_fatal(e)) {
        return e;
    }
    return ERR_NOTFOUND;
}

/* Refuses a name that is bad, taken or below Trash, or for which the account has no room. */
static enum err name_check(struct op_context *ox, const struct op_account *a, const char *name)
{
    struct folder_place place;
    bool in_trash;
    TRY(op_name(ox, a, name, &place.path));
    TRY(folder_place_find(ox, a, &place));
    TRY(folder_use_in_trash(ox, a, place.depth == place.path.n ? place.parent : place.at.node, &in_trash));
    if (folder_place_has_mailbox(&place) || in_trash) {
        return ERR_EXISTS;
    }
    return folder_room(ox, a, place.path.n - place.depth);
}

static enum err name_choose(struct op_context *ox, const struct op_account *a, const char *name,
                            struct special_folder *io)
{
    for (size_t i = 0; name != NULL; name = special_use_name(io->use, i++)) {
        const enum err e = refusal_as_missing(name_check(ox, a, name));
        if (e != ERR_NOTFOUND) {
            io->name = name;
            return e;
        }
    }
    return ERR_NOTFOUND;
}

/* The usual case, which needs no walk of the tree. */
static enum err expected_find(struct op_context *ox, struct op_account *a, const char *name, struct special_folder *io)
{
    struct op_mailbox *m;
    TRY(refusal_as_missing(op_mailbox_named(ox, a, name, &m)));
    if (m->row.special_use != io->use) {
        return ERR_NOTFOUND;
    }
    io->mailbox = m;
    return OK;
}

static enum err best_find(struct op_context *ox, struct op_account *a, struct special_folder *io)
{
    struct special_choice best = {.use = io->use};
    uint32_t mailbox;
    TRY(folder_use_choose(ox, a, &best, &mailbox));
    return op_mailbox(ox, a, mailbox, &io->mailbox);
}

enum err special_folder_find(struct op_context *ox, struct op_account *a, uint32_t use, const char *name,
                             struct special_folder *out)
{
    struct special_folder f = {.use = use};
    if (ox->head.level < LEVEL_SPECIAL_FOLDERS || special_use_name(use, 0) == NULL) {
        return ERR_NOTFOUND;
    }
    enum err e = expected_find(ox, a, name, &f);
    if (e == ERR_NOTFOUND) {
        e = best_find(ox, a, &f);
    }
    if (e == ERR_NOTFOUND) {
        e = name_choose(ox, a, name, &f);
    }
    TRY(e);
    *out = f;
    return OK;
}

enum err special_folder_open(struct op_context *ox, struct op_account *a, struct special_folder *io)
{
    if (io->mailbox == NULL) {
        TRY(folder_make_subscribed(ox, a, slice_str(io->name), io->use, &io->mailbox));
    } else if (io->mailbox->row.special_use == io->use) {
        return OK;
    }
    return folder_use_give(ox, io->mailbox, io->use);
}
