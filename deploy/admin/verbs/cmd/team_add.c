/* A team's mailbox is an ordinary account whose password nobody knows. Each step can be repeated, and so can the
 * command. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/account_make.h"
#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/users/readers.h"
#include "deploy/admin/verbs/users/team.h"
#include "frontend/auth/auth.h"
#include "frontend/backend/dot_levels.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/name.h"

static enum err team_add_folder_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct name_path path;
    *out = 0;
    if (name_split(slice_str(text), &path) != OK) {
        return verb_fail(v, ERR_INVAL, p->name, CODED("team.bad_folder folder", "'%s' is not a valid folder name"),
                         verb_safe(&v->arena, text));
    }
    return OK;
}

static const struct verb_param team_add_params[] = {
    {"address", PARAM_NEW_ADDRESS, PARAM_SUBJECT, "Email address of the team."},
    {"member", PARAM_WORD, PARAM_ARG | PARAM_REPEATED | PARAM_UNSCOPED,
     "Users to add as members. Each must be in the same domain as the team.", .member = "members"},
    {"folder", PARAM_WORD, PARAM_OPTION | PARAM_REPEATED | PARAM_UNSCOPED,
     "Folders to create in the team's mailbox, in addition to the standard folders.", .label = "NAME",
     .check = team_add_folder_check, .member = "folders"},
    VERB_RIGHTS_PARAM,
    {"no_send", PARAM_FLAG, PARAM_OPTION, "Do not allow these members to send mail from the team's address."},
    {"only_new", PARAM_FLAG, PARAM_OPTION, "Fail if the address already has a mailbox, even if it is a team's."},
    {"convert", PARAM_FLAG, PARAM_OPTION,
     "Turn an existing user's mailbox into a team. The members can then read all mail that is already in it.",
     .excludes = "only_new"},
    {NULL},
};

static const struct verb_cell team_add_fields[] = {
    {"team", CELL_TEXT, "Email address of the team."},
    {"created", CELL_BOOL, "Whether this request created the team's account."},
    {"members", CELL_TEXTS, "Addresses of the team members that were given in the request."},
    {NULL},
};

/* The request may have hundreds of members, so each failure names the member. */
static enum err member_find(struct verb *v, const char *team, const char *given, const char **out)
{
    bool seen = true;
    if (mail_address_has_at(slice_str(given))) {
        TRY(verb_in_view(v, given, &seen));
    }
    if (!seen) {
        return verb_fail_on(v, ERR_PERM, "member", given,
                            CODED("rights.not_yours", "this address or domain is not one of yours"));
    }
    return verb_share_grantee(v, "member", team, given, out);
}

/* Before anything is made. It leaves the members' stored addresses in the list. */
static enum err members_find(struct verb *v, const char *team, struct verb_texts members)
{
    const char *domain;
    const char *other;
    TRY(verb_domain_find(v, mail_address_domain(team), &domain));
    TRY(verb_share_other_domain(v, team, &other));
    for (size_t i = 0; i < members.n; i++) {
        const char *name;
        TRY(member_find(v, team, members.list[i], &name));
        if (strcmp(name, GRANTEE_ANYONE_NAME) == 0 || verb_name_same(v, name, team) ||
            (strcmp(mail_address_domain(name), domain) != 0 && strcmp(mail_address_domain(name), other) != 0)) {
            return verb_fail_on(v, ERR_INVAL, "member", name,
                                CODED("team.other_domain domain",
                                      "a team member must be another user of %s, which is the team's domain"),
                                domain);
        }
        members.list[i] = (char *)(uintptr_t)name;
    }
    return OK;
}

/* What the team's mailbox has once the members are added. */
struct team_size {
    struct verb_targets grantees;
    size_t folders;
    struct account_id id; /* The team's account, or 0 if the team is new. */
    size_t other_rights;  /* Number of the rights of grantees who are not in the request. */
};

static enum err team_folder_count(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    (void)v;
    (void)mailbox;
    ((struct team_size *)user)->folders++;
    return OK;
}

/* The size has the request's members already. ERR_NOTFOUND: the team is new. */
static enum err existing_size_add(struct verb *v, const char *address, struct team_size *io)
{
    const Pb__ResolvedTarget *user;
    struct account_ref team;
    struct share_right *rights;
    size_t n;
    const size_t requested = io->grantees.n;
    TRY(verb_account_find(v, address, &user));
    TRY(verb_share_user(v, address, &team));
    io->id = team.id;
    TRY(verb_mailboxes(v, team.shard, team.id, NULL, team_folder_count, io));
    TRY(shares_get(v->backend, &team, NULL, &v->arena, &rights, &n));
    for (size_t i = 0; i < n; i++) {
        TRY(verb_targets_add(v, &io->grantees, rights[i].identifier));
        io->other_rights += verb_targets_find(v, &io->grantees, rights[i].identifier) >= requested;
    }
    return OK;
}

