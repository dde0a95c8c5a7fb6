#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/users/listing.h"

static const struct verb_param user_list_params[] = {
    VERB_LIST_PARAMS,
    {"usage", PARAM_FLAG, PARAM_OPTION,
     "Also show each user's usage, quota, state and last login. The API always returns these fields."},
    VERB_LISTING_PARAMS,
    {NULL},
};

static const struct verb_cell user_list_rows[] = {
    {"user", CELL_TEXT, "Email address of the user, in the form in which it is stored."},
    {"account", CELL_NUMBER, "ID of the user's account.", .before = "\taccount="},
    {"shard", CELL_NUMBER, "Number of the shard that stores the account.", .before = "\tshard="},
    {"used_bytes", CELL_BYTES, "Total size of the user's mail.", .title = "used", .before = "\tused_bytes="},
    {"quota_bytes", CELL_BYTES, "Maximum total size of the user's mail. 0 means unlimited.", .title = "quota",
     .before = "\tquota_bytes="},
    {"used_messages", CELL_NUMBER, "Number of messages that the user stores.", .only = FORM_JSON},
    {"quota_messages", CELL_NUMBER, "Maximum number of messages that the user may store. 0 means unlimited.",
     .only = FORM_JSON},
    {"percent", CELL_NUMBER,
     "Percentage of the quota in use. If both size and message count are limited, this is the higher of the two "
     "percentages.",
     .only = FORM_TABLE | FORM_JSON},
    {"disabled", CELL_BOOL, "Whether the user is disabled, so that logins are refused.", .before = "\tdisabled="},
    {"held", CELL_BOOL, "Whether the user's outgoing mail is on hold.", .only = FORM_JSON},
    {"name", CELL_TEXT, "Display name of the user.", .only = FORM_TABLE | FORM_JSON},
    {"last_login", CELL_TIME,
     "Time of the user's last login, if there was one. The value can be up to six hours out of date.",
     .only = FORM_TABLE | FORM_JSON},
    {"invitation", CELL_TEXT, VERB_INVITATION_HELP, .only = FORM_TABLE | FORM_JSON},
    {"spelling", CELL_TEXT,
     "Human-readable form of the user's address, such as with a Unicode domain, if that differs from the stored form.",
     .optional = true, .only = FORM_LINES},
    {NULL},
};

static bool shows_usage(const struct verb *v)
{
    return verb_given(v, "usage") || verb_form(v) == FORM_DATA || verb_listing_is_asked(v);
}

static void user_row(struct verb *v, const struct verb_listed_user *a, const char *invitation)
{
    const unsigned hidden = shows_usage(v) ? 0 : FORMS_ALL;
    const Pb__DirectoryItem *item = a->item;
    const char *people = verb_name_for_people(v, item->name);
    const struct verb_usage *u = &a->usage;
    VERB_ROW(v, {"user", .text = item->name, .shown = verb_form(v) == FORM_TABLE ? people : NULL},
             {"account", .number = item->account}, {"shard", .number = item->shard},
             {"used_bytes", .number = u->used_bytes, .hidden = hidden},
             {"quota_bytes", .number = u->quota_bytes, .shown = verb_quota_shown(v, u->quota_bytes), .hidden = hidden},
             {"used_messages", .number = u->used_messages, .hidden = hidden},
             {"quota_messages", .number = u->quota_messages, .hidden = hidden},
             {"percent", .number = verb_usage_percent(u), .none = !verb_usage_has_quota(u), .hidden = hidden},
             {"disabled", .flag = a->disabled, .hidden = hidden}, {"held", .flag = a->held, .hidden = hidden},
             {"name", .text = item->display_name, .none = item->display_name[0] == '\0', .hidden = hidden & FORM_TABLE},
             {"last_login", .seconds = a->last_login_s, .none = a->last_login_s == 0, .hidden = hidden},
             {"invitation", .text = invitation, .hidden = hidden}, {"spelling", .text = people});
}

static enum err detailed_rows(struct verb *v, const struct verb_listed_user *users, size_t n)
{
    const struct verb_texts names = {arena_calloc(&v->arena, n + 1, sizeof(*names.list)), n};
    const char **invitations;
    TRY_ALLOC(names.list);
    for (size_t i = 0; i < n; i++) {
        names.list[i] = users[i].item->name;
    }
    TRY(verb_invitation_states(v, names, &invitations));
    for (size_t i = 0; i < n; i++) {
        user_row(v, &users[i], invitations[i]);
    }
    return OK;
}

static enum err user_rows(struct verb *v, Pb__DirectoryItem *const *items, size_t n)
{
    struct verb_listed_user *users;
    if (shows_usage(v)) {
        TRY(verb_listing_read(v, items, n, &users));
        return detailed_rows(v, users, n);
    }
    for (size_t i = 0; i < n; i++) {
        user_row(v, &(struct verb_listed_user){.item = items[i]}, NULL);
    }
    return OK;
}

static enum err user_list_run(struct verb *v)
{
    if (verb_listing_is_asked(v)) {
        return verb_listing_page(v, detailed_rows);
    }
    return verb_list_page(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, user_rows);
}

VERB(user_list) = {
    .name = "user list",
    .group = GROUP_USERS,
    .help = "list users",
    .params = user_list_params,
    .rows = user_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = user_list_run,
    .route = "GET /v1/users",
    .role = ROLE_DOMAIN,
};
