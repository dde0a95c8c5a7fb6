#include "storage/mailbox/autoexpunge_folder.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/mail/special_use.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/tree.h"

#define TRASH_DEPTH_MAX 2 /* A known name of Trash is at the top, or below INBOX. */
#define SAVE_S_MAX (INT64_C(1) << 48)

/* --- the rule --- */

/* What a rule can match. */
struct folder_facts {
    struct slice path;
    uint32_t use;
    struct slice trash; /* The path of the Trash that contains the mailbox. Empty outside Trash. */
};

static enum err is_known_trash(const struct autoexpunge_account *a, struct slice path, bool *out)
{
    struct name_path parts;
    struct tree_entry entry;
    struct mailbox_row row;
    uint32_t parent;
    *out = false;
    if (special_use_rank(SPECIAL_USE_TRASH, path) == SPECIAL_RANK_UNKNOWN) {
        return OK;
    }
    TRY(name_split(path, &parts));
    TRY(store_required(tree_find(a->store, a->id, &parts, &entry, &parent)));
    if (entry.mailbox != 0) {
        TRY(store_required(mailbox_get(a->store, a->id, entry.mailbox, &row)));
        *out = row.special_use == SPECIAL_USE_TRASH;
    }
    return OK;
}

static enum err trash_above_find(const struct autoexpunge_account *a, struct folder_facts *io)
{
    size_t depth = 0;
    for (size_t i = 0; i < io->path.n && depth < TRASH_DEPTH_MAX; i++) {
        bool is_trash = false;
        if (io->path.p[i] == '/') {
            depth++;
            TRY(is_known_trash(a, slice_sub(io->path, 0, i), &is_trash));
        }
        if (is_trash) {
            io->trash = slice_sub(io->path, 0, i);
            break;
        }
    }
    return OK;
}

static const Pb__AutoexpungeRule *scope_rule_find(const Pb__Autoexpunge *scope, uint32_t use, struct slice mailbox)
{
    for (size_t i = 0; scope != NULL && i < scope->n_rules && (use != SPECIAL_USE_NONE || mailbox.n > 0); i++) {
        if (scope->rules[i]->use == use && slice_eq_str(mailbox, scope->rules[i]->mailbox)) {
            return scope->rules[i];
        }
    }
    return NULL;
}

static bool has_name_of_use(const struct folder_facts *f)
{
    return special_use_rank(f->use, f->path) != SPECIAL_RANK_UNKNOWN || planted(PLANT_AUTOEXPUNGE_ANY_NAME);
}

/* A rule that names the mailbox comes first. A mailbox below Trash follows the rule for the use \Trash, unless a rule
 * that names Trash says `never`. */
static const Pb__AutoexpungeRule *scope_rule_choose(const Pb__Autoexpunge *scope, const struct folder_facts *f)
{
    const Pb__AutoexpungeRule *rule = scope_rule_find(scope, SPECIAL_USE_NONE, f->path);
    const Pb__AutoexpungeRule *above = scope_rule_find(scope, SPECIAL_USE_NONE, f->trash);
    if (rule == NULL && above != NULL && above->age_ms == 0) {
        rule = above;
    }
    if (rule == NULL && f->trash.n > 0) {
        rule = scope_rule_find(scope, SPECIAL_USE_TRASH, slice_str(""));
    }
    if (rule == NULL && has_name_of_use(f)) {
        rule = scope_rule_find(scope, f->use, slice_str(""));
    }
    return rule;
}

static enum err folder_rule_choose(const struct autoexpunge_account *a, struct autoexpunge_folder *io)
{
    const Pb__Autoexpunge *scopes[AUTOEXPUNGE_SCOPES] = {[AUTOEXPUNGE_USER] = a->rules->user,
                                                         [AUTOEXPUNGE_DOMAIN] = a->rules->domain,
                                                         [AUTOEXPUNGE_CLUSTER] = a->rules->cluster};
    struct folder_facts facts = {.path = slice_str(io->path), .use = io->row.special_use};
    TRY(trash_above_find(a, &facts));
    for (enum autoexpunge_scope i = 0; i < AUTOEXPUNGE_SCOPES && io->rule == NULL; i++) {
        io->rule = scope_rule_choose(scopes[i], &facts);
        io->scope = i;
    }
    for (enum autoexpunge_scope i = 0; i < AUTOEXPUNGE_SCOPES && io->rule == NULL; i++) {
        io->rule = scope_rule_find(scopes[i], facts.use, slice_str(""));
        io->scope = i;
        io->misnamed = io->rule != NULL;
    }
    return OK;
}

