#include "deploy/admin/verbs/aliases/alias_targets.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "deploy/admin/verbs/aliases/list_limit.h"
#include "deploy/admin/verbs/aliases/members.h"

#define SMALL_RESOLVER_ADDRESSES 400 /* The resolver gives up there below FEATURE_LARGE_LISTS. */
#define WARNINGS_MAX 20              /* about the targets of a large list */

const struct verb_param verb_alias_targets_params[] = {
    {"address", PARAM_NEW_ADDRESS, PARAM_SUBJECT | PARAM_CATCH_ALL,
     "Address of the alias, or @DOMAIN for a catch-all."},
    {"target", PARAM_ADDRESS, PARAM_ARG | PARAM_REPEATED | PARAM_UNSCOPED,
     "Target addresses, to which the alias's mail is delivered.", .member = "targets"},
    {"forward", PARAM_FLAG, PARAM_OPTION,
     "Allow the alias's address to be an existing user's address, so that the user's mail is forwarded. Without this "
     "option a user's address is refused, so that a typing mistake cannot divert the user's mail."},
    {NULL},
};

const struct verb_cell verb_alias_targets_fields[] = {
    {"alias", CELL_TEXT, "Address of the alias, exactly as it is stored."},
    {"targets", CELL_TEXTS, "Target addresses of the alias after the change."},
    {"old_targets", CELL_TEXTS, "Target addresses of the alias before the change."},
    {"no_copy_kept", CELL_BOOL,
     "Whether the alias forwards a user's mail without keeping a copy in the user's own mailbox."},
    {NULL},
};

struct change {
    verb_targets_edit edit;
    char *address;
    struct verb_targets given;
    struct verb_targets old;
    struct verb_targets made;
    uint64_t account; /* that has the alias's name, and forwards by it; 0: none */

    /* What would happen to mail for the alias. */
    bool anybody; /* gets it, here or elsewhere */
    bool loop;
    bool nested; /* a target is an alias, or forwards */
    bool keeps;  /* that account gets a copy */
};

static bool names(struct verb *v, char **list, size_t n, const char *address)
{
    return verb_targets_find(v, &(struct verb_targets){list, n}, address) < n;
}

static bool reaches(const Pb__ReadResolveResult *r, uint64_t account)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == account) {
            return true;
        }
    }
    return false;
}

static enum err find_owner(struct verb *v, struct change *ch)
{
    const Pb__ResolvedTarget *owner;
    enum err e = verb_account_find(v, ch->address, &owner);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    ch->account = owner->account;
    return OK;
}

/* Why no mail can ever go to the target; NULL: it can. An alias reaches a user whatever that user's name is. */
static const struct phrase *target_problem(const char *target, const Pb__ReadResolveResult *r)
{
    struct smtp_path path;
    const char *bracket = strrchr(target, '<');
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
        return NULL;
    }
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        return mail_address_problem(slice_str(target), MAIL_ADDRESS_HOSTED);
    }
    /* The target may stand in angle brackets. It may not have the name or comment that SMTP allows. */
    if ((bracket == NULL || bracket == target) && strpbrk(target, "(:,;") == NULL &&
        smtp_path_parse_remote(target, &path) == OK) {
        target = path.mailbox;
    }
    return mail_address_problem(slice_str(target), MAIL_ADDRESS_REMOTE);
}

/* A customer learns only whether a target is a name of its own. All else is taken for an address elsewhere, since even
 * its own aliases may lead through another customer's. */
static enum err target_resolve(struct verb *v, const char *target, const Pb__ReadResolveResult **out)
{
    static const Pb__ReadResolveResult elsewhere = PB__READ_RESOLVE_RESULT__INIT;
    bool own;
    *out = &elsewhere;
    TRY(verb_in_scope(v, target, &own));
    if (own) {
        TRY(verb_resolve(v, target, out));
    }
    if (verb_is_scoped(v) && ((*out)->n_aliases > 0 || (*out)->forwarded != NULL)) {
        *out = &elsewhere;
    }
    return OK;
}

