#include "deploy/admin/verbs/sieve/sieve_running.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "frontend/backend/metadata.h"
#include "proto/base/scope.h"
#include "proto/mail/metadata.h"
#include "proto/message/mail_address.h"
#include "proto/schema/metadata.pb-c.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/pb.h"

#define NODES_MAX (SCRIPT_STORE_SCRIPTS_MAX + 100)
#define PLACE_BYTES_MAX 320
#define STOPPED_SUFFIX ".suspended-" /* A stopped name consists of the script's name, this text and a number. */

const struct verb_cell verb_running_script_cells[] = {
    {"name", CELL_TEXT, "Name of the Sieve script."},
    {"active", CELL_BOOL,
     "Whether the script runs at each delivery, because it is active or a global script includes it.",
     .before = "\tactive="},
    {"folders", CELL_TEXTS, "Folders for which IMAPSIEVE runs the script. An empty name stands for all folders.",
     .before = "\tfolders=", .between = ","},
    {"redirects", CELL_TEXTS,
     "Addresses to which the script can redirect mail or send notifications. Variables are shown unexpanded.",
     .before = "\tredirects=", .between = ","},
    {"unlisted", CELL_BOOL,
     "Whether the script can also send mail to addresses that are missing from `redirects`, for example by using "
     "variables.",
     .before = "\tunlisted="},
    {"replies", CELL_BOOL, "Whether the script sends vacation replies.", .before = "\treplies="},
    {"shared_folders", CELL_TEXTS,
     "Folders into which the script files mail, and which may belong to other users. A name with variables may be any "
     "folder.",
     .optional = true, .before = "\tshared_folders=", .between = ","},
    {NULL},
};

/* One of the user's scripts, or a global one that those include. */
struct node {
    struct verb_running_script script; /* `sends` has only its own commands */
    bool global;
    bool loaded;
    bool includes[NODES_MAX];
};

struct graph {
    struct verb_sieve *sieve;
    struct arena *arena;
    struct node *nodes; /* the user's come first */
    size_t n;
    size_t n_own;
    struct node *loading;
};

bool verb_script_sends_mail(const struct verb_running_script *script)
{
    return script->sends.to.n > 0 || script->sends.into.n > 0 || script->sends.unlisted || script->sends.replies;
}

void verb_running_script_row(struct verb *v, const struct verb_running_script *script)
{
    const struct verb_script_sends *sends = &script->sends;
    VERB_ROW(v, {"name", .text = script->name}, {"active", .flag = script->active || script->stopped_name != NULL},
             {"folders", .texts = script->folders.list, .n = script->folders.n,
              .shown = script->folders.n > 0 && script->folders.list[0][0] == '\0' ? "(all)" : NULL},
             {"redirects", .texts = sends->to.list, .n = sends->to.n}, {"unlisted", .flag = sends->unlisted},
             {"replies", .flag = sends->replies}, {"shared_folders", .texts = sends->into.list, .n = sends->into.n});
}

/* --- what scripts send --- */

/* NULL: there is none. */
static struct node *node_find(const struct graph *g, bool global, struct slice name)
{
    for (struct node *node = g->nodes; node < g->nodes + g->n; node++) {
        if (node->global == global && slice_eq_str(name, node->script.name)) {
            return node;
        }
    }
    return NULL;
}

static enum err place_add(struct arena *arena, struct slice place, struct verb_script_places *io, bool *io_unlisted)
{
    for (size_t i = 0; i < io->n; i++) {
        if (slice_eq_str(place, io->list[i])) {
            return OK;
        }
    }
    if (io->n == VERB_REDIRECTS_MAX || place.n > PLACE_BYTES_MAX) {
        *io_unlisted = true;
        return OK;
    }
    io->list[io->n] = arena_slice_str(arena, place);
    TRY_ALLOC(io->list[io->n]);
    io->n++;
    return OK;
}

