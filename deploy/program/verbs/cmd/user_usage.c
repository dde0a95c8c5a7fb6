#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/config.h"
#include "deploy/program/verbs/users/batch.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/usage.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define WHAT "user usage"
#define USERS_BYTES_MAX ((size_t)1 << 31) /* 80 bytes a user */

struct user {
    const char *name;
    bool exists;
    struct verb_usage usage;
};

struct report {
    int (*order)(const void *a, const void *b); /* NULL: the directory's, by domain and name */
    bool by_percent;
    uint64_t over; /* percent or bytes */
    struct buf users;
    struct buf accounts; /* a verb_batch_item for each user */
    struct arena names;
};

static void report_fini(struct report *r)
{
    buf_fini(&r->users);
    buf_fini(&r->accounts);
    arena_fini(&r->names);
}

/* --- options --- */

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

static bool sort_read(const char *text, struct report *r)
{
    static const struct {
        const char *name;
        int (*order)(const void *a, const void *b);
    } orders[] = {{"name", NULL}, {"size", by_size}, {"messages", by_messages}, {"percent", by_percent}};
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        if (strcmp(text, orders[i].name) == 0) {
            r->order = orders[i].order;
            return true;
        }
    }
    fputs("pillarbox ctl: " WHAT ": --sort takes name, size, messages or percent\n", stderr);
    return false;
}

/* A bare number is refused: 90 bytes are hardly meant. */
static bool over_read(const char *text, struct report *r)
{
    size_t digits = strspn(text, "0123456789");
    r->by_percent = strcmp(text + digits, "%") == 0;
    if (r->by_percent && slice_u64(slice_make(text, digits), &r->over) == OK) {
        return true;
    }
    if (text[digits] != '\0' && config_bytes_parse(text, &r->over) == OK) {
        return true;
    }
    fputs("pillarbox ctl: " WHAT ": --over takes a share of the quota or a size: 90%, 5GiB\n", stderr);
    return false;
}

static bool is_wanted(const struct report *r, const struct verb_usage *u)
{
    if (r->by_percent) {
        return verb_usage_has_quota(u) && verb_usage_percent(u) >= r->over;
    }
    return u->used_bytes >= r->over;
}

/* --- reading --- */

static struct user *users_of(const struct report *r, size_t *out_n)
{
    *out_n = r->users.len / sizeof(struct user);
    return (struct user *)(void *)(uintptr_t)buf_slice(&r->users).p; /* allocated, so aligned */
}

static enum err user_add(struct report *r, const char *name, uint32_t shard, uint64_t account)
{
    struct user user = {.name = arena_strdup(&r->names, name)};
    const struct verb_batch_item item = {{shard}, {account}, r->users.len / sizeof(user)};
    if (user.name == NULL) {
        return ERR_NOMEM;
    }
    TRY(buf_append(&r->accounts, &item, sizeof(item)));
    return buf_append(&r->users, &user, sizeof(user));
}

static enum err item_add(struct verb *v, const Pb__DirectoryItem *item, void *report)
{
    (void)v;
    return user_add(report, item->name, item->shard, item->account);
}

static enum err users_find(struct verb *v, const char *name, struct report *r)
{
    const Pb__ResolvedTarget *user;
    const char *stored;
    if (mail_address_has_at(slice_str(name))) {
        TRY(verb_account_find(v, name, &user));
        return user_add(r, user->name, user->shard, user->account);
    }
    if (name[0] != '\0') {
        TRY(verb_domain_find(v, name, &stored));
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
static enum err usage_read(struct verb *v, struct report *r)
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

/* --- the command --- */

static void report_print(struct verb *v, const struct report *r)
{
    size_t n;
    const struct user *all = users_of(r, &n);
    struct verb_usage total = {.used_bytes = 0};
    ctl_out_object(v);
    ctl_out_list(v, "users");
    for (size_t i = 0; i < n; i++) {
        verb_usage_print(v, all[i].name, &all[i].usage, ctl_out_row);
        total.used_bytes += all[i].usage.used_bytes;
        total.used_messages += all[i].usage.used_messages;
        total.kept_bytes += all[i].usage.kept_bytes;
    }
    ctl_out_end(v);
    CTL_FIELDS(v, {CTL_NUMBER("total_users", n)},
               {CTL_BYTES("total_used_bytes", total.used_bytes), .title = "total used"},
               {CTL_NUMBER("total_used_messages", total.used_messages), .title = "total messages"},
               {CTL_BYTES("total_kept_bytes", total.kept_bytes), .title = "total kept"});
    ctl_out_end(v);
}

static int user_usage_run(struct verb *v, int argc, char **argv)
{
    SCOPED(report_fini) struct report r = {.order = NULL};
    const char *sort = ctl_option(&argc, argv, "--sort");
    const char *over = ctl_option(&argc, argv, "--over");
    const char *name = argc == 1 ? argv[0] : "";
    buf_init(&r.users, USERS_BYTES_MAX);
    buf_init(&r.accounts, USERS_BYTES_MAX);
    arena_init(&r.names, USERS_BYTES_MAX);
    if (argc > 1 || (argc == 1 && name[0] == '\0') || (sort != NULL && !sort_read(sort, &r)) ||
        (over != NULL && !over_read(over, &r))) {
        return CTL_USAGE;
    }
    enum err e = users_find(v, name, &r);
    if (e != OK) {
        return old_missing(WHAT, name, e, "there is no such user or domain");
    }
    e = usage_read(v, &r);
    if (e != OK) {
        return old_fail(WHAT, name, e);
    }
    report_print(v, &r);
    return 0;
}

VERB(user_usage) = {
    .name = WHAT,
    .old_args = "[DOMAIN | ADDRESS] [--sort name|size|messages|percent] [--over PERCENT%|BYTES] [--json]",
    .help = "report what users store, with totals; --over 90% or 5GiB: only those who use that much or more",
    .old_run = user_usage_run,
};