/* --- the grace period --- */

static uint64_t save_ms_of(int64_t save_s)
{
    if (save_s <= 0) {
        return 0;
    }
    return u64_min((uint64_t)save_s, SAVE_S_MAX) * 1000;
}

/* Looks for a message that arrived after the grace row was confirmed, but has an earlier SAVEDATE. Such a message shows
 * that a clock was behind. */
static enum err has_backdated_message(const struct autoexpunge_account *a, const struct autoexpunge_folder *f,
                                      bool *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out = false;
    key_mailbox(&prefix, a->store, a->id, ACCOUNT_MESSAGES, f->id);
    TRY(scan_open(&sc, a->store, &prefix));
    while (!*out && (e = scan_prev(&sc, &rest, &value)) == OK) {
        uint32_t uid;
        struct message_row row;
        TRY(message_decode(rest, value, &uid, &row));
        if (row.created_modseq <= f->grace.seen_modseq) {
            break;
        }
        *out = save_ms_of(row.save_s) + GRACE_CLOCKS_APART_MS < f->grace.seen_ms;
    }
    return store_optional(e);
}

static bool clock_is_steady(const struct grace_row *g, uint64_t now_ms)
{
    return (now_ms + GRACE_CLOCKS_APART_MS >= g->seen_ms && now_ms <= g->seen_ms + GRACE_UNSEEN_MS_MAX) ||
           planted(PLANT_AUTOEXPUNGE_ANY_CLOCK);
}

static enum err folder_grace_read(const struct autoexpunge_account *a, struct autoexpunge_folder *io)
{
    const enum err e = grace_get(a->store, a->id, io->id, &io->grace);
    TRY(store_optional(e));
    io->has_grace_row = e == OK;
    if (!autoexpunge_folder_expires(io)) {
        return OK;
    }
    if (io->has_grace_row && io->grace.age_ms == io->rule->age_ms && io->grace.rule_set_ms == io->rule->set_ms &&
        !ahead_between(io->grace.seen_modseq, a->modseq) && clock_is_steady(&io->grace, a->now_ms)) {
        bool backdated;
        TRY(has_backdated_message(a, io, &backdated));
        io->grace_holds = !backdated;
    }
    if (!io->grace_holds) {
        io->grace = (struct grace_row){io->rule->age_ms, io->rule->set_ms, a->now_ms, a->now_ms, a->modseq};
    }
    return OK;
}

/* SAVEDATE is rounded down to a second, so a message is due one second later. */
uint64_t autoexpunge_due_ms(const struct autoexpunge_folder *f, int64_t save_s)
{
    const uint64_t age_ms = u64_min(f->rule->age_ms, (uint64_t)SAVE_S_MAX);
    return u64_max(save_ms_of(save_s) + 1000 + age_ms, f->grace.since_ms + u64_min(age_ms, GRACE_MS_MAX));
}

/* --- the walk --- */

static enum err live_mailbox_next(const struct autoexpunge_account *a, uint32_t from, struct autoexpunge_folder *io)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, a->store, a->id, ACCOUNT_MAILBOXES);
    key_mailbox(&at, a->store, a->id, ACCOUNT_MAILBOXES, from);
    TRY(scan_open(&sc, a->store, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    for (;;) {
        if (rest.n != sizeof(io->id)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        io->id = get_be32(rest.p);
        TRY(store_required(mailbox_get(a->store, a->id, io->id, &io->row)));
        if (io->row.state == MAILBOX_LIVE) {
            return OK;
        }
        TRY(scan_next(&sc, &rest, &value));
    }
}

enum err autoexpunge_folder_next(const struct autoexpunge_account *a, uint32_t from, struct arena *arena,
                                 struct autoexpunge_folder *out)
{
    struct autoexpunge_folder f = {.rule = NULL};
    SCOPED_BUF(path, NAME_BYTES_MAX + 1);
    TRY(live_mailbox_next(a, from, &f));
    TRY(tree_path(a->store, a->id, f.row.node, &path));
    f.path = arena_slice_str(arena, buf_slice(&path));
    TRY_ALLOC(f.path);
    TRY(folder_rule_choose(a, &f));
    TRY(folder_grace_read(a, &f));
    *out = f;
    return OK;
}