/* A shared folder's name is a prefix, a separator and the owner's address. Only frontends know the prefix. */
static bool folder_may_be_shared(const struct sieve_send *send)
{
    for (size_t i = 0; i < send->text.n && !send->computed; i++) {
        if (send->text.p[i] == '/' || send->text.p[i] == '.') {
            return mail_address_has_at(slice_sub(send->text, i, send->text.n));
        }
    }
    return send->computed;
}

static enum err include_add(struct graph *g, bool global, struct slice name)
{
    struct node *included = node_find(g, global, name);
    if (included == NULL && global && g->n == NODES_MAX) {
        g->loading->script.sends.unlisted = true;
    } else if (included == NULL && global) {
        included = &g->nodes[g->n++];
        included->global = true;
        included->script.name = arena_slice_str(g->arena, name);
        TRY_ALLOC(included->script.name);
    }
    if (included != NULL) {
        g->loading->includes[included - g->nodes] = true;
    }
    return OK;
}

/* A global script may name other customers' addresses. */
static enum err send_take(void *user, const struct sieve_send *send)
{
    struct graph *g = user;
    struct verb_script_sends *sends = &g->loading->script.sends;
    const bool concealed = g->loading->global && verb_is_scoped(g->sieve->verb);
    if (send->kind == SIEVE_SEND_REPLY) {
        sends->replies = true;
        return OK;
    }
    if (send->kind == SIEVE_SEND_GLOBAL || send->kind == SIEVE_SEND_PERSONAL) {
        return include_add(g, send->kind == SIEVE_SEND_GLOBAL, send->text);
    }
    const bool files = send->kind == SIEVE_SEND_FILE;
    if (files && !folder_may_be_shared(send)) {
        return OK;
    }
    sends->unlisted = sends->unlisted || (send->computed && !files) || concealed;
    if (concealed) {
        return OK;
    }
    return place_add(g->arena, send->text, files ? &sends->into : &sends->to, &sends->unlisted);
}

static enum err node_load(struct graph *g, struct node *node)
{
    struct verb_sieve *s = g->sieve;
    struct sieve_script script;
    SCOPED_ARENA(arena, g->arena->limit_bytes);
    if (node->global) {
        TRY(script_store_load_global(s->backend, &s->account, node->script.name, &arena, &script));
    } else {
        TRY(script_store_load(s->backend, &s->account, node->script.name, &arena, &script));
    }
    g->loading = node;
    return sieve_program_sends(script.program, send_take, g);
}

static enum err node_load_once(struct graph *g, struct node *node)
{
    if (!node->loaded) {
        TRY(store_optional(node_load(g, node)));
        node->loaded = true;
    }
    return OK;
}

/* Adds what the node sends, and what those send that it includes. The depth is bounded by NODES_MAX. */
static enum err sends_gather(struct graph *g, size_t at, bool seen[NODES_MAX], struct verb_script_sends *io)
{
    struct node *node = &g->nodes[at];
    seen[at] = true;
    TRY(node_load_once(g, node));
    io->unlisted = io->unlisted || node->script.sends.unlisted;
    io->replies = io->replies || node->script.sends.replies;
    for (size_t i = 0; i < node->script.sends.to.n; i++) {
        TRY(place_add(g->arena, slice_str(node->script.sends.to.list[i]), &io->to, &io->unlisted));
    }
    for (size_t i = 0; i < node->script.sends.into.n; i++) {
        TRY(place_add(g->arena, slice_str(node->script.sends.into.list[i]), &io->into, &io->unlisted));
    }
    for (size_t i = 0; i < g->n; i++) {
        if (node->includes[i] && !seen[i]) {
            TRY(sends_gather(g, i, seen, io));
        }
    }
    return OK;
}

/* --- personal scripts that global scripts include --- */

/* Marks the scripts that `from` includes, directly or through global scripts. The depth is bounded by NODES_MAX. */
static enum err includes_mark(struct graph *g, const struct node *from, bool io_marked[NODES_MAX])
{
    for (size_t i = 0; i < g->n; i++) {
        if (!from->includes[i] || io_marked[i]) {
            continue;
        }
        io_marked[i] = true;
        if (g->nodes[i].global) {
            TRY(node_load_once(g, &g->nodes[i]));
            TRY(includes_mark(g, &g->nodes[i], io_marked));
        }
    }
    return OK;
}

