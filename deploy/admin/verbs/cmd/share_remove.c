#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/users/readers.h"

static const struct verb_param share_remove_params[] = {
    {"owner", PARAM_USER, PARAM_SUBJECT, "Email address of the user who owns the folder.", .member = "address"},
    {"grantee", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED,
     "Who loses the rights on the folder: a user, or the word `anyone` to revoke the rights that were granted to the "
     "whole domain."},
    {"folder", PARAM_WORD, PARAM_POSITION | PARAM_UNSCOPED,
     "Revoke the rights only on this folder. If omitted, they are revoked on all folders."},
    {"recursive", PARAM_FLAG, PARAM_OPTION, "Also revoke the rights on the folder's subfolders.", .needs = "folder"},
    {"dry_run", PARAM_FLAG, PARAM_OPTION,
     "Change nothing. Only check the request, and warn if revoking the rights would leave a mailbox that nobody can "
     "read, or if the grantee would keep access through `anyone`."},
    {NULL},
};

static enum err share_remove_run(struct verb *v)
{
    struct account_ref owner;
    struct share_change change = {.folder = verb_text_or(v, "folder", ""),
                                  .subtree = !verb_given(v, "folder") || verb_given(v, "recursive")};
    TRY(verb_share_user(v, verb_text(v, "owner"), &owner));
    TRY(verb_share_grantee(v, "grantee", owner.name, verb_text(v, "grantee"), &change.identifier));
    if (verb_given(v, "dry_run")) {
        TRY(verb_share_check(v, &owner, &change));
        verb_say(v, CODED("nothing_changed", "nothing was changed"));
    } else {
        TRY(verb_share_set(v, &owner, &change));
    }
    TRY(verb_share_anyone_warn(v, &owner, &change));
    if (verb_mailbox_is_unread(v, owner.name, verb_share_covers_inbox(&change) ? change.identifier : "")) {
        verb_unread_warn(v, owner.name);
    }
    return OK;
}

VERB(share_remove) = {
    .name = "share remove",
    .group = GROUP_USERS,
    .help = "revoke a grantee's rights, including in open sessions; without FOLDER, on all of the owner's folders",
    .summary = "revoke a grantee's rights, including in open sessions; without `folder`, on all of the owner's folders",
    .params = share_remove_params,
    .run = share_remove_run,
    .route = "DELETE /v1/users/{address}/shares/{grantee}",
    .role = ROLE_USER,
};
