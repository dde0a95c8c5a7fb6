/* No request of a customer may end a rule of the provider. Each kind of setting says whether a replacement evades it;
 * this file finds the replacement that a transition causes. It also keeps callers from locking themselves out. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting_owner.h"
#include "deploy/admin/verbs/sending/limit_use.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/tokens/restricted.h"
#include "deploy/admin/verbs/transition/steps.h"
#include "proto/base/clock.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

static enum err configured_limits(struct verb *v, Pb__LimitValues *io)
{
    uint64_t configured[LIMIT_KINDS];
    Pb__LimitValue *values = arena_calloc(&v->arena, LIMIT_KINDS, sizeof(*values));
    TRY_ALLOC(values);
    TRY(verb_limit_defaults(v, configured));
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        pb__limit_value__init(&values[kind]);
        values[kind].value = (uint32_t)configured[kind];
        *limit_value(io, kind) = &values[kind];
    }
    return OK;
}

/* `domain` is the domain whose setting would apply in place of that of `name`. It is NULL if none would. */
static enum err kind_is_evaded(struct verb *v, const struct setting_kind *k, const char *name, const char *domain,
                               bool *out)
{
    Pb__LimitValues limits = PB__LIMIT_VALUES__INIT;
    Pb__Setting *now;
    Pb__Setting *of_domain = NULL;
    Pb__Setting *of_cluster = NULL;
    TRY(verb_setting_get(v, k->id, name, &now));
    if (now == NULL) {
        *out = false;
        return OK;
    }
    if (domain != NULL) {
        TRY(verb_setting_get(v, k->id, domain, &of_domain));
    }
    if ((k->forms & SETTING_FORM_CLUSTER) != 0) {
        TRY(verb_setting_get(v, k->id, VERB_CLUSTER_NAME, &of_cluster));
    }
    TRY(configured_limits(v, &limits));
    *out =
        k->is_evaded(&(struct setting_replacement){now, of_domain, of_cluster, verb_principal(v)->tenant_id, &limits});
    return OK;
}

/* Sets *out to the first kind whose rule would be evaded, or to NULL. */
static enum err evaded_kind_find(struct verb *v, enum setting_form form, const char *name, const char *domain,
                                 const struct setting_kind **out)
{
    bool evaded = false;
    *out = NULL;
    SETTING_KINDS_FOREACH (k) {
        if (k->is_evaded != NULL && (k->forms & form) != 0 && verb_is_scoped(v)) {
            TRY(kind_is_evaded(v, k, name, domain, &evaded));
        }
        if (evaded) {
            *out = k;
            break;
        }
    }
    return OK;
}

/* A domain's administrator may not learn of every kind, such as a journal. */
static const char *rule_title(const struct verb *v, const struct setting_kind *k)
{
    if (verb_has_role(v, ROLE_TENANT)) {
        return k->title;
    }
    return "rules";
}

static enum err guard_own_rules(struct verb *v, const char *param, enum setting_form form, const char *name,
                                const char *domain)
{
    const struct setting_kind *k;
    TRY(evaded_kind_find(v, form, name, domain, &k));
    if (k == NULL) {
        return OK;
    }
    verb_code(v, k->evasion_code);
    return verb_fail(v, ERR_PERM, param,
                     CODED("provider_rule.own rule name",
                           "your provider has set the %s of %s, so only your provider can remove or rename it"),
                     rule_title(v, k), verb_safe(&v->arena, name));
}

static enum err guard_user_hold(struct verb *v, const char *param, const Pb__ResolvedTarget *user)
{
    Pb__ReadSendCounts req = PB__READ_SEND_COUNTS__INIT;
    const Pb__ReadSendCountsResult *counts = NULL;
    req.account = user->account;
    req.now_ms = clock_wall_ms(clock_system());
    TRY(store_optional(verb_call(v, (struct shard_id){user->shard}, (struct account_id){user->account},
                                 rpc_send_counts(&req, &counts))));
    if (counts == NULL || counts->held[0] == '\0') {
        return OK;
    }
    verb_code(v, "sending_restricted");
    return verb_fail(v, ERR_PERM, param,
                     CODED("user.held address",
                           "the outgoing mail of %s is on hold, so only your provider can remove or rename this user"),
                     verb_safe(&v->arena, user->name));
}

/* A customer could evade a hold or a rule by freeing the user's address and creating a new user with it. */
enum err guard_user_leaves(struct verb *v, const char *param, const char *address)
{
    const Pb__ResolvedTarget *user = NULL;
    TRY(verb_administrator_guard(v, param, address));
    if (verb_is_scoped(v)) {
        TRY(store_optional(verb_account_find(v, address, &user)));
    }
    if (user == NULL) {
        return OK;
    }
    TRY(verb_queue_tenant_guard(v, param));
    TRY(guard_own_rules(v, param, SETTING_FORM_USER, user->name, mail_address_domain(user->name)));
    return guard_user_hold(v, param, user);
}

static enum err guard_item_leaves(struct verb *v, const Pb__DirectoryItem *item, void *)
{
    VERB_OWN_ARENA(v);
    return guard_user_leaves(v, NULL, item->name);
}

enum err guard_users_leave(struct verb *v, const char *domain)
{
    if (!verb_is_scoped(v)) {
        return OK;
    }
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, guard_item_leaves, NULL);
}

enum err guard_domain_leaves(struct verb *v, const char *domain)
{
    return guard_own_rules(v, NULL, SETTING_FORM_DOMAIN, domain, NULL);
}

enum err guard_users_move(struct verb *v, const char *from, const char *to)
{
    const struct setting_kind *k = NULL;
    if (strcmp(from, to) != 0) {
        TRY(evaded_kind_find(v, SETTING_FORM_DOMAIN, from, to, &k));
    }
    if (k == NULL) {
        return OK;
    }
    verb_code(v, k->evasion_code);
    return verb_fail(v, ERR_PERM, NULL,
                     CODED("provider_rule.move rule name domain",
                           "your provider has set the %s of %s, so only your provider can move its users to %s"),
                     rule_title(v, k), verb_safe(&v->arena, from), verb_safe(&v->arena, to));
}

/* A user's own restrictions follow a rename. A domain's default follows only if the new domain has none yet. */
enum err guard_caller_moves(struct verb *v, const struct verb_transition *t)
{
    const struct setting_kind *k = setting_kind_of(PB__SETTING_KIND__SETTING_ACCESS);
    const bool of_domain = t->kind == TRANSITION_DOMAIN_RENAME;
    const char *person = verb_bearer_person(v);
    const char *domain = mail_address_domain(t->new_name);
    struct access_rules after;
    if (t->force || person == NULL || strcmp(t->name, of_domain ? mail_address_domain(person) : person) != 0) {
        return OK;
    }
    if (of_domain && verb_transition_carries(t, k)) {
        Pb__Setting *existing;
        TRY(verb_setting_get(v, k->id, domain, &existing));
        if (existing == NULL) {
            return OK;
        }
    }
    TRY(verb_access_rules_read(v, person, domain, &after));
    return verb_access_lockout_guard(v, &after);
}