static enum err member_room_check(struct verb *v, const char *member, const char *team, struct account_id team_id)
{
    struct account_ref guest;
    TRY(verb_share_user(v, member, &guest));
    enum err e = shares_room_check(v->backend, &guest, team_id);
    if (e == OK && !verb_given(v, "no_send")) {
        e = verb_identity_room_check(v, member, team);
    }
    if (e == ERR_LIMIT) {
        return verb_fail_on(
            v, e, "member", member,
            CODED("team.member_full",
                  "this user has reached a limit on shared folders or sender addresses; nothing was changed"));
    }
    return e;
}

/* Storage adds one member at a time, so its refusal would leave a part of the team. */
static enum err team_size_check(struct verb *v, const char *address, struct verb_texts members, size_t named_folders)
{
    struct team_size size = {.folders = 0};
    TRY(verb_targets_add_all(v, &size.grantees, &(struct verb_targets){members.list, members.n}));
    const size_t requested = size.grantees.n;
    TRY(store_optional(existing_size_add(v, address, &size)));
    if (size.grantees.n > RIGHTS_GRANTEES_MAX) {
        return verb_fail(v, ERR_LIMIT, "member",
                         CODED("team.too_many most members",
                               "a team can have at most %u members, and this one would have %zu; nothing was changed"),
                         RIGHTS_GRANTEES_MAX, size.grantees.n);
    }
    /* A member also has a right for the folders that are created later. */
    if (size.other_rights + requested * (size_max(size.folders, named_folders) + 1) > RIGHTS_ROWS_MAX) {
        return verb_fail(
            v, ERR_LIMIT, "member",
            CODED("team.too_many_rights most",
                  "the number of a team's members times the number of its folders can be at most %u; nothing "
                  "was changed"),
            RIGHTS_ROWS_MAX);
    }
    for (size_t i = 0; i < members.n; i++) {
        TRY(member_room_check(v, members.list[i], address, size.id));
    }
    return OK;
}

struct former_alias {
    char *name;
    struct verb_targets targets;
    struct verb_quota quota;
};

static enum err former_alias_name(struct verb *v, size_t i, void *user, char **out)
{
    (void)v;
    (void)i;
    *out = ((struct former_alias *)user)->name;
    return OK;
}

static struct verb_quota former_alias_quota(size_t i, void *user)
{
    (void)i;
    return ((const struct former_alias *)user)->quota;
}

static const char *former_alias_audit(struct verb *v, size_t i, void *user)
{
    const struct former_alias *a = user;
    (void)i;
    verb_audit(v, a->name, verb_targets_text(v, &a->targets), "");
    return "";
}

/* An alias of members gives way in one write, so no mail is refused meanwhile. ERR_EXISTS: somebody else gets its
 * mail. */
static enum err alias_replace(struct verb *v, char *team, struct verb_texts members)
{
    struct former_alias a = {.name = team};
    const struct verb_targets named = {members.list, members.n};
    TRY(verb_alias_get(v, team, &a.targets));
    if (a.targets.n == 0) {
        return OK;
    }
    struct verb_targets others;
    TRY(verb_targets_minus(v, &a.targets, &named, &others));
    if (others.n > 0) {
        return ERR_EXISTS;
    }
    TRY(verb_quota_default(v, mail_address_domain(team), &a.quota));
    const struct verb_batch_maker maker = {.threads = 1,
                                           .user = &a,
                                           .name = former_alias_name,
                                           .quota = former_alias_quota,
                                           .reserve = former_alias_audit,
                                           .replaces_aliases = true};
    return verb_batch_reserve(v, &maker, 1);
}

/* An existing mailbox becomes a team only if the caller asks for that. */
static enum err existing_account_take(struct verb *v, const char *name)
{
    bool is_team;
    if (verb_given(v, "only_new")) {
        return verb_fail_on(v, ERR_EXISTS, "address", name,
                            CODED("team.has_mailbox", "this address has a mailbox already"));
    }
    TRY(verb_administrator_guard(v, "address", name));
    TRY(verb_team_is_marked(v, name, &is_team));
    if (is_team || verb_given(v, "convert")) {
        return OK;
    }
    verb_code(v, "not_a_team");
    return verb_fail_on(
        v, ERR_EXISTS, "address", name,
        CODED("team.is_user",
              "this address belongs to a user and not to a team; use --convert to give the members all of "
              "that user's mail"));
}