/* Marks the scripts that run at each delivery because the global `before` and `after` scripts include them. */
static enum err chain_includes_mark(struct graph *g, bool io_marked[NODES_MAX])
{
    const struct sieve_script no_own = {.location = SIEVE_PERSONAL};
    struct sieve_script chain[SCRIPT_CHAIN_MAX];
    uint32_t n;
    SCOPED_ARENA(arena, g->arena->limit_bytes);
    struct node *globals = arena_zalloc(g->arena, sizeof(*globals));
    TRY_ALLOC(globals);
    TRY(script_store_load_chain_around(g->sieve->backend, &g->sieve->account, &no_own, &arena, chain, &n));
    globals->global = true;
    g->loading = globals;
    for (uint32_t i = 0; i < n; i++) {
        if (chain[i].location == SIEVE_GLOBAL) {
            TRY(sieve_program_sends(chain[i].program, send_take, g));
        }
    }
    return includes_mark(g, globals, io_marked);
}

/* Chooses the name NAME.suspended-N with the lowest free N, so a repeated command chooses the same name. */
static enum err stopped_name_choose(const struct graph *g, const char *name, const char **out)
{
    const char *stopped;
    size_t number = 0;
    do {
        stopped = arena_printf(g->arena, "%s" STOPPED_SUFFIX "%zu", name, ++number);
        TRY_ALLOC(stopped);
    } while (node_find(g, false, slice_str(stopped)) != NULL);
    *out = stopped;
    return OK;
}

struct slice verb_script_former_name(const char *name)
{
    const char *dot = strrchr(name, '.');
    if (dot == NULL || dot == name || strncmp(dot, STOPPED_SUFFIX, strlen(STOPPED_SUFFIX)) != 0) {
        return slice_str(name);
    }
    return slice_make(name, (size_t)(dot - name));
}

/* --- IMAPSIEVE --- */

struct attachments {
    const struct graph *graph;
    struct verb_running_script *scripts; /* one for each of the user's nodes */
};

