#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/users/readers.h"

static const struct verb_param share_add_params[] = {
    {"owner", PARAM_USER, PARAM_SUBJECT, "whose folder it is", .member = "address"},
    {"grantee", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "a user of the owner's domain, or anyone for all of them"},
    {"folder", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "its full name", .excludes = "all"},
    {"all", PARAM_FLAG, PARAM_OPTION, "all folders, also those that are made later"},
    {"recursive", PARAM_FLAG, PARAM_OPTION, "also the folders below it", .needs = "folder"},
    VERB_RIGHTS_PARAM,
    {NULL},
};

static enum err share_add_run(struct verb *v)
{
    struct account_ref owner;
    struct share_change change = {.folder = verb_text_or(v, "folder", ""),
                                  .subtree = verb_given(v, "all") || verb_given(v, "recursive"),
                                  .rights = verb_rights(v, VERB_RIGHTS_READ)};
    TRY(verb_share_user(v, verb_text(v, "owner"), &owner));
    TRY(verb_share_grantee(v, "grantee", owner.name, verb_text(v, "grantee"), &change.identifier));
    TRY(verb_share_set(v, &owner, &change));
    if ((change.rights & RIGHT_READ) == 0 && verb_share_covers_inbox(&change) &&
        verb_mailbox_is_unread(v, owner.name, "")) {
        verb_unread_warn(v, owner.name);
    }
    return OK;
}

VERB(share_add) = {
    .name = "share add",
    .group = GROUP_USERS,
    .help = "give a user, or anyone of the domain, rights on another's folder, in place of earlier ones; default: read",
    .params = share_add_params,
    .run = share_add_run,
    .route = "PUT /v1/users/{address}/shares/{grantee}",
    .role = ROLE_USER,
};
