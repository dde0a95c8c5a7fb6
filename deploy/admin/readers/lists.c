#include "deploy/admin/readers/lists.h"

#include <stdlib.h>

#include "proto/base/compare.h"
#include "proto/base/piece.h"

/* --- accounts --- */

static int folder_names_compare(const void *a, const void *b)
{
    return strcmp(((const struct reader_folder *)a)->name, ((const struct reader_folder *)b)->name);
}

void lists_account_sort(struct reader_account *io_account)
{
    if (io_account->n_folders > 0) {
        qsort(io_account->folders, io_account->n_folders, sizeof(*io_account->folders), folder_names_compare);
    }
    if (io_account->n_subscriptions > 0) {
        qsort(io_account->subscriptions, io_account->n_subscriptions, sizeof(char *), compare_strings);
    }
}

const struct reader_folder *lists_mailbox_find(const struct reader_account *account, const char *name)
{
    const struct reader_folder key = {.name = name};
    if (account->n_folders == 0) {
        return NULL;
    }
    const struct reader_folder *f =
        bsearch(&key, account->folders, account->n_folders, sizeof(key), folder_names_compare);
    if (f == NULL || f->noselect) {
        return NULL;
    }
    return f;
}

bool lists_is_subscribed(const struct reader_account *account, const char *name)
{
    return account->n_subscriptions > 0 &&
           bsearch(&name, account->subscriptions, account->n_subscriptions, sizeof(name), compare_strings) != NULL;
}

const struct reader_script *lists_script_find(const struct reader_account *account, const char *name)
{
    for (size_t i = 0; i < account->n_scripts; i++) {
        if (strcmp(account->scripts[i].name, name) == 0) {
            return &account->scripts[i];
        }
    }
    return NULL;
}

/* --- messages --- */

static int message_uids_compare(const void *a, const void *b)
{
    const struct reader_message *x = a;
    const struct reader_message *y = b;
    return (x->uid > y->uid) - (x->uid < y->uid);
}

struct reader_message *lists_message_find(const struct reader_list *list, uint32_t uid)
{
    const struct reader_message key = {.uid = uid};
    if (list->n == 0) {
        return NULL;
    }
    return bsearch(&key, list->messages, list->n, sizeof(key), message_uids_compare);
}

bool lists_same_size(const struct reader_message *a, const struct reader_message *b)
{
    return a->size == b->size || a->size == 0 || b->size == 0 || a->size == b->estimate || a->estimate == b->size;
}

bool lists_same_message(const struct reader_message *a, const struct reader_message *b)
{
    return a->internal_s == b->internal_s && lists_same_size(a, b);
}

static bool keyword_is_in(struct slice keyword, struct slice keywords)
{
    while (keywords.n > 0) {
        if (slice_ieq(piece_cut(&keywords, ' '), keyword)) {
            return true;
        }
    }
    return false;
}

static bool keywords_are_in(struct slice some, struct slice all)
{
    while (some.n > 0) {
        if (!keyword_is_in(piece_cut(&some, ' '), all)) {
            return false;
        }
    }
    return true;
}

bool lists_same_flags(const struct reader_message *a, const struct reader_message *b)
{
    const struct slice x = slice_str(a->keywords);
    const struct slice y = slice_str(b->keywords);
    return a->flags == b->flags && (slice_eq(x, y) || (keywords_are_in(x, y) && keywords_are_in(y, x)));
}

enum err lists_keywords_split(const char *keywords, struct arena *arena, char ***out, size_t *out_n)
{
    struct slice rest = slice_str(keywords);
    char **list = arena_calloc(arena, rest.n / 2 + 1, sizeof(*list));
    size_t n = 0;
    TRY_ALLOC(list);
    while (rest.n > 0) {
        const struct slice keyword = piece_cut(&rest, ' ');
        if (keyword.n == 0) {
            continue;
        }
        list[n] = arena_slice_str(arena, keyword);
        if (list[n++] == NULL) {
            return ERR_NOMEM;
        }
    }
    *out = list;
    *out_n = n;
    return OK;
}

/* --- POP3 --- */

static int pop3_positions_compare(const void *a, const void *b)
{
    const struct reader_message *x = *(struct reader_message *const *)a;
    const struct reader_message *y = *(struct reader_message *const *)b;
    const uint32_t x_place = x->place - 1; /* so that none is the largest */
    const uint32_t y_place = y->place - 1;
    if (x_place != y_place) {
        return (x_place > y_place) - (x_place < y_place);
    }
    return message_uids_compare(x, y);
}

struct reader_message **lists_pop3_order(const struct reader_list *list, struct arena *arena)
{
    struct reader_message **order = arena_calloc(arena, list->n + 1, sizeof(void *));
    if (order == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < list->n; i++) {
        order[i] = &list->messages[i];
    }
    qsort(order, list->n, sizeof(void *), pop3_positions_compare);
    return order;
}

enum err lists_places_reduce(struct reader_list *io_list, struct arena *arena)
{
    struct reader_message **order = lists_pop3_order(io_list, arena);
    size_t placed = io_list->n;
    TRY_ALLOC(order);
    while (placed > 0 && (placed == io_list->n || order[placed - 1]->uid < order[placed]->uid)) {
        order[--placed]->place = 0;
    }
    for (size_t i = 0; i < placed; i++) {
        order[i]->place = (uint32_t)i + 1;
    }
    return OK;
}
