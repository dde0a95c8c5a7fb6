#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/config/config.h"
#include "proto/base/scope.h"

static const struct verb_param recovery_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {NULL},
};

static const struct verb_cell recovery_show_fields[] = {
    {"available", CELL_BOOL, "whether links can set this password; not if it is off, or another server checks it"},
    {"recovery_address", CELL_TEXT, "the one that was confirmed, if any"},
    {"lapsed", CELL_BOOL, "it must be added again, since it has another holder, or the user has other rights"},
    {"unconfirmed", CELL_TEXT, "an address whose link has not been used yet"},
    {"invited_until", CELL_TIME, "when the open invitation ends, if there is one"},
    {"can_add", CELL_BOOL, "whether a recovery address can be added, which also needs api.url and level 10",
     .only = FORM_JSON},
    {"needs_second_factor", CELL_BOOL,
     "the user is an administrator, and gets no invitation or reset link by mail until a second factor is set up",
     .only = FORM_JSON},
    {"invitation", CELL_TEXT, VERB_INVITATION_HELP},
    {"invited_to", CELL_TEXT, "the address to which that invitation was mailed"},
    {"invitation_failure", CELL_TEXT, "why that mail was not delivered, usually the other server's reply"},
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
