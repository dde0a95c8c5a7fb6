#include "deploy/admin/verbs/accounts/selection.h"

#include <stdlib.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/bom.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define FILE_BYTES_MAX ((size_t)1 << 30)
#define SELECTION_WHY_BYTES_MAX 4096

bool selection_is_remote(const Pb__Remote *state)
{
    return state->remote;
}

bool selection_has_source(const Pb__Remote *state)
{
    return state->source[0] != '\0';
}

bool selection_is_switched(const Pb__Remote *state)
{
    return selection_has_source(state) && !state->remote;
}

bool selection_is_given(const struct verb *v)
{
    return verb_subject(v) != NULL || verb_given(v, "all") || verb_given(v, "file");
}

/* --- names --- */

struct gathering {
    struct selection *selection;
    const struct verb_texts *domains; /* NULL: the verb's parameters select the accounts. */
    struct buf accounts;              /* of struct selected_account */
};

static void gathering_fini(struct gathering *g)
{
    buf_fini(&g->accounts);
}

static enum err gathering_add(struct gathering *g, const char *name, uint32_t shard, uint64_t id, bool named)
{
    const struct selected_account a = {
        arena_strdup(&g->selection->arena, name), {shard}, {id}, PB__REMOTE__INIT, named};
    TRY_ALLOC(a.name);
    return buf_append(&g->accounts, &a, sizeof(a));
}

static enum err listed_user_gather(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    (void)v;
    return gathering_add(user, item->name, item->shard, item->account, false);
}

static enum err domain_gather(struct verb *v, const char *domain, struct gathering *g)
{
    const char *stored;
    TRY(verb_missing(v, verb_domain_find(v, domain, &stored), domain, VERB_NO_SUCH_DOMAIN));
    stored = arena_strdup(&g->selection->arena, stored);
    TRY_ALLOC(stored);
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, stored, listed_user_gather, g);
}

static enum err subject_gather(struct verb *v, const char *who, struct gathering *g)
{
    const Pb__ResolvedTarget *user;
    if (!mail_address_has_at(slice_str(who))) {
        return domain_gather(v, who, g);
    }
    TRY(verb_user_find(v, who, &user));
    return gathering_add(g, user->name, user->shard, user->account, true);
}

/* A user who has been removed since the file was written stops no other one. */
static enum err line_gather(struct verb *v, const char *line, struct gathering *g)
{
    const Pb__ResolvedTarget *user;
    if (!mail_address_has_at(slice_str(line))) {
        return domain_gather(v, line, g);
    }
    const enum err e = verb_account_find(v, line, &user);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return gathering_add(g, line, 0, 0, true);
    }
    TRY(e);
    return gathering_add(g, user->name, user->shard, user->account, true);
}

static enum err file_gather(struct verb *v, struct gathering *g)
{
    SCOPED_BUF(text, FILE_BYTES_MAX);
    SCOPED_BUF(why, SELECTION_WHY_BYTES_MAX);
    TRY(verb_fail_coded(v, verb_read(v, "file", &text, &why), "input.unreadable", &why));
    struct slice rest = buf_slice(&text);
    if (slice_find(rest, '\0') < rest.n) {
        return verb_fail_on(v, ERR_INVAL, "file", verb_input_label(v, "file"),
                            CODED("file.not_utf8", "the file is not UTF-8 text"));
    }
    rest = bom_skip(rest);
    while (rest.n > 0) {
        SCOPED_ARENA(arena, FILE_BYTES_MAX);
        const char *line = arena_slice_str(&arena, piece_take(&rest, '\n'));
        TRY_ALLOC(line);
        if (line[0] != '\0' && line[0] != '#') {
            TRY(line_gather(v, line, g));
        }
        arena_reset(&v->arena);
    }
    return OK;
}

