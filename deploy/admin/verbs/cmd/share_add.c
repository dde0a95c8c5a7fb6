#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/readers.h"

static const struct verb_param share_add_params[] = {
    {"owner", PARAM_USER, PARAM_SUBJECT, "Email address of the user who owns the folder.", .member = "address"},
    {"grantee", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Who receives the rights: a user of the owner's domain, or the word `anyone` for all users of that domain."},
    {"folder", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Full name of the folder to share.", .excludes = "all"},
    {"all", PARAM_FLAG, PARAM_OPTION, "Share all folders, including folders that are created later."},
    {"recursive", PARAM_FLAG, PARAM_OPTION, "Also share the folder's subfolders.", .needs = "folder"},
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
    if (verb_has_role(v, ROLE_DOMAIN)) { /* A caller with a user's role is the owner. */
        TRY(verb_administrator_guard(v, "owner", owner.name));
    }
    TRY(verb_share_grantee(v, "grantee", owner.name, verb_text(v, "grantee"), &change.identifier));
    TRY(verb_share_set(v, &owner, &change));
    TRY(verb_share_subfolders_warn(v, &owner, &change));
    if ((change.rights & RIGHT_READ) == 0 && verb_share_covers_inbox(&change) &&
        verb_mailbox_is_unread(v, owner.name, "")) {
        verb_unread_warn(v, owner.name);
    }
    return OK;
}

VERB(share_add) = {
    .name = "share add",
    .group = GROUP_USERS,
    .help = "grant rights on a user's folder to another user, or to everyone in the domain, replacing their earlier "
            "rights; the default is read",
    .params = share_add_params,
    .run = share_add_run,
    .route = "PUT /v1/users/{address}/shares/{grantee}",
    .role = ROLE_USER,
};
