#include <limits.h>
#include <unistd.h>

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/writing.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"

#define ACTIVE_LINK ".dovecot.sieve"
#define FILE_SUFFIX ".sieve"

enum err maildir_write_scripts_check(const struct tree_dir *home, bool ours, struct buf *why)
{
    char target[PATH_MAX] = "";
    if (!tree_has(home, ACTIVE_LINK) || (ours && readlinkat(home->fd, ACTIVE_LINK, target, sizeof(target) - 1) > 0 &&
                                         slice_istarts_with(slice_str(target), WRITING_SCRIPTS "/"))) {
        return OK;
    }
    return EXPLAIN(why, ERR_NONEMPTY, "%s/" ACTIVE_LINK " is not from an earlier export of this account", home->path);
}

/* A script's name may be longer than a file's, and may have "/". NULL without memory. */
static const char *file_of_script(const struct writing *w, const char *name, struct arena *arena)
{
    if (strchr(name, '/') == NULL && strlen(name) + strlen(FILE_SUFFIX) <= NAME_MAX) {
        return arena_printf(arena, "%s" FILE_SUFFIX, name);
    }
    const char *file = arena_printf(arena, "_%016llx" FILE_SUFFIX, (unsigned long long)hash_stable(name, strlen(name)));
    if (file != NULL) {
        findings_report(&w->how->options, READER_NOTE,
                        "the script %s is written as %s, because its name is not a valid file name", name, file);
    }
    return file;
}

static enum err remove_other_scripts(const struct tree_dir *scripts, const char *const *files, size_t n,
                                     struct buf *why)
{
    SCOPED_NAMES(names);
    TRY(tree_names(scripts, &names, why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        const char *suffix = strrchr(name, '.');
        bool stays = suffix == NULL || strcmp(suffix, FILE_SUFFIX) != 0;
        for (size_t i = 0; i < n; i++) {
            stays |= strcmp(name, files[i]) == 0;
        }
        if (!stays) {
            TRY(output_remove(scripts, name, why));
        }
    }
    return OK;
}

static enum err link_active_script(const struct tree_dir *home, const char *file, struct buf *why)
{
    if (file == NULL) {
        return output_remove(home, ACTIVE_LINK, why);
    }
    SCOPED_BUF(target, PATH_MAX);
    TRY(buf_printf(&target, WRITING_SCRIPTS "/%s%c", file, '\0'));
    return output_link(home, ACTIVE_LINK, (const char *)buf_slice(&target).p, why);
}

enum err maildir_write_scripts(struct writing *w, const struct tree_dir *home, const struct tree_dir *scripts,
                               const struct reader_account *account, struct arena *arena)
{
    const char **files = arena_calloc(arena, account->n_scripts + 1, sizeof(*files));
    TRY_ALLOC(files);
    const char *active = NULL;
    for (size_t i = 0; i < account->n_scripts; i++) {
        files[i] = file_of_script(w, account->scripts[i].name, arena);
        TRY_ALLOC(files[i]);
        TRY(output_replace(scripts, files[i], account->scripts[i].text, w->why));
        if (account->scripts[i].active) {
            active = files[i];
        }
    }
    if (active != NULL || !account->partial) {
        TRY(link_active_script(home, active, w->why));
    }
    if (!account->partial) {
        TRY(remove_other_scripts(scripts, files, account->n_scripts, w->why));
    }
    TRY(output_sync(scripts, w->why));
    return output_sync(home, w->why);
}
