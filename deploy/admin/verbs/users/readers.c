#include "deploy/admin/verbs/users/readers.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define EXAMINED_MAX 100
#define OWNER_IDS_BYTES_MAX ((size_t)1024 * 1024)

/* The steps of a search return OK while they have found no reader, and ERR_EXISTS for the first reader. */
struct reader_search {
    const char *leaver;
    const char *examined[EXAMINED_MAX]; /* The users that an address has led to. */
    size_t n_examined;
};

static struct account_ref reader_account_of(const struct verb_user_row *user)
{
    struct account_ref account = {.id = user->account, .shard = user->shard};
    snprintf(account.name, sizeof(account.name), "%s", user->name);
    return account;
}

static bool departure_is_leaver(struct verb *v, const void *leaver, const char *name)
{
    (void)v;
    return strcmp(name, leaver) == 0;
}

/* Nobody knows the password that `team add` sets, so a team's own login counts only once it has been used. */
static enum err reader_find_owner(struct verb *v, const struct verb_user_row *user, const struct verb_departures *gone)
{
    Pb__Setting *team;
    if (user->row->disabled || gone->includes(v, gone->of, user->name)) {
        return OK;
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_TEAM, user->name, &team));
    if (team != NULL && team->team->made && user->row->last_login_s == 0) {
        return OK;
    }
    return ERR_EXISTS;
}

/* New mail arrives in INBOX, so rights on other folders do not make a reader. */
static enum err reader_find_in_mailbox(struct verb *v, const char *address, const struct verb_departures *gone)
{
    struct verb_user_row user;
    struct share_right *rights;
    size_t n;
    TRY(verb_user_row_find(v, address, &user));
    TRY(reader_find_owner(v, &user, gone));
    struct account_ref owner = reader_account_of(&user);
    TRY(verb_require(v, FEATURE_SHARES));
    TRY(shares_get(v->backend, &owner, "INBOX", &v->arena, &rights, &n));
    for (size_t i = 0; i < n; i++) {
        if ((rights[i].rights & RIGHT_READ) == 0 || gone->includes(v, gone->of, rights[i].identifier)) {
            continue;
        }
        if (strcmp(rights[i].identifier, GRANTEE_ANYONE_NAME) == 0) {
            return ERR_EXISTS;
        }
        TRY(verb_user_row_find(v, rights[i].identifier, &user));
        TRY(reader_find_owner(v, &user, gone));
    }
    return OK;
}

static enum err reader_scope_check(struct verb *v, const char *address)
{
    bool visible;
    TRY(verb_in_scope(v, address, &visible));
    if (visible) {
        return OK;
    }
    return ERR_EXISTS;
}

/* Appends the user to those that are to be examined, unless it is among them. */
static enum err reader_search_add_user(struct reader_search *s, const char *user)
{
    for (size_t i = 0; i < s->n_examined; i++) {
        if (strcmp(s->examined[i], user) == 0) {
            return OK;
        }
    }
    if (s->n_examined == EXAMINED_MAX) {
        return ERR_LIMIT;
    }
    s->examined[s->n_examined++] = user;
    return OK;
}

/* Adds the users to whom the address leads. An address at another server counts as a reader. */
static enum err reader_search_add_address(struct verb *v, struct reader_search *s, const char *address)
{
    const Pb__ReadResolveResult *r;
    bool has_left;
    TRY(reader_scope_check(v, address));
    TRY(verb_leaver_is_marked(v, address, &has_left));
    TRY(verb_resolve(v, address, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
        for (size_t i = 0; i < r->n_nobody; i++) {
            TRY(reader_scope_check(v, r->nobody[i]));
        }
        return OK;
    }
    if (has_left && r->n_aliases > 0) { /* The leaver's mailbox is removed, and only the forward remains. */
        return OK;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == 0) {
            return ERR_EXISTS;
        }
        TRY(reader_search_add_user(s, r->targets[i]->name));
    }
    if (r->n_targets > 0) {
        return OK;
    }
    return ERR_EXISTS;
}