static enum err names_gather(struct verb *v, struct gathering *g)
{
    if (g->domains != NULL) {
        for (size_t i = 0; i < g->domains->n; i++) {
            TRY(domain_gather(v, g->domains->list[i], g));
        }
        return OK;
    }
    if (verb_subject(v) != NULL) {
        return subject_gather(v, verb_subject(v), g);
    }
    if (verb_given(v, "file")) {
        return file_gather(v, g);
    }
    return verb_view_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, listed_user_gather, g);
}

/* --- states --- */

static enum err state_keep(struct verb *v, size_t i, const Pb__ReadAccountResult *row, void *user)
{
    struct selection *s = user;
    Pb__Remote *state = &s->accounts[i].state;
    (void)v;
    if (row->remote == NULL) {
        return OK;
    }
    *state = *row->remote;
    state->base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&pb__remote__descriptor);
    state->source = arena_strdup(&s->arena, row->remote->source);
    state->run_error = arena_strdup(&s->arena, row->remote->run_error);
    return state->source != NULL && state->run_error != NULL ? OK : ERR_NOMEM;
}

/* With one thread, since the texts go into one arena. */
static enum err states_read(struct verb *v, struct selection *s)
{
    const struct verb_batch_reader reader = {.threads = 1, .user = s, .visit = state_keep};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct verb_batch_item *items = arena_calloc(&arena, s->n + 1, sizeof(*items));
    size_t n = 0;
    TRY_ALLOC(items);
    for (size_t i = 0; i < s->n; i++) {
        if (s->accounts[i].id.v != 0) {
            items[n++] = (struct verb_batch_item){s->accounts[i].shard, s->accounts[i].id, i};
        }
    }
    return verb_batch_read(v, &reader, items, n);
}

static int selected_names_compare(const void *a, const void *b)
{
    return strcmp(((const struct selected_account *)a)->name, ((const struct selected_account *)b)->name);
}

static void selection_reduce(struct selection *s, selection_filter filter)
{
    size_t n = 0;
    qsort(s->accounts, s->n, sizeof(*s->accounts), selected_names_compare);
    for (size_t i = 0; i < s->n; i++) {
        const struct selected_account a = s->accounts[i];
        if ((a.named || filter == NULL || filter(&a.state)) &&
            (n == 0 || selected_names_compare(&s->accounts[n - 1], &a) != 0)) {
            s->accounts[n++] = a;
        }
    }
    s->n = n;
}

static enum err selection_fill(struct verb *v, selection_filter filter, const struct verb_texts *domains,
                               struct selection *s)
{
    SCOPED(gathering_fini) struct gathering g = {.selection = s, .domains = domains};
    *s = (struct selection){.n = 0};
    arena_init(&s->arena, SIZE_MAX / 2);
    buf_init(&g.accounts, SIZE_MAX / 2);
    if (filter != NULL) {
        TRY(verb_require(v, FEATURE_MIGRATION));
    }
    TRY(names_gather(v, &g));
    if (g.accounts.len == 0) {
        return OK;
    }
    s->accounts = arena_dup(&s->arena, buf_slice(&g.accounts).p, g.accounts.len);
    TRY_ALLOC(s->accounts);
    s->n = g.accounts.len / sizeof(*s->accounts);
    if (filter != NULL) {
        TRY(states_read(v, s));
    }
    selection_reduce(s, filter);
    return OK;
}

enum err selection_read(struct verb *v, selection_filter filter, struct selection *out)
{
    return verb_report(v, selection_fill(v, filter, NULL, out), verb_subject(v));
}

enum err selection_read_domains(struct verb *v, struct verb_texts domains, struct selection *out)
{
    return verb_report(v, selection_fill(v, NULL, &domains, out), verb_subject(v));
}

enum err selection_read_names(struct verb *v, struct selection *out)
{
    return selection_read(v, NULL, out);
}

void selection_fini(struct selection *s)
{
    arena_fini(&s->arena);
}

struct selected_account *selection_find(const struct selection *s, const char *name)
{
    const struct selected_account key = {.name = name};
    if (s->n == 0) {
        return NULL;
    }
    return bsearch(&key, s->accounts, s->n, sizeof(key), selected_names_compare);
}