static enum err look_at(struct verb *v, struct change *ch, char *target)
{
    const Pb__ReadResolveResult *r;
    if (ch->account == 0 && names(v, &target, 1, ch->address)) {
        ch->loop = true;
        verb_warn(v, CODED("alias.itself address", "the target %s is the alias itself"), target);
        return OK;
    }
    TRY(target_resolve(v, target, &r));
    const struct phrase *problem = target_problem(target, r);
    if (problem != NULL && names(v, ch->given.list, ch->given.n, target)) {
        return verb_fail(v, ERR_INVAL, "target",
                         CODED("address.unreachable address reason", "no mail can be sent to '%s': %p"), target,
                         NESTED(problem));
    }
    bool loop = names(v, r->aliases, r->n_aliases, ch->address) || names(v, r->nobody, r->n_nobody, ch->address);
    ch->loop = ch->loop || loop;
    ch->nested = ch->nested || r->n_aliases > 0 || r->forwarded != NULL;
    ch->anybody = ch->anybody || r->kind != PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
    const Pb__ReadResolveResult *followed = r->forwarded != NULL ? r->forwarded : r;
    ch->keeps =
        ch->keeps || names(v, &target, 1, ch->address) || reaches(r, ch->account) || reaches(followed, ch->account);
    if (loop) {
        verb_warn(v, CODED("alias.loop address", "%s leads back to the alias; mail is not delivered along this loop"),
                  target);
    } else if (problem != NULL) { /* an earlier release has stored it */
        verb_warn(
            v,
            CODED("alias.bad_target address", "%s is not an address to which mail can be sent, so it receives no copy"),
            target);
    } else if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        verb_warn(
            v,
            CODED("alias.unknown_target address",
                  "no user or alias has the address %s yet, so that target receives no mail until one is created"),
            target);
    }
    return OK;
}

/* Whether the batched lookup leaves nothing to say about a target. */
static bool is_deliverable(const char *target, Pb__Member__Kind kind)
{
    static const Pb__ReadResolveResult elsewhere = PB__READ_RESOLVE_RESULT__INIT;
    return kind == PB__MEMBER__KIND__MAILBOX ||
           (kind == PB__MEMBER__KIND__REMOTE && target_problem(target, &elsewhere) == NULL);
}

/* Only new targets are checked. An invalid one is always refused, but warnings are limited to the first few. */
static enum err large_list_look_at(struct verb *v, struct change *ch, const struct verb_targets *added)
{
    const Pb__Member **members;
    size_t unknown = 0;
    size_t aliases = 0;
    TRY(verb_members_read(v, added, &v->arena, &members));
    ch->anybody = added->n < ch->made.n;
    for (size_t i = 0; i < added->n; i++) {
        char *target = added->list[i];
        const Pb__Member__Kind kind =
            verb_member_is_visible(v, target, members[i]) ? members[i]->kind : PB__MEMBER__KIND__REMOTE;
        if (is_deliverable(target, kind) || (kind == PB__MEMBER__KIND__ALIAS && ++aliases > WARNINGS_MAX)) {
            ch->anybody = true;
        } else if (kind != PB__MEMBER__KIND__NOBODY || ++unknown <= WARNINGS_MAX ||
                   !mail_address_valid(slice_str(target), MAIL_ADDRESS_HOSTED)) {
            TRY(look_at(v, ch, target));
        }
    }
    if (unknown > WARNINGS_MAX) {
        verb_warn(v, CODED("alias.more_unknown more", "%zu more targets are not yet the address of any user or alias"),
                  unknown - WARNINGS_MAX);
    }
    return OK;
}

static enum err targets_check(struct verb *v, struct change *ch)
{
    struct verb_targets added;
    TRY(verb_targets_minus(v, &ch->made, &ch->old, &added));
    struct verb_list_change list = {
        .name = ch->address, .targets = ch->made, .is_forward = ch->account != 0, .grows = added.n > 0};
    TRY(verb_list_limits_check(v, &list, 1));
    if (list.refusal != NULL) {
        return verb_fail_on(v, ERR_LIMIT, "target", verb_text(v, "address"), "%p", NESTED(list.refusal));
    }
    if (ch->made.n > DIR_TARGETS_MAX) {
        return large_list_look_at(v, ch, &added);
    }
    for (size_t i = 0; i < ch->made.n; i++) {
        TRY(look_at(v, ch, ch->made.list[i]));
    }
    return OK;
}