static enum err new_team_mark(struct verb *v, const char *name)
{
    return verb_team_mark(v, name, true);
}

/* A new account is marked before it is created, so that an interrupted command can be repeated. */
static enum err account_ensure(struct verb *v, char *team, struct verb_texts members, bool *out_created)
{
    struct shard_id shard;
    struct account_id account;
    const Pb__ReadAccountResult *row;
    Pb__Credentials credentials = PB__CREDENTIALS__INIT;
    const struct u128 random = rng_u128(rng_system());
    char password[33];
    enum err e = verb_account(v, team, &shard, &account);
    if (e == OK) {
        e = verb_account_read(v, shard, account, &row);
    }
    if (e == OK) {
        return existing_account_take(v, team);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(alias_replace(v, team, members));
    u128_hex(&random, password);
    TRY(credentials_make(slice_str(password), rng_system(), &v->arena, &credentials));
    *out_created = true;
    return verb_account_make_with(v, team, &credentials,
                                  (struct verb_first_setting){PB__SETTING_KIND__SETTING_TEAM, new_team_mark});
}

static enum err member_add(struct verb *v, struct account_ref *team, const char *member, size_t *io_revoked)
{
    const struct share_change change = {
        .folder = "", .subtree = true, .identifier = member, .rights = verb_rights(v, VERB_RIGHTS_WRITE)};
    TRY(verb_share_set(v, team, &change));
    if (verb_given(v, "no_send")) {
        return verb_identity_revoke(v, member, team->id, io_revoked);
    }
    return verb_identity_grant(v, member, team->name);
}

/* Adds the members one at a time. A concurrent request can still bring a member to a limit; the error then says that
 * only the earlier members were added. */
static enum err members_add(struct verb *v, struct account_ref *team, struct verb_texts members)
{
    size_t revoked = 0;
    for (size_t i = 0; i < members.n; i++) {
        const enum err e = member_add(v, team, members.list[i], &revoked);
        if (e == ERR_LIMIT) {
            return verb_fail_on(
                v, e, "member", members.list[i],
                CODED("team.member_limit",
                      "this user has reached a limit on shared folders or sender addresses, so only the "
                      "members before it in the request were added to the team"));
        }
        TRY(e);
    }
    verb_identity_await(revoked);
    return OK;
}

static enum err team_add_run(struct verb *v)
{
    const struct verb_texts members = verb_texts(v, "member");
    const struct verb_texts folders = verb_texts(v, "folder");
    struct account_ref team;
    bool created = false;
    char *address;
    for (size_t i = 0; i < folders.n; i++) {
        if (dot_level_is_in(folders.list[i])) {
            return verb_fail(
                v, ERR_INVAL, "folder",
                CODED("team.dot_folder",
                      "no level of a folder's name may be '.' or '..'; the levels are the parts between the slashes"));
        }
    }
    TRY(verb_require(v, FEATURE_SHARES));
    TRY(verb_name(v, verb_text(v, "address"), &address));
    TRY(members_find(v, address, members));
    TRY(team_size_check(v, address, members, folders.n));
    TRY(account_ensure(v, address, members, &created));
    TRY(verb_share_user(v, address, &team));
    TRY(verb_team_mark(v, team.name, created));
    for (size_t i = 0; i < folders.n; i++) {
        TRY(verb_mailbox_ensure(v, &team, folders.list[i]));
    }
    TRY(members_add(v, &team, members));
    if ((verb_rights(v, VERB_RIGHTS_WRITE) & RIGHT_READ) == 0 && verb_mailbox_is_unread(v, team.name, "")) {
        verb_unread_warn(v, team.name);
    }
    if (created) {
        verb_created(v);
    }
    VERB_FIELDS(v, {"team", .text = team.name}, {"created", .flag = created},
                {"members", .texts = members.list, .n = members.n});
    verb_say(v, "%s %s; these members have all its folders%s", team.name, created ? "was made" : "existed already",
             verb_given(v, "no_send") ? "" : ", and may send as it");
    return OK;
}

VERB(team_add) = {
    .name = "team add",
    .group = GROUP_USERS,
    .help = "create a team mailbox that its members share and may send as, or add members and folders to an existing "
            "team; the default rights are write",
    .params = team_add_params,
    .fields = team_add_fields,
    .missing = VERB_NO_DOMAIN,
    .errors = {{ERR_EXISTS,
                PHRASE("team.is_alias",
                       "the address is an alias; remove the alias first (see `pillarbox ctl alias remove`)")}},
    .run = team_add_run,
    .route = "POST /v1/teams/{address}/members",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
