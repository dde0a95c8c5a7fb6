#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/accounts/usage.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/config/config.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define USERS_BYTES_MAX ((size_t)1 << 31) /* 80 bytes a user */

static enum err sort_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (verb_type_check(v, p, text, out) != OK) {
        return verb_refuse(v, p->name, CODED("usage.bad_sort", "--sort takes name, size, messages or percent"));
    }
    return OK;
}

/* A bare number is refused: 90 bytes are hardly meant. */
static enum err over_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    size_t digits = strspn(text, "0123456789");
    if (strcmp(text + digits, "%") == 0 && slice_u64(slice_make(text, digits), out) == OK) {
        return OK;
    }
    if (text[digits] != '\0' && config_bytes_parse(text, out) == OK) {
        return OK;
    }
    return verb_refuse(
        v, p->name, CODED("usage.bad_over", "--over takes a percentage of the quota or a size, such as 90%% or 5GiB"));
}

static const struct verb_param user_usage_params[] = {
    {"name", PARAM_WORD, PARAM_OPTIONAL_SUBJECT, "Report only on this domain or user.", .label = "DOMAIN | ADDRESS"},
    {"sort", PARAM_CHOICE, PARAM_OPTION,
     "Sort order of the users. With `size`, `messages` or `percent`, the largest values come first.",
     .choices = "name|size|messages|percent", .check = sort_check},
    {"over", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Report only users who use at least this much, given as a percentage of their quota or as a size.",
     .label = "PERCENT%|BYTES", .otherwise = "0B", .check = over_check},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell user_cells[] = {VERB_USAGE_CELLS, {NULL}};

static const struct verb_cell user_usage_fields[] = {
    {"users", CELL_LIST, "Usage of each matching user. All matching users are returned, unless a page is requested.",
     .cells = user_cells},
    {"total_users", CELL_NUMBER, "Number of users in the returned list."},
    {"total_used_bytes", CELL_BYTES, "Total size of the mail of the listed users.", .title = "total used"},
    {"total_used_messages", CELL_NUMBER, "Total number of messages of the listed users.", .title = "total messages"},
    {"total_kept_bytes", CELL_BYTES, "Total size of the listed users' expunged mail that can still be restored.",
     .title = "total kept"},
    {NULL},
};

struct user {
    const char *name;
    bool exists;
    struct verb_usage usage;
};

struct user_usage_report {
    int (*order)(const void *a, const void *b); /* NULL: the directory's, by domain and name */
    bool paged;
    bool by_percent;
    uint64_t over; /* percent or bytes */
    struct buf users;
    struct buf accounts; /* a verb_batch_item for each user */
    struct arena names;
};

static void report_fini(struct user_usage_report *r)
{
    buf_fini(&r->users);
    buf_fini(&r->accounts);
    arena_fini(&r->names);
}

/* --- order and choice --- */

/* The larger one first. */
static int descending(const struct user *a, uint64_t of_a, const struct user *b, uint64_t of_b)
{
    if (of_a == of_b) {
        return strcmp(a->name, b->name);
    }
    return (of_a < of_b) - (of_a > of_b);
}

static int by_size(const void *a, const void *b)
{
    const struct user *x = a;
    const struct user *y = b;
    return descending(x, x->usage.used_bytes, y, y->usage.used_bytes);
}

static int by_messages(const void *a, const void *b)
{
    const struct user *x = a;
    const struct user *y = b;
    return descending(x, x->usage.used_messages, y, y->usage.used_messages);
}

static int by_percent(const void *a, const void *b)
{
    const struct user *x = a;
    const struct user *y = b;
    return descending(x, verb_usage_percent(&x->usage), y, verb_usage_percent(&y->usage));
}

static bool is_wanted(const struct user_usage_report *r, const struct verb_usage *u)
{
    if (r->by_percent) {
        return verb_usage_has_quota(u) && verb_usage_percent(u) >= r->over;
    }
    return u->used_bytes >= r->over;
}

/* --- reading --- */

static struct user *users_of(const struct user_usage_report *r, size_t *out_n)
{
    *out_n = r->users.len / sizeof(struct user);
    return (struct user *)(void *)(uintptr_t)buf_slice(&r->users).p; /* allocated, so aligned */
}

static enum err report_add(struct user_usage_report *r, const char *name, uint32_t shard, uint64_t account)
{
    struct user user = {.name = arena_strdup(&r->names, name)};
    const struct verb_batch_item item = {{shard}, {account}, r->users.len / sizeof(user)};
    TRY_ALLOC(user.name);
    TRY(buf_append(&r->accounts, &item, sizeof(item)));
    return buf_append(&r->users, &user, sizeof(user));
}

static enum err item_add(struct verb *v, const Pb__DirectoryItem *item, void *report)
{
    (void)v;
    return report_add(report, item->name, item->shard, item->account);
}

static enum err users_find(struct verb *v, const char *name, struct user_usage_report *r)
{
    const Pb__ResolvedTarget *user;
    const char *stored = "";
    if (mail_address_has_at(slice_str(name))) {
        TRY(verb_account_find(v, name, &user));
        return report_add(r, user->name, user->shard, user->account);
    }
    if (name[0] != '\0') {
        TRY(verb_domain_find(v, name, &stored));
    }
    if (r->paged && r->order == NULL) {
        return verb_view_page_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, stored, item_add, r);
    }
    if (name[0] == '\0') {
        return verb_view_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, item_add, r);
    }
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, name, item_add, r);
}