static enum err change_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct change *ch = user;
    ch->old = *old;
    ch->anybody = ch->loop = ch->keeps = false;
    if (verb_targets_domain(old) != NULL) {
        verb_code(v, "alias_domain");
        return verb_fail(v, ERR_LOCKED, "address",
                         CODED("alias.domain_catch_all address",
                               "%s is an alias domain, and has no catch-all of its own (see `domain alias --off`)"),
                         ch->address);
    }
    TRY(verb_precondition(v, old->n > 0, verb_version_of_texts(0, old->list, old->n)));
    TRY(ch->edit(v, old, &ch->given, made));
    ch->made = *made;
    TRY(targets_check(v, ch));
    if (ch->loop && !ch->anybody) {
        return verb_fail_on(
            v, ERR_INVAL, "target", ch->address,
            CODED("alias.nobody", "the targets only lead back to the alias, so nobody would get its mail"));
    }
    return OK;
}

static enum err change_make(struct verb *v, const char *address, struct change *ch)
{
    TRY(verb_name(v, address, &ch->address));
    TRY(find_owner(v, ch));
    if (ch->account != 0 && !verb_given(v, "forward")) {
        verb_code(v, "address_taken");
        if (verb_form(v) == FORM_DATA) {
            return verb_fail(v, ERR_EXISTS, "address",
                             CODED("alias.is_user address",
                                   "%s is a user, so it cannot be an alias; set a forward for the user instead"),
                             address);
        }
        return verb_fail(
            v, ERR_EXISTS, "address",
            CODED("alias.needs_forward address",
                  "%s already exists as a user; to forward that user's mail to the targets, add --forward"),
            address);
    }
    return verb_alias_change(v, ch->address, change_edit, ch);
}

static void size_warn(struct verb *v, const struct change *ch)
{
    const Pb__ReadResolveResult *r;
    if (ch->nested && verb_require(v, FEATURE_LARGE_LISTS) == ERR_UNSUPPORTED &&
        verb_resolve(v, ch->address, &r) == OK && (verb_resolved_is_large(r) || verb_resolved_is_large(r->forwarded))) {
        verb_warn(v,
                  CODED("alias.large_needs_upgrade address least effect",
                        "%s leads to %d addresses or more: its mail is %s until all storage nodes have been upgraded"),
                  ch->address, SMALL_RESOLVER_ADDRESSES, verb_resolved_is_large(r) ? "deferred" : "not forwarded");
    }
}

enum err verb_alias_targets_change(struct verb *v, verb_targets_edit edit, const char **out_address,
                                   struct verb_targets *out_old)
{
    const char *address = verb_text(v, "address");
    const struct verb_texts given = verb_texts(v, "target");
    struct change ch = {.edit = edit, .given = {given.list, given.n}};
    enum err e = change_make(v, address, &ch);
    if (e == v->reported && e != OK) {
        return e;
    }
    if (e == ERR_EXISTS) {
        return verb_fail(v, e, "address",
                         CODED("forward.needs_upgrade address",
                               "%s is a user, and users can forward only when all storage nodes have been upgraded"),
                         address);
    }
    if (e == ERR_LIMIT) { /* A user has got the address since the limits were checked. */
        return verb_fail_on(v, e, "target", address,
                            CODED("forward.targets most", "a forward can have at most %d targets"), DIR_TARGETS_MAX);
    }
    TRY(e);
    size_warn(v, &ch);
    const bool no_copy = ch.account != 0 && ch.anybody && !ch.keeps;
    if (ch.old.n == 0) {
        verb_created(v);
    }
    if (ch.old.n == 0 && ch.account == 0) {
        verb_taken_address_warn(v, ch.address);
    }
    verb_version(v, verb_version_of_texts(0, ch.made.list, ch.made.n));
    VERB_FIELDS(v, {"alias", .text = ch.address}, {"targets", .texts = ch.made.list, .n = ch.made.n},
                {"old_targets", .texts = ch.old.list, .n = ch.old.n}, {"no_copy_kept", .flag = no_copy});
    if (no_copy) {
        verb_say(
            v,
            CODED(
                "forward.no_copy address",
                "%s: this user's mail is forwarded and no copy is kept; to keep a copy, add the user's own address as "
                "a target"),
            address);
    }
    *out_address = ch.address;
    *out_old = ch.old;
    return OK;
}

enum err verb_alias_removable(struct verb *v, const struct verb_targets *old)
{
    if (old->n == 0) {
        return ERR_NOTFOUND;
    }
    if (verb_targets_domain(old) != NULL && !verb_has_role(v, ROLE_TENANT)) {
        return verb_fail(
            v, ERR_PERM, "address",
            CODED("alias.domain_role", "this is an alias domain, and changing it requires the role `tenant`"));
    }
    return verb_precondition(v, true, verb_version_of_texts(0, old->list, old->n));
}
