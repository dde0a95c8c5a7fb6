/* The users and aliases that a caller may be told of. */
#pragma once

#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/setting.h"

/* As verb_in_scope, but a user may also be told of the names of its own domain. */
MUST_CHECK enum err verb_in_view(struct verb *v, const char *name, bool *out);
/* Those of the names that are in view, in the arena. */
MUST_CHECK enum err verb_names_in_view(struct verb *v, struct verb_texts names, struct verb_texts *out);

/* As verb_list_visit, for all that is in view. */
MUST_CHECK enum err verb_view_visit(struct verb *v, Pb__ReadDirectoryList__What what, verb_item_visit visit,
                                    void *user);
/* The same for one page, in a verb with VERB_PAGE_PARAMS. domain: only this one, as it is stored; may be empty. */
MUST_CHECK enum err verb_view_page_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                         verb_item_visit visit, void *user);
/* As verb_view_visit, for the domains of the tenant with this id. */
MUST_CHECK enum err verb_tenant_visit(struct verb *v, uint64_t tenant, Pb__ReadDirectoryList__What what,
                                      verb_item_visit visit, void *user);

/* These visit the aliases that have one of the targets (ReadDirectoryList.targets), and perhaps others: those in view,
 * those of a tenant, and those of the cluster. Without targets they visit all. They reset the arena, so the targets
 * must lie elsewhere. */
MUST_CHECK enum err verb_view_referrers_visit(struct verb *v, struct verb_texts targets, verb_item_visit visit,
                                              void *user);
MUST_CHECK enum err verb_tenant_referrers_visit(struct verb *v, uint64_t tenant, struct verb_texts targets,
                                                verb_item_visit visit, void *user);
MUST_CHECK enum err verb_all_referrers_visit(struct verb *v, struct verb_texts targets, verb_item_visit visit,
                                             void *user);

/* Visits the settings of a tenant's users; with 0, of the users in view. Resets the arena. */
MUST_CHECK enum err verb_users_settings_visit(struct verb *v, uint64_t tenant, Pb__SettingKind kind,
                                              verb_setting_visit visit, void *user);

/* clang-format off */
#define VERB_LIST_PARAMS \
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "List only entries of this domain."}, \
    {"search", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, \
     "List only entries whose address, or whose user's display name, contains this text.", .label = "TEXT"}, \
    VERB_PAGE_PARAMS
/* clang-format on */

/* Gives the rows of the directory's items, of which there are up to VERB_PAGE_ROWS_MAX. */
typedef enum err (*verb_items_give)(struct verb *v, Pb__DirectoryItem *const *items, size_t n);
/* Runs a verb that has these parameters. */
MUST_CHECK enum err verb_list_page(struct verb *v, Pb__ReadDirectoryList__What what, verb_items_give give);
/* The same for the users who may be teams (ReadDirectoryList.teams). */
MUST_CHECK enum err verb_list_teams_page(struct verb *v, verb_items_give give);

/* What one call to the directory has given. */
struct verb_list_part {
    Pb__DirectoryItem *const *items;
    size_t n;
    const char *next; /* the `after` of what follows; NULL where no page can end */
    bool stop;        /* the visit sets it to get no more */
};
/* For such a verb that makes its pages itself: visits all that its `domain` and `search` select behind the address
 * `after`, which may be empty. Resets the arena before each part. */
typedef enum err (*verb_part_visit)(struct verb *v, struct verb_list_part *part, void *user);
MUST_CHECK enum err verb_list_scan(struct verb *v, Pb__ReadDirectoryList__What what, const char *after,
                                   verb_part_visit visit, void *user);