static enum err user_note(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *users)
{
    struct user *user = (struct user *)users + i;
    (void)v;
    user->usage = verb_usage_of(account);
    user->exists = true;
    return OK;
}

/* Leaves the users that are wanted, in their order. */
static enum err usage_read(struct verb *v, struct user_usage_report *r)
{
    size_t n;
    size_t wanted = 0;
    struct user *all = users_of(r, &n);
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = all, .visit = user_note};
    TRY(verb_batch_read(v, &reader, (struct verb_batch_item *)(void *)(uintptr_t)buf_slice(&r->accounts).p, n));
    for (size_t i = 0; i < n; i++) {
        if (all[i].exists && is_wanted(r, &all[i].usage)) {
            all[wanted++] = all[i];
        }
    }
    buf_truncate(&r->users, wanted * sizeof(*all));
    if (r->order != NULL && wanted > 0) {
        qsort(all, wanted, sizeof(*all), r->order);
    }
    return OK;
}

/* --- the verb --- */

/* A page in another order than the directory's is cut from all users. Its cursor is the number of those before it. */
static enum err sorted_page_cut(struct verb *v, struct user_usage_report *r)
{
    char next[24];
    uint64_t before = 0;
    size_t n;
    struct user *all = users_of(r, &n);
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    if (after.n > 0 && slice_u64(after, &before) != OK) {
        return verb_refuse(
            v, "after",
            CODED("page.foreign_cursor",
                  "the cursor is not valid for this list; to get the next page, pass the cursor that the "
                  "previous page returned"));
    }
    const size_t first = size_min(before, n);
    const size_t taken = size_min(n - first, verb_page_limit(v));
    for (size_t i = 0; i < taken; i++) {
        all[i] = all[first + i];
    }
    buf_truncate(&r->users, taken * sizeof(*all));
    snprintf(next, sizeof(next), "%zu", first + taken);
    if (first + taken < n) {
        return verb_next(v, next);
    }
    return OK;
}

static void report_give(struct verb *v, const struct user_usage_report *r)
{
    size_t n;
    const struct user *all = users_of(r, &n);
    struct verb_usage total = {.used_bytes = 0};
    verb_list(v, "users");
    for (size_t i = 0; i < n; i++) {
        verb_usage_give(v, all[i].name, &all[i].usage, verb_row);
        total.used_bytes += all[i].usage.used_bytes;
        total.used_messages += all[i].usage.used_messages;
        total.kept_bytes += all[i].usage.kept_bytes;
    }
    VERB_FIELDS(v, {"total_users", .number = n}, {"total_used_bytes", .number = total.used_bytes},
                {"total_used_messages", .number = total.used_messages},
                {"total_kept_bytes", .number = total.kept_bytes});
}

static enum err user_usage_run(struct verb *v)
{
    static int (*const orders[])(const void *a, const void *b) = {NULL, by_size, by_messages, by_percent};
    SCOPED(report_fini)
    struct user_usage_report r = {.order = orders[verb_number(v, "sort")],
                                  .paged = verb_given(v, "limit") || verb_given(v, "after"),
                                  .by_percent = strchr(verb_text(v, "over"), '%') != NULL,
                                  .over = verb_number(v, "over")};
    buf_init(&r.users, USERS_BYTES_MAX);
    buf_init(&r.accounts, USERS_BYTES_MAX);
    arena_init(&r.names, USERS_BYTES_MAX);
    TRY(users_find(v, verb_text_or(v, "name", ""), &r));
    TRY(usage_read(v, &r));
    if (r.paged && r.order != NULL) {
        TRY(sorted_page_cut(v, &r));
    }
    report_give(v, &r);
    return OK;
}

VERB(user_usage) = {
    .name = "user usage",
    .group = GROUP_USERS,
    .help = "report how much mail each user stores, with totals; --over 90% or --over 5GiB lists only users who use at "
            "least that much",
    .params = user_usage_params,
    .fields = user_usage_fields,
    .forms = FORMS_ALL,
    .missing = PHRASE("no_user_or_domain", "there is no such user or domain"),
    .run = user_usage_run,
    .route = "GET /v1/usage",
    .role = ROLE_DOMAIN,
};
