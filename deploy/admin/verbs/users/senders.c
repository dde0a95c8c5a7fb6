#include "deploy/admin/verbs/users/senders.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/users/items.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"

struct change {
    verb_senders_edit edit;
    const struct verb_senders *given;
    Pb__Senders value;
};

static struct verb_senders senders_from_setting(const Pb__Setting *setting)
{
    if (setting == NULL || setting->senders == NULL) {
        return (struct verb_senders){.blocked.n = 0};
    }
    const Pb__Senders *s = setting->senders;
    return (struct verb_senders){verb_set_of(s->blocked, s->n_blocked), verb_set_of(s->allowed, s->n_allowed)};
}

enum err verb_senders_get(struct verb *v, const char *user, struct verb_senders *out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_SENDERS, user, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = senders_from_setting(setting);
    return OK;
}

enum err verb_senders_put(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    TRY(verb_set_remove(v, &io->blocked, &given->allowed));
    TRY(verb_set_add(v, &io->allowed, &given->allowed));
    TRY(verb_set_remove(v, &io->allowed, &given->blocked));
    return verb_set_add(v, &io->blocked, &given->blocked);
}

enum err verb_senders_add_new(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    struct verb_senders missing = *given;
    TRY(verb_set_remove(v, &missing.blocked, &io->allowed));
    TRY(verb_set_remove(v, &missing.allowed, &io->blocked));
    return verb_senders_put(v, &missing, io);
}

static enum err difference_append(const char *name, const struct verb_set *list, const struct verb_set *other,
                                  struct buf *out)
{
    for (size_t i = 0; i < list->n; i++) {
        if (!verb_set_has(other, list->list[i])) {
            TRY(buf_printf(out, " %s%s", name, list->list[i]));
            name = "";
        }
    }
    return OK;
}

/* The entries that only `lists` has, for the audit log. NULL without memory. */
static const char *difference_words(struct verb *v, const struct verb_senders *lists, const struct verb_senders *other)
{
    SCOPED_BUF(words, SIZE_MAX / 2);
    if (difference_append("blocked=", &lists->blocked, &other->blocked, &words) != OK ||
        difference_append("allowed=", &lists->allowed, &other->allowed, &words) != OK) {
        return NULL;
    }
    return arena_slice_str(&v->arena, slice_trim(buf_slice(&words)));
}

/* ERR_EXISTS: nothing changes. */
static enum err setting_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct change *ch = user;
    const struct verb_senders old = senders_from_setting(op->setting);
    struct verb_senders made = old;
    TRY(ch->edit(v, ch->given, &made));
    if (verb_set_same(&old.blocked, &made.blocked) && verb_set_same(&old.allowed, &made.allowed)) {
        return ERR_EXISTS;
    }
    pb__senders__init(&ch->value);
    ch->value.blocked = made.blocked.list;
    ch->value.n_blocked = made.blocked.n;
    ch->value.allowed = made.allowed.list;
    ch->value.n_allowed = made.allowed.n;
    if (pb__senders__get_packed_size(&ch->value) > SETTING_BYTES_MAX) {
        return ERR_LIMIT;
    }
    op->setting->senders = &ch->value;
    op->remove = made.blocked.n + made.allowed.n == 0;
    verb_audit(v, op->setting->name, difference_words(v, &old, &made), difference_words(v, &made, &old));
    return OK;
}

enum err verb_senders_change(struct verb *v, const char *user, verb_senders_edit edit, const struct verb_senders *given)
{
    struct change ch = {.edit = edit, .given = given};
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_SENDERS, user, setting_edit, &ch);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

/* --- the verbs --- */

const struct verb_cell verb_senders_fields[] = {
    {"blocked", CELL_TEXTS,
     "Blocked senders, as a sorted list of addresses and @domains. Their mail is refused, or filed into Junk."},
    {"allowed", CELL_TEXTS,
     "Allowed senders, as a sorted list of addresses and @domains. Their authenticated mail is not filed into Junk."},
    {NULL},
};

uint64_t verb_senders_version(const struct verb_senders *lists)
{
    const uint64_t blocked = verb_version_of_texts(0, lists->blocked.list, lists->blocked.n);
    return verb_version_of_texts(blocked, lists->allowed.list, lists->allowed.n);
}

void verb_senders_give(struct verb *v, const struct verb_senders *lists)
{
    verb_version(v, verb_senders_version(lists));
    VERB_FIELDS(v, {"blocked", .texts = lists->blocked.list, .n = lists->blocked.n},
                {"allowed", .texts = lists->allowed.list, .n = lists->allowed.n});
}

const struct verb_param verb_senders_params[] = {
    {"user", PARAM_ADDRESS, PARAM_SUBJECT, "Email address of the user whose lists of senders are changed.",
     .needs = "sender|file"},
    {"sender", PARAM_TEXT, PARAM_POSITION | PARAM_REPEATED,
     "Address of a sender, or @DOMAIN for all senders of a domain.", .label = "ADDRESS|@DOMAIN"},
    {"file", PARAM_INPUT, PARAM_OPTION, "File that lists more senders, one per line."},
    {NULL},
};

enum err verb_senders_run(struct verb *v, const struct verb_senders_kind *kind)
{
    const Pb__ResolvedTarget *account;
    struct verb_senders given = {.blocked.n = 0};
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    import_set_init(&set, &(struct import_options){.stored = kind->removes, .allows_senders = kind->allows});
    TRY(verb_items_read(v, "sender", import_item_sender, &set, kind->allows ? &given.allowed : &given.blocked));
    TRY(verb_account_find(v, verb_text(v, "user"), &account));
    return verb_senders_change(v, account->name, kind->edit, &given);
}
