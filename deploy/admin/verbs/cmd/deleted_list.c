#include "deploy/admin/verbs/accounts/kept.h"
#include "proto/base/scope.h"

#define PAUSE_MS (5 * 60 * 1000) /* a longer one begins a new group */
#define GROUPS_MAX 20000

static const struct verb_param deleted_list_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_KEPT_PARAMS,
    {NULL},
};

static const struct verb_cell group_cells[] = {
    {"mailbox", CELL_TEXT, "Folder from which this group of messages was deleted."},
    {"since", CELL_TIME, "Time at which the first message in this group of deleted messages was deleted."},
    {"until", CELL_TIME,
     "End of the period in which this group of messages was deleted: one second after the last deletion."},
    {"messages", CELL_NUMBER, "Number of deleted messages in this group."},
    {"bytes", CELL_BYTES, "Total size of the deleted messages in this group.", .title = "size"},
    {NULL},
};

static const struct verb_cell deleted_list_fields[] = {
    {"retention_ms", CELL_NUMBER,
     "How long deleted mail is retained, in milliseconds. 0 means that deleted mail is not retained."},
    {"messages", CELL_NUMBER, "Number of deleted messages that can be restored."},
    {"bytes", CELL_BYTES, "Total size of the deleted messages that can be restored.", .title = "size"},
    {"copies", CELL_NUMBER,
     "Number of deleted copies of messages that a folder still has, or that were later deleted from another folder. "
     "The other numbers include them only if the request has `copies`. Omitted if there are none.",
     .optional = true},
    {"can_list_newest_first", CELL_BOOL,
     "Whether the cluster accepts `newest_first` in the list of deleted messages. It does not until it has been "
     "upgraded to level 12.",
     .only = FORM_DATA},
    {"groups", CELL_LIST,
     "Groups of messages that were deleted from the same folder at about the same time, most recent first.",
     group_cells},
    {NULL},
};

struct deleted_group {
    uint32_t mailbox;
    const char *name;
    uint64_t first_ms, last_ms;
    uint64_t messages, bytes;
};

struct deleted_groups {
    struct arena arena;
    struct deleted_group *list; /* by the time of their first messages */
    size_t n;
    size_t open; /* all before this one have ended */
    uint64_t messages, bytes;
};

static void deleted_groups_fini(struct deleted_groups *all)
{
    arena_fini(&all->arena);
}

static struct deleted_group *group_find(struct deleted_groups *all, struct verb_kept_key key)
{
    while (all->open < all->n && all->list[all->open].last_ms + PAUSE_MS < key.ms) {
        all->open++;
    }
    for (size_t i = all->n; i > all->open; i--) {
        struct deleted_group *g = &all->list[i - 1];
        if (g->mailbox == key.mailbox && g->last_ms + PAUSE_MS >= key.ms) {
            return g;
        }
    }
    return NULL;
}

static enum err group_count(struct verb *v, const struct verb_kept *kept, void *user)
{
    struct deleted_groups *all = user;
    struct deleted_group *g = group_find(all, kept->key);
    if (g == NULL && all->n == GROUPS_MAX) {
        return verb_fail(
            v, ERR_LIMIT, "since",
            CODED("deleted.many_groups",
                  "there are too many groups of deleted messages to list; use --since and --until to select a "
                  "shorter period"));
    }
    if (g == NULL) {
        g = &all->list[all->n++];
        *g = (struct deleted_group){kept->key.mailbox, arena_slice_str(&all->arena, kept->mailbox), kept->key.ms};
    }
    TRY_ALLOC(g->name);
    g->last_ms = kept->key.ms;
    g->messages++;
    g->bytes += kept->size;
    all->messages++;
    all->bytes += kept->size;
    return OK;
}

static enum err deleted_list_run(struct verb *v)
{
    SCOPED(verb_kept_close) struct verb_kept_walk walk = {.more = false};
    SCOPED(deleted_groups_fini) struct deleted_groups all = {.n = 0};
    arena_init(&all.arena, 64 * 1024 * 1024);
    all.list = arena_alloc(&all.arena, GROUPS_MAX * sizeof(*all.list));
    TRY_ALLOC(all.list);
    TRY(verb_kept_open(v, &walk));
    walk.request.no_headers = true;
    TRY(verb_kept_all(v, &walk, group_count, &all));
    VERB_FIELDS(v, {"retention_ms", .number = walk.retention_ms}, {"messages", .number = all.messages},
                {"bytes", .number = all.bytes}, {"copies", .number = walk.copies, .none = walk.copies == 0},
                {"can_list_newest_first", .flag = backend_has(v->backend, FEATURE_KEPT_COPIES)});
    verb_list(v, "groups");
    for (size_t i = all.n; i > 0; i--) {
        const struct deleted_group *g = &all.list[i - 1];
        VERB_ROW(v, {"mailbox", .text = g->name}, {"since", .seconds = (int64_t)(g->first_ms / 1000)},
                 {"until", .seconds = (int64_t)(g->last_ms / 1000 + 1)}, {"messages", .number = g->messages},
                 {"bytes", .number = g->bytes});
    }
    return OK;
}

VERB(deleted_list) = {
    .name = "deleted list",
    .group = GROUP_RUNNING,
    .help =
        "count a user's deleted messages that `account undelete` can restore, grouped by folder and time of deletion",
    .params = deleted_list_params,
    .fields = deleted_list_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = deleted_list_run,
    .route = "GET /v1/users/{address}/deleted",
    .role = ROLE_USER,
};