/* The list doubles whenever its length is a power of two. */
static enum err folder_add(struct arena *arena, const char *folder, struct verb_texts *io)
{
    if ((io->n & (io->n - 1)) == 0) {
        char **list = arena_calloc(arena, 2 * io->n + 1, sizeof(*list));
        TRY_ALLOC(list);
        for (size_t i = 0; i < io->n; i++) {
            list[i] = io->list[i];
        }
        io->list = list;
    }
    io->list[io->n] = arena_strdup(arena, folder);
    if (io->list[io->n++] == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err entry_take(const struct attachments *a, const char *folder)
{
    const struct graph *g = a->graph;
    struct slice name;
    SCOPED_ARENA(arena, g->arena->limit_bytes);
    const enum err e = metadata_get(g->sieve->backend, &g->sieve->account, slice_str(folder),
                                    slice_str(METADATA_SCRIPT_ENTRY), &arena, &name);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    const struct node *node = node_find(g, false, name);
    if (node == NULL) {
        return OK;
    }
    return folder_add(g->arena, folder, &a->scripts[node - g->nodes].folders);
}

static enum err folder_visit(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    (void)v;
    return entry_take(user, mailbox->name);
}

/* --- the visit --- */

static enum err graph_open(struct graph *g)
{
    struct script_info *list;
    TRY(script_store_list(g->sieve->backend, &g->sieve->account, g->arena, &list, &g->n_own));
    if (g->n_own > NODES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    g->nodes = arena_calloc(g->arena, NODES_MAX, sizeof(*g->nodes));
    TRY_ALLOC(g->nodes);
    for (g->n = 0; g->n < g->n_own; g->n++) {
        g->nodes[g->n].script.name = list[g->n].name;
        g->nodes[g->n].script.active = list[g->n].active;
    }
    return OK;
}

/* Each folder costs a call, so they are read only if some script can send mail. */
static enum err scripts_describe(struct graph *g, struct verb_running_script *scripts)
{
    struct attachments attachments = {g, scripts};
    const struct account_ref *account = &g->sieve->account;
    bool included[NODES_MAX] = {false};
    bool any_sends = false;
    if (g->n_own > 0) {
        TRY(chain_includes_mark(g, included));
    }
    for (size_t i = 0; i < g->n_own; i++) {
        bool seen[NODES_MAX] = {false};
        if (included[i]) {
            TRY(stopped_name_choose(g, g->nodes[i].script.name, &scripts[i].stopped_name));
        }
        scripts[i].name = g->nodes[i].script.name;
        scripts[i].active = g->nodes[i].script.active;
        TRY(sends_gather(g, i, seen, &scripts[i].sends));
        any_sends = any_sends || verb_script_sends_mail(&scripts[i]);
    }
    if (!any_sends) {
        return OK;
    }
    TRY(entry_take(&attachments, ""));
    return verb_mailbox_entries(g->sieve->verb, account->shard, account->id, folder_visit, &attachments);
}

enum err verb_running_scripts_visit(struct verb_sieve *s, verb_running_visit visit, void *user)
{
    SCOPED_ARENA(arena, s->verb->arena.limit_bytes);
    struct graph g = {.sieve = s, .arena = &arena};
    TRY(graph_open(&g));
    struct verb_running_script *scripts = arena_calloc(&arena, g.n_own + 1, sizeof(*scripts));
    TRY_ALLOC(scripts);
    TRY(scripts_describe(&g, scripts));
    for (struct verb_running_script *script = scripts; script < scripts + g.n_own; script++) {
        if (!verb_script_sends_mail(script)) {
            script->folders.n = 0;
        }
        if (script->active || script->stopped_name != NULL || script->folders.n > 0) {
            TRY(visit(s, script, user));
        }
    }
    return OK;
}

enum err verb_script_inspect(struct verb_sieve *s, const char *name, struct verb_running_script *out)
{
    struct graph g = {.sieve = s, .arena = &s->verb->arena};
    bool seen[NODES_MAX] = {false};
    TRY(graph_open(&g));
    const struct node *node = node_find(&g, false, slice_str(name));
    if (node == NULL) {
        return ERR_NOTFOUND;
    }
    struct verb_running_script script = {.name = name, .active = node->script.active};
    TRY(sends_gather(&g, (size_t)(node - g.nodes), seen, &script.sends));
    *out = script;
    return OK;
}

/* --- stopping and starting --- */

static enum err entry_write(struct verb_sieve *s, char *folder, Pb__MetadataChange change)
{
    char entry[] = METADATA_SCRIPT_ENTRY;
    Pb__MetadataChange *changes[] = {&change};
    Pb__OpMetadataSet op = PB__OP_METADATA_SET__INIT;
    change.name = entry;
    op.account = s->account.id.v;
    op.mailbox = folder;
    op.changes = changes;
    op.n_changes = 1;
    return verb_call(s->verb, s->account.shard, s->account.id, rpc_metadata_set(&op));
}

static const char *entry_words(struct verb_sieve *s, const char *script, const char *folder)
{
    return arena_printf(&s->verb->arena, "imapsieve=%s mailbox=%s", script, folder);
}

static enum err entry_remove(struct verb_sieve *s, const char *script, char *folder)
{
    Pb__MetadataChange change = PB__METADATA_CHANGE__INIT;
    change.remove = true;
    verb_audit(s->verb, s->owner, entry_words(s, script, folder), "");
    return entry_write(s, folder, change);
}

/* Storage refuses this to an API server, because such a script could send it mail that is already stored. */
static enum err entry_put(struct verb_sieve *s, const char *script, char *folder)
{
    Pb__MetadataChange change = PB__METADATA_CHANGE__INIT;
    change.value = pb_bytes(slice_str(script));
    verb_audit(s->verb, s->owner, "", entry_words(s, script, folder));
    const enum err e = entry_write(s, folder, change);
    if (e == ERR_PERM && verb_sieve_by_api(s->verb)) {
        verb_code(s->verb, "imapsieve");
        return verb_fail(
            s->verb, e, NULL,
            CODED("suspended.imapsieve",
                  "the API cannot attach an IMAPSIEVE script to a folder; ask the operator to confirm this "
                  "script, or attach it again with a mail client"));
    }
    return e;
}

static enum err script_rename(struct verb_sieve *s, const char *from, const char *to)
{
    struct verb *v = s->verb;
    verb_audit(v, s->owner, arena_printf(&v->arena, "script=%s", from), arena_printf(&v->arena, "script=%s", to));
    return script_store_rename(s->backend, &s->account, from, to);
}

static enum err replacement_refuse(struct verb_sieve *s, const char *other)
{
    verb_code(s->verb, "other_script");
    return verb_fail(
        s->verb, ERR_EXISTS, NULL,
        CODED("suspended.other_script name", "the script \"%s\" now runs in this script's place; turn it off first"),
        verb_safe(&s->verb->arena, other));
}

static enum err entry_check_free(struct verb_sieve *s, const struct verb_scripts *all, const char *script,
                                 const char *folder)
{
    struct slice name = slice_str("");
    TRY(store_optional(metadata_get(s->backend, &s->account, slice_str(folder), slice_str(METADATA_SCRIPT_ENTRY),
                                    &s->verb->arena, &name)));
    const struct script_info *other = verb_scripts_named(all, arena_slice_str(&s->verb->arena, name));
    if (other != NULL && strcmp(other->name, script) != 0) {
        return replacement_refuse(s, other->name);
    }
    return OK;
}

static enum err former_name_check_free(struct verb_sieve *s, const struct verb_scripts *all, const char *name)
{
    if (verb_scripts_named(all, name) == NULL) {
        return OK;
    }
    verb_code(s->verb, "name_taken");
    return verb_fail(s->verb, ERR_EXISTS, NULL,
                     CODED("suspended.name_taken name",
                           "another script has this script's former name \"%s\"; delete that script first"),
                     verb_safe(&s->verb->arena, name));
}

/* The rename comes last, because a repeat of an interrupted run finds the script by its stopped name. */
enum err verb_running_script_start(struct verb_sieve *s, const struct verb_running_script *script)
{
    struct verb_scripts all;
    const char *name = arena_slice_str(&s->verb->arena, verb_script_former_name(script->name));
    TRY_ALLOC(name);
    const bool renames = strcmp(name, script->name) != 0;
    TRY(verb_scripts_list(s, &all));
    if (renames) {
        TRY(former_name_check_free(s, &all, name));
    }
    const struct script_info *active = verb_scripts_active(&all);
    if (script->active && active != NULL && strcmp(active->name, script->name) != 0) {
        return replacement_refuse(s, active->name);
    }
    for (size_t i = 0; i < script->folders.n; i++) {
        TRY(entry_check_free(s, &all, script->name, script->folders.list[i]));
    }
    for (size_t i = 0; i < script->folders.n; i++) {
        TRY(entry_put(s, name, script->folders.list[i]));
    }
    if (script->active && active == NULL) {
        TRY(verb_scripts_activate(s, &all, script->name, false));
    }
    if (renames) {
        return script_rename(s, script->name, name);
    }
    return OK;
}

enum err verb_running_script_stop(struct verb_sieve *s, const struct verb_running_script *script)
{
    struct script_info info = {.name = script->name, .active = true};
    if (script->active) {
        TRY(verb_scripts_activate(s, &(struct verb_scripts){&info, 1}, "", false));
    }
    for (size_t i = 0; i < script->folders.n; i++) {
        const enum err e = entry_remove(s, script->name, script->folders.list[i]);
        if (e != ERR_NOTFOUND) { /* the folder was deleted or renamed meanwhile */
            TRY(e);
        }
    }
    if (script->stopped_name != NULL) {
        return script_rename(s, script->name, script->stopped_name);
    }
    return OK;
}
