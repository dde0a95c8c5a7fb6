#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "deploy/admin/readers/maildir/reading.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/mail/script.h"

#define SCRIPT_SUFFIX ".sieve"
#define LONE_SCRIPT "dovecot.orig" /* Dovecot's name for an active script that is a file of its own */

struct script_search {
    const struct reading *r;
    struct arena *arena;
    struct reader_account *account;
    struct tree_dir dir;        /* of the scripts; its fd is -1 if there is none */
    struct tree_dir active_dir; /* the same for the active script */
    const char *active_name;
    struct stat active; /* its st_ino is 0 if there is none */
    struct buf why;
};

static void script_search_fini(struct script_search *s)
{
    tree_close(&s->dir);
    tree_close(&s->active_dir);
    buf_fini(&s->why);
}

static enum err go_on_without(struct script_search *s, enum err e)
{
    if (e != OK) {
        findings_problem(&s->r->options, e, &s->why);
        s->account->partial = true;
    }
    return e == ERR_NOMEM ? e : OK;
}

/* A user without scripts has no such directory. But if the part that all users share is missing, the path is wrong or
 * its file system is not mounted. */
static enum err open_if_there(struct script_search *s, struct pattern_path path, size_t bytes, struct tree_dir *out)
{
    const char *fixed = arena_slice_str(s->arena, slice_make(path.text, size_min(path.fixed_bytes, bytes)));
    const char *whole = arena_slice_str(s->arena, slice_make(path.text, bytes));
    if (fixed == NULL || whole == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = tree_open_path(whole, path.operator_bytes, out, &s->why);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    buf_reset(&s->why);
    if (strcmp(fixed, whole) == 0 && strchr(fixed, '/') != NULL && !path.personal) {
        fixed = arena_slice_str(s->arena, slice_make(fixed, (size_t)(strrchr(fixed, '/') - fixed)));
    }
    SCOPED_DIR(shared);
    return fixed == NULL ? ERR_NOMEM : tree_open_path(fixed, strlen(fixed), &shared, &s->why);
}

static const char *last_component(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

/* The name of the script in this file; empty if it is none. */
static struct slice script_of_file(const char *file)
{
    const struct slice name = slice_str(file);
    const size_t n = name.n - size_min(name.n, strlen(SCRIPT_SUFFIX));
    return slice_sub(name, 0, strcmp(file + n, SCRIPT_SUFFIX) == 0 ? n : 0);
}

static struct reader_script *script_by_name(const struct script_search *s, struct slice name)
{
    for (size_t i = 0; i < s->account->n_scripts; i++) {
        if (slice_eq_str(name, s->account->scripts[i].name)) {
            return &s->account->scripts[i];
        }
    }
    return NULL;
}

static enum err add_found_script(struct script_search *s, struct slice name, struct slice text, bool active)
{
    const struct reader_script script = {arena_slice_str(s->arena, name), text, active};
    TRY_ALLOC(script.name);
    s->account->scripts[s->account->n_scripts++] = script;
    return OK;
}

/* --- the directory --- */

static enum err load_script_file(struct script_search *s, const char *file)
{
    struct stat st;
    if (s->active_name != NULL && strcmp(file, s->active_name) == 0 && tree_stat(&s->dir, file, &st, &s->why) == OK &&
        st.st_ino == s->active.st_ino && (S_ISLNK(st.st_mode) || file[0] == '.')) {
        return OK;
    }
    if (s->account->n_scripts == SCRIPTS_MAX) {
        return EXPLAIN(&s->why, ERR_LIMIT, "%s/%s: an account may have at most %d scripts", s->dir.path, file,
                       SCRIPTS_MAX);
    }
    struct slice text;
    TRY(tree_load(&s->dir, file, SCRIPT_TEXT_BYTES_MAX, s->arena, &text, &s->why));
    return add_found_script(s, script_of_file(file), text, false);
}

static int compare_found_scripts(const void *a, const void *b)
{
    return strcmp(((const struct reader_script *)a)->name, ((const struct reader_script *)b)->name);
}

static enum err load_script_directory(struct script_search *s)
{
    if (s->r->source->scripts[0] == '\0') {
        return OK;
    }
    struct pattern_path path;
    TRY(pattern_path(s->r->source->scripts, s->r->options.address, s->arena, &path, &s->why));
    TRY(open_if_there(s, path, strlen(path.text), &s->dir));
    if (s->dir.fd < 0) {
        return OK;
    }
    SCOPED_NAMES(names);
    TRY(tree_names(&s->dir, &names, &s->why));
    for (const char *file = tree_next(&names); file != NULL; file = tree_next(&names)) {
        if (script_of_file(file).n > 0) {
            TRY(go_on_without(s, load_script_file(s, file)));
        }
    }
    qsort(s->account->scripts, s->account->n_scripts, sizeof(*s->account->scripts), compare_found_scripts);
    return OK;
}

/* --- the active script --- */

static enum err find_active_file(struct script_search *s)
{
    if (s->r->source->active_script[0] == '\0') {
        return OK;
    }
    struct pattern_path path;
    TRY(pattern_path(s->r->source->active_script, s->r->options.address, s->arena, &path, &s->why));
    const char *name = last_component(path.text);
    TRY(open_if_there(s, path, (size_t)(name - path.text), &s->active_dir));
    if (s->active_dir.fd >= 0 && tree_has(&s->active_dir, name)) {
        TRY(tree_stat(&s->active_dir, name, &s->active, &s->why));
        s->active_name = name;
    }
    return OK;
}

/* The link only names a script; nothing is read through it. On a mounted or copied tree its absolute target may not
 * exist, so the last component counts. */
static enum err activate_by_link(struct script_search *s)
{
    const struct tree_dir *dir = &s->active_dir;
    char target[PATH_MAX] = "";
    if (readlinkat(dir->fd, s->active_name, target, sizeof(target) - 1) < 0) {
        return tree_fail(dir, s->active_name, &s->why);
    }
    const char *file = last_component(target);
    struct reader_script *script = script_by_name(s, script_of_file(file));
    struct stat linked;
    struct stat own;
    const bool exists = fstatat(dir->fd, s->active_name, &linked, 0) == 0;
    if (script != NULL && (!exists || (tree_stat(&s->dir, file, &own, &s->why) == OK && own.st_ino == linked.st_ino &&
                                       own.st_dev == linked.st_dev))) {
        script->active = true;
        return OK;
    }
    if (!exists && target[0] != '/') {
        findings_report(&s->r->options, READER_NOTE, "%s/%s points at %s, which does not exist, so no script is active",
                        dir->path, s->active_name, target);
        return OK;
    }
    return EXPLAIN(&s->why, ERR_PERM, "%s/%s points at %s, which is not among the scripts read from --scripts",
                   dir->path, s->active_name, target);
}

/* Somebody wrote it by hand, or a copy has replaced the link by its target. */
static enum err activate_by_text(struct script_search *s)
{
    struct slice text;
    TRY(tree_load(&s->active_dir, s->active_name, SCRIPT_TEXT_BYTES_MAX, s->arena, &text, &s->why));
    struct reader_script *same = script_by_name(s, script_of_file(s->active_name));
    for (size_t i = 0; i < s->account->n_scripts && (same == NULL || !slice_eq(same->text, text)); i++) {
        same = &s->account->scripts[i];
    }
    if (same != NULL && slice_eq(same->text, text)) {
        same->active = true;
        return OK;
    }
    struct slice name = slice_str(LONE_SCRIPT);
    for (unsigned i = 2; script_by_name(s, name) != NULL; i++) {
        name = slice_str(arena_printf(s->arena, LONE_SCRIPT ".%u", i));
    }
    return name.n == 0 ? ERR_NOMEM : add_found_script(s, name, text, true);
}

enum err maildir_read_scripts(struct reading *r, struct arena *arena, struct reader_account *account)
{
    account->has_scripts = r->source->scripts[0] != '\0' || r->source->active_script[0] != '\0';
    if (!account->has_scripts) {
        return OK;
    }
    account->scripts = arena_calloc(arena, SCRIPTS_MAX + 1, sizeof(*account->scripts));
    TRY_ALLOC(account->scripts);
    SCOPED(script_search_fini)
    struct script_search s = {.r = r, .arena = arena, .account = account, .dir.fd = -1, .active_dir.fd = -1};
    buf_init(&s.why, FINDINGS_BYTES_MAX);
    TRY(go_on_without(&s, find_active_file(&s)));
    TRY(go_on_without(&s, load_script_directory(&s)));
    if (s.active_name == NULL) {
        return OK;
    }
    return go_on_without(&s, S_ISLNK(s.active.st_mode) ? activate_by_link(&s) : activate_by_text(&s));
}
