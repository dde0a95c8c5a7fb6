#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/config/config.h"
#include "proto/base/scope.h"

static const struct verb_param recovery_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

static const struct verb_cell recovery_show_fields[] = {
    {"available", CELL_BOOL,
     "Whether the user's password can be set through an invitation or reset link. False if the password is turned off "
     "or is verified by another server."},
    {"recovery_address", CELL_TEXT, "Confirmed recovery address of the user, if any."},
    {"lapsed", CELL_BOOL,
     "Whether the user's recovery address is no longer valid and must be added again. This happens if that address now "
     "belongs to a different owner, or if the user's administrative rights have changed."},
    {"unconfirmed", CELL_TEXT, "Recovery address that was added, but whose confirmation link has not been used yet."},
    {"invited_until", CELL_TIME, "Time at which the user's open invitation expires, if there is one."},
    {"can_add", CELL_BOOL,
     "Whether a recovery address can be added for the user. This requires that `available` is true, api.url is set, "
     "and the cluster's feature level is at least 10.",
     .only = FORM_JSON},
    {"needs_second_factor", CELL_BOOL,
     "Whether the user is an administrator without a second factor. No invitation or reset link is mailed to such a "
     "user.",
     .only = FORM_JSON},
    {"invitation", CELL_TEXT, VERB_INVITATION_HELP},
    {"invited_to", CELL_TEXT, "Address to which the user's latest invitation was sent."},
    {"invitation_failure", CELL_TEXT,
     "Reason why the user's latest invitation could not be delivered, usually the reply of the receiving server."},
    {NULL},
};

static enum err recovery_show_run(struct verb *v)
{
    struct verb_recovery_user u;
    bool counts;
    struct backend *backend;
    SCOPED(config_fini) struct config config = {0};
    TRY(verb_recovery_user_find(v, verb_text(v, "address"), &u));
    TRY(verb_recovery_address_counts(v, &u, u.has.confirmed, &counts));
    TRY(verb_config(v, &config));
    TRY(verb_backend(v, &backend));
    const Pb__RecoveryLink *invitation = verb_recovery_link_of_kind(&u.has, LINK_INVITATION);
    const Pb__RecoveryLink *waiting = verb_recovery_link_of_kind(&u.has, LINK_CONFIRMATION);
    /* An invitation may hand the mailbox to another person, whose address the present user must not learn. */
    const bool administers = verb_principal(v)->role != ROLE_USER;
    VERB_FIELDS(
        v, {"available", .flag = !u.external},
        {"recovery_address", .text = u.has.confirmed != NULL ? u.has.confirmed->address : NULL},
        {"lapsed", .flag = u.has.confirmed != NULL && !counts},
        {"unconfirmed", .text = waiting != NULL && waiting->to != NULL ? waiting->to->address : NULL},
        {"invited_until", .seconds = invitation != NULL ? invitation->expires_s : 0, .none = invitation == NULL},
        {"can_add", .flag = !u.external && config.api_url[0] != '\0' && backend_has(backend, FEATURE_RECOVERY)},
        {"needs_second_factor", .flag = !verb_recovery_may_mail(&u)}, {"invitation", .text = verb_invitation_state(&u)},
        {"invited_to", .text = administers ? verb_invitation_recipient(&u) : NULL},
        {"invitation_failure", .text = administers ? verb_invitation_failure(&u) : NULL});
    return OK;
}

VERB(recovery_show) = {
    .name = "recovery show",
    .group = GROUP_USERS,
    .help = "show a user's recovery address, and whether an invitation is open",
    .params = recovery_show_params,
    .fields = recovery_show_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = recovery_show_run,
    .route = "GET /v1/users/{address}/recovery",
    .role = ROLE_USER,
};
