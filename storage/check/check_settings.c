/* The directory's settings: each can be read and has its owner, and their counts and versions are listed right. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/settings.h"

#define PIECE_BYTES 2

struct settings_walk {
    struct check_run *run;
    Pb__SettingKind kind;
    uint32_t count;
};

/* ERR_CORRUPT, ERR_NOTFOUND (the owner). */
static enum err setting_verify(const struct settings_walk *w, const char *text)
{
    struct dir_setting_name name;
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = dir_setting_name_parse(&arena, w->kind, text, &name);
    if (e == ERR_INVAL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    TRY(store_required(dir_setting_get(&w->run->store, w->kind, text, &arena, &setting)));
    if (setting_kind_has(w->kind, SETTING_INDEXES_LOGINS)) {
        TRY(check_login_names_of(&w->run->store, setting));
    }
    return dir_setting_check_owner(&w->run->store, &name);
}

static enum err setting_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct settings_walk *w = ctx;
    (void)value;
    if (slice_find(rest, 0) + 1 + PIECE_BYTES != rest.n) {
        check_problem_row(w->run, prefix, rest, "a stored setting has an invalid database key");
        return OK;
    }
    if (get_be16(rest.p + rest.n - PIECE_BYTES) != 0) {
        return OK; /* read with the first piece */
    }
    w->count++;
    enum err e = setting_verify(w, (const char *)rest.p);
    if (e == ERR_CORRUPT) {
        check_problem_row(w->run, prefix, rest, "a stored setting cannot be read");
        return OK;
    }
    if (e == ERR_NOTFOUND) {
        check_problem_row(w->run, prefix, rest, "a setting belongs to a domain or user that does not exist");
        return OK;
    }
    return e;
}

/* Takes the row behind a version. ERR_NOTFOUND: there is none. ERR_CORRUPT: it is not its setting's. */
static enum err written_verify(const struct settings_walk *w, uint64_t *io_version)
{
    Pb__Setting *listed;
    Pb__Setting *stored;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_setting_next_written(&w->run->store, w->kind, *io_version, &arena, &listed));
    TRY(store_required(dir_setting_get(&w->run->store, w->kind, listed->name, &arena, &stored)));
    *io_version = listed->version;
    return stored->version == listed->version ? OK : ERR_HERE(ERR_CORRUPT);
}

static enum err check_written(const struct settings_walk *w, const struct key *prefix)
{
    uint64_t version = 0;
    uint32_t n = 0;
    enum err e = written_verify(w, &version);
    for (; e == OK; n++) {
        e = written_verify(w, &version);
    }
    if (e != ERR_NOTFOUND && e != ERR_CORRUPT) {
        return e;
    }
    if (e == ERR_CORRUPT || n != w->count) {
        check_problem(w->run, prefix, "the index of stored settings by version is wrong");
    }
    return OK;
}

enum err check_settings(struct check_run *r)
{
    SETTING_KINDS_FOREACH (k) {
        struct settings_walk w = {.run = r, .kind = k->id};
        struct key prefix;
        uint32_t count = 0;
        bool readable;
        dir_key(&prefix, &r->store, DIRECTORY_SETTINGS);
        key_u8(&prefix, (uint8_t)k->id);
        TRY(check_walk(r, &prefix, &w, setting_row));
        TRY(check_found(dir_setting_count(&r->store, k->id, &count), &readable));
        if (!readable || count != w.count) {
            check_problem(r, &prefix, "a stored count of settings differs from the actual number");
        }
        if ((k->traits & SETTING_WATCHED) != 0) {
            TRY(check_written(&w, &prefix));
        }
    }
    return check_login_names(r);
}
