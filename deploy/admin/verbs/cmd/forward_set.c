#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/directory/alias_mark.h"

#define FORWARD_TARGETS_MAX 20

static const struct verb_param forward_set_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"target", PARAM_ADDRESS, PARAM_POSITION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Addresses to which the user's mail is forwarded, at most 20.", .check = verb_forward_target_check,
     .member = "targets"},
    {"keep_copy", PARAM_BOOL, PARAM_OPTION,
     "Whether a copy of forwarded mail is also delivered to the user's own mailbox. A new forward keeps a copy by "
     "default."},
    {NULL},
};

struct forward_change {
    const char *user;
    struct verb_forward made;
};

static enum err targets_take(struct verb *v, const char *user, const struct verb_targets *old, struct verb_targets *out)
{
    const struct verb_texts given = verb_texts(v, "target");
    *out = (struct verb_targets){.n = 0};
    if (given.n > FORWARD_TARGETS_MAX) {
        return verb_fail(v, ERR_INVAL, "target", CODED("forward.targets most", "a forward can have at most %d targets"),
                         FORWARD_TARGETS_MAX);
    }
    for (size_t i = 0; i < given.n; i++) {
        if (verb_name_same(v, given.list[i], user)) {
            return verb_fail(
                v, ERR_INVAL, "target",
                CODED("forward.own address",
                      "%s is the user's own address, so it cannot be a forwarding target; keep a copy instead"),
                user);
        }
        if (verb_targets_find(v, old, given.list[i]) == old->n) { /* a target that the forward has already may stay */
            TRY(verb_forward_domain_check(v, "target", given.list[i]));
        }
        TRY(verb_targets_add(v, out, given.list[i]));
    }
    return OK;
}

static enum err forward_set_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct forward_change *ch = user;
    struct verb_forward *f = &ch->made;
    TRY(verb_forward_of(v, ch->user, old, f));
    const uint64_t version = verb_forward_version(f);
    TRY(verb_precondition(v, true, version));
    if (verb_sets(v, "target")) {
        TRY(targets_take(v, ch->user, old, &f->targets));
    }
    if (verb_sets(v, "keep_copy")) {
        f->keep_copy = !verb_given(v, "keep_copy") || verb_number(v, "keep_copy") != 0;
    }
    f->keep_copy = f->keep_copy || f->targets.n == 0;
    if (verb_forward_version(f) == version) { /* the user may stand anywhere among the old targets */
        *made = *old;
        return OK;
    }
    for (size_t i = 0; i < f->targets.n; i++) {
        TRY(verb_targets_add(v, made, f->targets.list[i]));
    }
    if (f->keep_copy && made->n > 0) {
        return verb_targets_add(v, made, ch->user);
    }
    return OK;
}

static enum err forward_set_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    TRY(verb_diversion_guard(v, "address"));
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    struct forward_change ch = {.user = account->name};
    TRY(verb_alias_change_of(v, account->name, account->account, forward_set_edit, &ch));
    TRY(verb_forward_mark_end(v, account->name, (struct account_id){account->account}));
    verb_forward_give(v, &ch.made);
    return OK;
}

VERB(forward_set) = {
    .name = "forward set",
    .group = GROUP_USERS,
    .help = "forward a user's mail to the given addresses, replacing any previous targets",
    .params = forward_set_params,
    .fields = verb_forward_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = forward_set_run,
    .route = "PUT|PATCH /v1/users/{address}/forward",
    .role = ROLE_USER,
};