static enum err reader_search_examine(struct verb *v, struct reader_search *s, const char *user)
{
    struct verb_targets forward;
    bool has_left;
    TRY(reader_scope_check(v, user));
    TRY(reader_find_in_mailbox(v, user, &(struct verb_departures){departure_is_leaver, s->leaver}));
    TRY(verb_leaver_is_marked(v, user, &has_left));
    if (has_left || strcmp(user, s->leaver) == 0) {
        return OK;
    }
    TRY(verb_alias_get(v, user, &forward));
    for (size_t i = 0; i < forward.n; i++) {
        TRY(reader_search_add_address(v, s, forward.list[i]));
    }
    return OK;
}

static enum err reader_find_for_address(struct verb *v, const char *address, const char *leaver)
{
    struct reader_search s = {.leaver = leaver};
    TRY(reader_search_add_address(v, &s, address));
    for (size_t i = 0; i < s.n_examined; i++) {
        TRY(reader_search_examine(v, &s, s.examined[i]));
    }
    return OK;
}

bool verb_mailbox_is_unread_without(struct verb *v, const char *user, const struct verb_departures *gone)
{
    VERB_OWN_ARENA(v);
    return reader_scope_check(v, user) == OK && reader_find_in_mailbox(v, user, gone) == OK;
}

bool verb_mailbox_is_unread(struct verb *v, const char *user, const char *leaver)
{
    return verb_mailbox_is_unread_without(v, user, &(struct verb_departures){departure_is_leaver, leaver});
}

bool verb_address_is_unread(struct verb *v, const char *address, const char *leaver)
{
    VERB_OWN_ARENA(v);
    return reader_find_for_address(v, address, leaver) == OK;
}

void verb_unread_warn(struct verb *v, const char *address)
{
    if (mail_address_is_whole_domain(address)) {
        verb_warn(v, CODED("leave.unread_catch_all address", "nobody will read the mail of the catch-all %s"),
                  verb_safe(&v->arena, address));
        return;
    }
    verb_warn(v, CODED("leave.unread address", "mail for %s is still accepted, but nobody will read it"),
              verb_safe(&v->arena, address));
}

void verb_unread_team_warn(struct verb *v, const char *team)
{
    verb_warn(v, CODED("leave.unread_team address", "nobody is left to read the team mailbox %s; add a member to it"),
              verb_safe(&v->arena, team));
}

/* Adds the id to the array. Returns false if it is there already. */
static bool owner_id_add(struct buf *io_ids, struct account_id id)
{
    for (size_t at = 0; at < io_ids->len; at += sizeof(id)) {
        if (memcmp(io_ids->base + at, &id, sizeof(id)) == 0) {
            return false;
        }
    }
    return buf_append(io_ids, &id, sizeof(id)) == OK;
}

void verb_unread_teams_warn_without(struct verb *v, const char *user, const struct verb_departures *gone,
                                    struct buf *io_examined)
{
    struct verb_user_row row;
    struct account_ref *owners;
    size_t n;
    VERB_OWN_ARENA(v);
    if (verb_require(v, FEATURE_SHARES) != OK || verb_user_row_find(v, user, &row) != OK) {
        return;
    }
    struct account_ref guest = reader_account_of(&row);
    if (shares_owners(v->backend, &guest, true, &v->arena, &owners, &n) != OK) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        if (owner_id_add(io_examined, owners[i].id) && verb_mailbox_is_unread_without(v, owners[i].name, gone)) {
            verb_unread_team_warn(v, owners[i].name);
        }
    }
}

void verb_unread_teams_warn(struct verb *v, const char *leaver)
{
    SCOPED_BUF(examined, OWNER_IDS_BYTES_MAX);
    verb_unread_teams_warn_without(v, leaver, &(struct verb_departures){departure_is_leaver, leaver}, &examined);
}
