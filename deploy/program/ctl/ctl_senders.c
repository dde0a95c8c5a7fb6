#include "deploy/program/ctl/ctl_senders.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_file.h"
#include "deploy/program/ctl/ctl_identity.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_setting.h"
#include "proto/base/scope.h"
#include "proto/rpc/level.h"
#include "storage/directory/settings.h"

struct change {
    ctl_senders_edit edit;
    const struct ctl_senders *given;
    Pb__Senders value;
};

static struct ctl_senders senders_of(const Pb__Setting *setting)
{
    if (setting == NULL || setting->senders == NULL) {
        return (struct ctl_senders){.blocked.n = 0};
    }
    const Pb__Senders *s = setting->senders;
    return (struct ctl_senders){ctl_set_of(s->blocked, s->n_blocked), ctl_set_of(s->allowed, s->n_allowed)};
}

enum err ctl_senders_get(struct ctl *c, const char *user, struct ctl_senders *out)
{
    Pb__Setting *setting = NULL;
    enum err e = ctl_setting_get(c, PB__SETTING_KIND__SETTING_SENDERS, user, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = senders_of(setting);
    return OK;
}

enum err ctl_senders_put(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io)
{
    TRY(ctl_set_remove(c, &io->blocked, &given->allowed));
    TRY(ctl_set_add(c, &io->allowed, &given->allowed));
    TRY(ctl_set_remove(c, &io->allowed, &given->blocked));
    return ctl_set_add(c, &io->blocked, &given->blocked);
}

enum err ctl_senders_add_new(struct ctl *c, const struct ctl_senders *given, struct ctl_senders *io)
{
    struct ctl_senders missing = *given;
    TRY(ctl_set_remove(c, &missing.blocked, &io->allowed));
    TRY(ctl_set_remove(c, &missing.allowed, &io->blocked));
    return ctl_senders_put(c, &missing, io);
}

static enum err difference_append(const char *name, const struct ctl_set *list, const struct ctl_set *other,
                                  struct buf *out)
{
    for (size_t i = 0; i < list->n; i++) {
        if (!ctl_set_has(other, list->list[i])) {
            TRY(buf_printf(out, " %s%s", name, list->list[i]));
            name = "";
        }
    }
    return OK;
}

/* The entries that only `lists` has, for the audit log. NULL without memory. */
static const char *difference_words(struct ctl *c, const struct ctl_senders *lists, const struct ctl_senders *other)
{
    SCOPED_BUF(words, SIZE_MAX / 2);
    if (difference_append("blocked=", &lists->blocked, &other->blocked, &words) != OK ||
        difference_append("allowed=", &lists->allowed, &other->allowed, &words) != OK) {
        return NULL;
    }
    return arena_slice_str(&c->arena, slice_trim(buf_slice(&words)));
}

/* ERR_EXISTS: nothing changes. */
static enum err setting_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    struct change *ch = user;
    const struct ctl_senders old = senders_of(op->setting);
    struct ctl_senders made = old;
    TRY(ch->edit(c, ch->given, &made));
    if (ctl_set_same(&old.blocked, &made.blocked) && ctl_set_same(&old.allowed, &made.allowed)) {
        return ERR_EXISTS;
    }
    pb__senders__init(&ch->value);
    ch->value.blocked = made.blocked.list;
    ch->value.n_blocked = made.blocked.n;
    ch->value.allowed = made.allowed.list;
    ch->value.n_allowed = made.allowed.n;
    if (pb__senders__get_packed_size(&ch->value) > DIR_SETTING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    op->setting->senders = &ch->value;
    op->remove = made.blocked.n + made.allowed.n == 0;
    ctl_audit(c, op->setting->name, difference_words(c, &old, &made), difference_words(c, &made, &old));
    return OK;
}

enum err ctl_senders_change(struct ctl *c, const char *user, ctl_senders_edit edit, const struct ctl_senders *given)
{
    struct change ch = {.edit = edit, .given = given};
    TRY(ctl_level_await(c, LEVEL_RECIPIENTS));
    enum err e = ctl_setting_change(c, PB__SETTING_KIND__SETTING_SENDERS, user, setting_edit, &ch);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

/* --- the commands --- */

static enum err verb_change(struct ctl *c, const struct ctl_senders_verb *verb, const char *address,
                            const struct ctl_senders *given)
{
    const Pb__ResolvedTarget *account;
    TRY(ctl_account_find(c, address, &account));
    return ctl_senders_change(c, account->name, verb->edit, given);
}

static int verb_fail(const char *what, const char *user, enum err e)
{
    if (e == ERR_LIMIT) {
        fprintf(stderr, "pillarbox ctl: %s %s: a user's lists have 64 KiB at most; nothing was changed\n", what, user);
    } else if (e != ERR_PERM) {
        return ctl_identity_fail(what, user, e);
    }
    return 1;
}

int ctl_senders_verb_run(struct ctl *c, const struct ctl_senders_verb *verb, int argc, char **argv)
{
    const char *path = ctl_option(&argc, argv, "--file");
    if (argc == 0 || (argc == 1 && path == NULL)) {
        return CTL_USAGE;
    }
    const struct ctl_items items = {verb->what, import_item_sender, argv + 1, (size_t)argc - 1, path};
    struct ctl_senders given = {.blocked.n = 0};
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    import_set_init(&set, &(struct import_options){.stored = verb->removes});
    if (!ctl_address_check(verb->what, argv[0], false) ||
        !ctl_items_read(&items, &set, verb->allows ? &given.allowed : &given.blocked)) {
        return 1;
    }
    enum err e = verb_change(c, verb, argv[0], &given);
    if (e != OK) {
        return verb_fail(verb->what, argv[0], e);
    }
    return 0;
}
