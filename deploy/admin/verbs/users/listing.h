/* Chooses and orders the rows of `user list`. */
#pragma once

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/usage.h"

/* clang-format off */
#define VERB_LISTING_PARAMS \
    {"near_quota", PARAM_FLAG, PARAM_OPTION, \
     "List only users who use at least 90 % of their size quota or message quota."}, \
    {"held", PARAM_FLAG, PARAM_OPTION, "List only users whose outgoing mail is on hold."}, \
    {"sort", PARAM_CHOICE, PARAM_OPTION, "Sort the whole list by this column. At most 10,000 users can be sorted.", \
     .choices = "address|name|space|last_login"}, \
    {"descending", PARAM_FLAG, PARAM_OPTION, "Reverse the sort order.", .needs = "sort"}
/* clang-format on */

/* What is not the item's stays zero for a name whose account is being made or removed. */
struct verb_listed_user {
    const Pb__DirectoryItem *item;
    struct verb_usage usage;
    int64_t last_login_s;
    bool disabled;
    bool held;
};

/* Asks the users' shards. *out has n users, and lies in the arena. */
MUST_CHECK enum err verb_listing_read(struct verb *v, Pb__DirectoryItem *const *items, size_t n,
                                      struct verb_listed_user **out);

/* Whether the request has one of VERB_LISTING_PARAMS. */
bool verb_listing_is_asked(const struct verb *v);
/* Gives a page for such a request, which has VERB_LIST_PARAMS too. Reports a list that is too long to sort. */
typedef enum err (*verb_listing_give)(struct verb *v, const struct verb_listed_user *users, size_t n);
MUST_CHECK enum err verb_listing_page(struct verb *v, verb_listing_give give);
