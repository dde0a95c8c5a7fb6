#include "deploy/admin/verbs/recovery/invitation.h"

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "proto/base/clock.h"
#include "storage/mailbox/key.h"

/* Invitations are not indexed by their maker, so counting them reads the settings of up to this many users. */
#define COUNTED_SETTINGS_MAX 10000

const char *verb_invitation_recipient(const struct verb_recovery_user *u)
{
    const Pb__Invitation *latest = u->has.invitation;
    if (latest != NULL && latest->to[0] != '\0') {
        return latest->to;
    }
    return NULL;
}

const char *verb_invitation_failure(const struct verb_recovery_user *u)
{
    const Pb__Invitation *latest = u->has.invitation;
    if (latest != NULL && latest->failure[0] != '\0') {
        return latest->failure;
    }
    return NULL;
}

const char *verb_invitation_state(const struct verb_recovery_user *u)
{
    if (verb_recovery_link_of_kind(&u->has, LINK_INVITATION) == NULL) {
        return u->has.invitation != NULL ? "ended" : NULL;
    }
    if (verb_invitation_failure(u) != NULL) {
        return "not_delivered";
    }
    return "invited";
}

/* --- a page of users --- */

struct invitee_page {
    struct verb_texts users;
    const char **states;
    size_t *invitees; /* The indexes of the users who have a stored invitation. */
    size_t n_invitees;
};

static enum err invitee_collect(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct invitee_page *page = user;
    const Pb__Recovery *r = setting->recovery;
    (void)v;
    if (r->invitation == NULL && verb_recovery_link_of_kind(r, LINK_INVITATION) == NULL) {
        return OK;
    }
    for (size_t i = 0; i < page->users.n && page->n_invitees < page->users.n; i++) {
        if (strcmp(page->users.list[i], setting->name) == 0) {
            page->invitees[page->n_invitees++] = i;
            break;
        }
    }
    return OK;
}

static enum err invitee_state_read(struct verb *v, size_t i, void *user)
{
    const struct invitee_page *page = user;
    struct verb_recovery_user u;
    const enum err e = verb_recovery_user_find(v, page->users.list[page->invitees[i]], &u);
    if (e == OK) {
        page->states[page->invitees[i]] = verb_invitation_state(&u);
    }
    return store_optional(e);
}

enum err verb_invitation_states(struct verb *v, struct verb_texts users, const char ***out)
{
    struct invitee_page page = {.users = users,
                                .states = arena_calloc(&v->arena, users.n + 1, sizeof(*page.states)),
                                .invitees = arena_calloc(&v->arena, users.n + 1, sizeof(*page.invitees))};
    const struct verb_texts sorted = {arena_calloc(&v->arena, users.n + 1, sizeof(*users.list)), users.n};
    TRY_ALLOC(page.states);
    TRY_ALLOC(page.invitees);
    TRY_ALLOC(sorted.list);
    memcpy(sorted.list, users.list, users.n * sizeof(*users.list));
    TRY(verb_setting_list_named(v, PB__SETTING_KIND__SETTING_RECOVERY, sorted, invitee_collect, &page));
    if (page.n_invitees > 0) {
        TRY(verb_parallel(v, VERB_CALLERS, page.n_invitees, invitee_state_read, &page));
    }
    *out = page.states;
    return OK;
}

/* --- an administrator's invitations --- */

struct maker_count {
    struct verb_user_row maker;
    size_t settings;
    size_t open;
};

static enum err maker_invitation_count(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct maker_count *count = user;
    struct verb_recovery_user u = {.has = PB__RECOVERY__INIT};
    const Pb__RecoveryLink *link = verb_recovery_link_of_kind(setting->recovery, LINK_INVITATION);
    if (++count->settings > COUNTED_SETTINGS_MAX) {
        return ERR_LIMIT;
    }
    if (link == NULL || link->maker_account != count->maker.account.v ||
        link->expires_s <= clock_wall_s(clock_system())) {
        return OK;
    }
    VERB_OWN_ARENA(v);
    TRY(store_optional(verb_recovery_user_find(v, setting->name, &u)));
    count->open += verb_recovery_link_of_kind(&u.has, LINK_INVITATION) != NULL;
    return OK;
}

void verb_invitations_end_warn(struct verb *v, const char *administrator)
{
    const Pb__TokenState *grant;
    struct maker_count count = {.open = 0};
    VERB_OWN_ARENA(v);
    if (verb_grant_find(v, administrator, &grant) != OK || grant == NULL ||
        verb_user_row_find(v, administrator, &count.maker) != OK) {
        return;
    }
    if (verb_setting_list(v, PB__SETTING_KIND__SETTING_RECOVERY, maker_invitation_count, &count) != OK) {
        verb_warn(v,
                  CODED("invitation.ending_uncounted",
                        "any open invitations that this administrator created become invalid; the list of users shows "
                        "whom to invite again"));
    } else if (count.open > 0) {
        verb_warn(
            v,
            CODED("invitation.ending n",
                  "open invitations by this administrator that become invalid: %zu; the list of users shows whom to "
                  "invite again"),
            count.open);
    }
}
