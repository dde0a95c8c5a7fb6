#include "deploy/admin/account_files/import.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

#define LIST_USE (PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED)

static const struct verb_param sender_set_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"blocked", PARAM_TEXT, LIST_USE,
     "Complete list of blocked senders, which replaces the current list. Each entry is an address or @DOMAIN.",
     .label = "ADDRESS|@DOMAIN"},
    {"allowed", PARAM_TEXT, LIST_USE,
     "Complete list of allowed senders, which replaces the current list. Each entry is an address or @DOMAIN.",
     .label = "ADDRESS|@DOMAIN"},
    {NULL},
};

static enum err sender_list_take(struct verb *v, const char *param, struct import_set *set, struct verb_set *out)
{
    const struct verb_texts values = verb_texts(v, param);
    struct import_list list = {.n = 0};
    for (size_t i = 0; i < values.n && set->n_bad == 0; i++) {
        TRY(import_list_add(set, import_item_sender, 0, slice_str(values.list[i]), &list));
    }
    for (size_t i = 0; i < set->n_messages; i++) {
        const struct import_message *m = import_message_at(set, i);
        if (m->bad) {
            return verb_fail(v, ERR_INVAL, param, "%p", NESTED(verb_safe_phrase(&v->arena, m->phrase)));
        }
    }
    *out = verb_set_of(list.items, list.n);
    return OK;
}

static enum err sender_set_edit(struct verb *v, const struct verb_senders *given, struct verb_senders *io)
{
    TRY(verb_precondition(v, true, verb_senders_version(io)));
    if (verb_sets(v, "blocked")) {
        io->blocked = (struct verb_set){.n = 0};
    }
    if (verb_sets(v, "allowed")) {
        io->allowed = (struct verb_set){.n = 0};
    }
    return verb_senders_put(v, given, io);
}

static enum err sender_set_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    struct verb_senders lists;
    SCOPED(import_set_fini) struct import_set set = {.n_bad = 0};
    import_set_init(&set, &(struct import_options){.stored = false});
    TRY(sender_list_take(v, "blocked", &set, &lists.blocked));
    TRY(sender_list_take(v, "allowed", &set, &lists.allowed));
    for (size_t i = 0; i < lists.allowed.n; i++) {
        if (verb_set_has(&lists.blocked, lists.allowed.list[i])) {
            return verb_fail(
                v, ERR_INVAL, "allowed",
                CODED("senders.both address", "%s is on both lists, but a sender cannot be both blocked and allowed"),
                lists.allowed.list[i]);
        }
    }
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_senders_change(v, account->name, sender_set_edit, &lists));
    TRY(verb_senders_get(v, account->name, &lists));
    verb_senders_give(v, &lists);
    return OK;
}

VERB(sender_set) = {
    .name = "sender set",
    .group = GROUP_RECEIVING,
    .help = "replace a user's list of blocked senders, list of allowed senders, or both",
    .params = sender_set_params,
    .fields = verb_senders_fields,
    .forms = FORMS_ALL,
    .errors = {VERB_SENDERS_TOO_LARGE},
    .missing = VERB_NO_USER,
    .run = sender_set_run,
    .route = "PUT|PATCH /v1/users/{address}/senders",
    .role = ROLE_USER,
};
