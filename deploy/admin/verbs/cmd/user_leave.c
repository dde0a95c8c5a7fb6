#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/leave/leave.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/memberships.h"
#include "deploy/admin/verbs/users/remove.h"
#include "frontend/backend/dot_levels.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/special_use.h"
#include "storage/mailbox/name.h"

/* Mail programs empty Trash and Junk with all that lies below them. */
static enum err user_leave_folder_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct name_path path;
    (void)out;
    if (name_split(slice_str(text), &path) != OK || path.n != 1 || name_is_inbox(&path) || dot_level_is_in(text) ||
        special_use_of_name(slice_str(text)) != SPECIAL_USE_NONE) {
        return verb_refuse(v, p->name,
                           CODED("leave.bad_folder", "the folder name must not contain /, and must not be the name of "
                                                     "a special folder such as INBOX or Trash"));
    }
    return OK;
}

static const struct verb_param user_leave_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user who is leaving."},
    {"forward", PARAM_ADDRESS, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Addresses to which the user's new mail is forwarded. If omitted, the user's own forward is removed. The forward "
     "of an earlier leaver must be repeated, or removed with an empty value.",
     .label = "ADDRESS"},
    {"reply", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Text of the automatic reply to senders. If omitted, the user's own vacation reply is turned off, but the reply "
     "of an earlier leaver stays. An empty value turns that off too.",
     .label = "TEXT"},
    {"folders_to", PARAM_USER, PARAM_OPTION | PARAM_NULLABLE | PARAM_OWNED,
     "Address of a colleague who receives a copy of all of the user's folders.", .label = "ADDRESS"},
    {"folder", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Folder in the colleague's mailbox under which the leaving user's folders are copied. By default, the folder is "
     "named after the leaving user's address.",
     .label = "NAME", .needs = "folders_to", .check = user_leave_folder_check},
    {"remove", PARAM_FLAG, PARAM_OPTION,
     "Remove the leaving user's mailbox after all other steps. If the user's mail is forwarded, the address is kept as "
     "an alias for the same targets."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Change nothing. Only check the request, and show what would be done."},
    {NULL},
};

static const struct verb_cell team_cells[] = {
    {"team", CELL_TEXT, "Address of a team, or of a user who has shared folders with the leaving user."},
    {NULL},
};

static const struct verb_cell user_leave_fields[] = {
    {"user", CELL_TEXT, "Email address of the user, in the form in which it is stored."},
    {"dry_run", CELL_BOOL, "Whether this was a dry run, which changed nothing."},
    {"teams", CELL_LIST, "Teams and shared mailboxes in which the user loses all rights.", team_cells},
    {"aliases", CELL_LIST, "Aliases and forwards that have the user as a target.", verb_membership_cells},
    {"rules", CELL_LIST,
     "Other users' filter rules and Sieve scripts that redirect mail to the leaving user. These rules and scripts are "
     "not changed.",
     verb_leave_rule_cells},
    {"folder", CELL_TEXT, "Folder in the colleague's mailbox under which the leaving user's folders are copied."},
    {"folders", CELL_NUMBER,
     "Number of the leaving user's folders that were checked for messages to copy to the colleague's mailbox."},
    {"messages", CELL_NUMBER,
     "Number of messages in the leaving user's folders that were checked for copying to the colleague's mailbox."},
    {"copied_messages", CELL_NUMBER,
     "Number of the leaving user's messages that are copied to the colleague's mailbox because the colleague did not "
     "have them yet."},
    {"copied_bytes", CELL_BYTES,
     "Total size of the leaving user's messages that are copied to the colleague's mailbox."},
    {"removed", CELL_BOOL, "Whether the user's mailbox is removed."},
    {"deleted_messages", CELL_NUMBER,
     "Number of messages that are deleted with the leaving user's mailbox without being copied to a colleague."},
    {"deleted_bytes", CELL_BYTES,
     "Total size of the messages that are deleted with the leaving user's mailbox without being copied to a "
     "colleague."},
    {NULL},
};

static enum err leaver_find(struct verb *v, struct verb_leave *l)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    TRY(verb_require(v, FEATURE_TOKENS));
    l->user = (struct account_ref){.id = {user->account}, .shard = {user->shard}};
    snprintf(l->user.name, sizeof(l->user.name), "%s", user->name);
    if (l->remove) {
        return verb_user_removal_check(v, "address", l->user.name);
    }
    return verb_administrator_guard(v, "address", l->user.name);
}

/* The lists are left before the forward begins, or their mail would follow it. */
static enum err leave_steps(struct verb *v, struct verb_leave *l)
{
    const struct verb_memberships_leave lists = {
        .address_stays = !l->remove || verb_given(v, "forward"), .mailbox_stays = !l->remove, .dry_run = l->dry_run};
    SCOPED(verb_memberships_close) struct verb_memberships memberships = {.tenant = 0};
    TRY(verb_leave_check(v, l));
    TRY(verb_memberships_open(v, l->user.name, &memberships));
    verb_list(v, "aliases");
    TRY(verb_memberships_leave(v, &memberships, lists));
    if (!l->dry_run) {
        TRY(verb_leave_shut_out(v, l));
    }
    verb_list(v, "teams");
    TRY(verb_leave_teams(v, l));
    verb_list(v, "rules");
    verb_leave_rules(v, &memberships);
    if (l->dry_run) {
        return OK;
    }
    return verb_leave_mail(v, l);
}

static enum err user_leave_run(struct verb *v)
{
    struct verb_leave l = {.dry_run = verb_given(v, "dry_run"), .remove = verb_given(v, "remove")};
    const Pb__ReadAccountResult *row;
    if (l.remove && verb_given(v, "reply")) {
        return verb_refuse(
            v, "reply",
            CODED("leave_reply",
                  "cannot both remove the mailbox and set an automatic reply, because a removed mailbox cannot send an "
                  "automatic reply; remove the mailbox later, when the reply is no longer needed"));
    }
    TRY(leaver_find(v, &l));
    if (l.remove && verb_account_read(v, l.user.shard, l.user.id, &row) == ERR_NOTFOUND) {
        verb_list(v, "aliases");
        verb_list(v, "teams");
        verb_list(v, "rules");
        if (!l.dry_run) {
            TRY(verb_leave_name_remove(v, &l));
        }
    } else {
        TRY(leave_steps(v, &l));
    }
    VERB_FIELDS(v, {"user", .text = l.user.name}, {"dry_run", .flag = l.dry_run}, {"folder", .text = l.copy.parent},
                {"folders", .number = l.counts.folders}, {"messages", .number = l.counts.messages},
                {"copied_messages", .number = l.counts.missing}, {"copied_bytes", .number = l.counts.missing_bytes},
                {"removed", .flag = l.remove}, {"deleted_messages", .number = l.deleted_messages},
                {"deleted_bytes", .number = l.deleted_bytes});
    return OK;
}

VERB(user_leave) = {
    .name = "user leave",
    .group = GROUP_USERS,
    .help = "offboard a user who is leaving: block logins, remove the user from lists and teams, forward and answer "
            "new mail, and copy the folders to a colleague",
    .params = user_leave_params,
    .fields = user_leave_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_leave_run,
    .route = "POST /v1/users/{address}/leave",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
