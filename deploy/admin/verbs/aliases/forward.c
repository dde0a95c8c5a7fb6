#include "deploy/admin/verbs/aliases/forward.h"

#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"

const struct verb_cell verb_forward_fields[] = {
    {"targets", CELL_TEXTS, "Addresses to which the user's mail is forwarded, exactly as they were entered."},
    {"keep_copy", CELL_BOOL, "Whether the user also keeps a copy of forwarded mail."},
    {NULL},
};

enum err verb_forward_target_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const struct phrase *problem = mail_address_problem(slice_str(text), MAIL_ADDRESS_REMOTE);
    if (problem != NULL) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("address.unreachable address reason", "no mail can be sent to '%s': %p"),
                         verb_safe(&v->arena, text), NESTED(problem));
    }
    return verb_type_check(v, p, text, out);
}

enum err verb_forward_domain_check(struct verb *v, const char *param, const char *target)
{
    const char *domain = mail_address_domain(target);
    if (strpbrk(domain, ".[") != NULL) {
        return OK;
    }
    const enum err e = verb_domain_find(v, domain, &domain);
    if (e == ERR_NOTFOUND) {
        return verb_fail(v, ERR_INVAL, param,
                         CODED("address.no_dot address", "no mail can be sent to '%s': its domain has no dot"),
                         verb_safe(&v->arena, target));
    }
    return e;
}

enum err verb_forward_of(struct verb *v, const char *user, const struct verb_targets *alias, struct verb_forward *out)
{
    struct verb_targets others = {.list = arena_calloc(&v->arena, alias->n + 1, sizeof(*others.list))};
    TRY_ALLOC(others.list);
    for (size_t i = 0; i < alias->n; i++) {
        if (!verb_name_same(v, alias->list[i], user)) {
            others.list[others.n++] = alias->list[i];
        }
    }
    *out = (struct verb_forward){others, others.n == 0 || others.n < alias->n};
    return OK;
}

uint64_t verb_forward_version(const struct verb_forward *f)
{
    return verb_version_of_texts(f->keep_copy, f->targets.list, f->targets.n);
}

static enum err forward_end_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    (void)v;
    (void)old;
    (void)made;
    (void)user;
    return OK;
}

enum err verb_forward_end(struct verb *v, const char *user, struct account_id account)
{
    return verb_alias_change_of(v, user, account.v, forward_end_edit, NULL);
}

void verb_forward_give(struct verb *v, const struct verb_forward *f)
{
    verb_version(v, verb_forward_version(f));
    VERB_FIELDS(v, {"targets", .texts = f->targets.list, .n = f->targets.n}, {"keep_copy", .flag = f->keep_copy});
}
