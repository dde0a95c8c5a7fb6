/* An account's Sieve scripts: each has all of its content and a name of its own, no content is left over, and the
 * active one exists. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/script.h"

#define CONTENT_KEY_BYTES 10

struct scripts_walk {
    struct check_run *run;
    struct scripts all;
    uint32_t found_bytes[SCRIPTS_MAX + SCRIPT_DRAFTS_MAX];
};

static enum err script_content_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct scripts_walk *w = ctx;
    for (size_t i = 0; rest.n == CONTENT_KEY_BYTES && i < w->all.n; i++) {
        const struct script *s = &w->all.list[i];
        uint64_t left = u64_minus(s->filled_bytes, (uint64_t)get_be16(rest.p + 8) * SCRIPT_DATA_BYTES);
        if (s->version == get_be64(rest.p) && left > 0 && value.n == u64_min(left, SCRIPT_DATA_BYTES)) {
            w->found_bytes[i] += (uint32_t)value.n;
            return OK;
        }
    }
    check_problem_row(w->run, prefix, rest, "a piece of script content belongs to no Sieve script");
    return OK;
}

static void check_script_rows(const struct scripts_walk *w, const struct key *prefix)
{
    bool active_found = w->all.active == 0;
    for (size_t i = 0; i < w->all.n; i++) {
        const struct script *s = &w->all.list[i];
        const struct script *named;
        struct key k = *prefix;
        key_u64(&k, s->version);
        if (w->found_bytes[i] != s->filled_bytes) {
            check_problem(w->run, &k, "a part of a stored Sieve script is missing");
        }
        if (script_is_draft(s)) {
            continue;
        }
        if (scripts_find(&w->all, s->name, &named) != OK || named != s) {
            check_problem(w->run, &k, "two Sieve scripts have the same name");
        }
        active_found = active_found || s->version == w->all.active;
    }
    if (!active_found) {
        check_problem(w->run, prefix, "the active Sieve script does not exist");
    }
}

enum err check_scripts(struct check_account *a)
{
    struct scripts_walk w = {.run = a->run};
    struct key rows;
    struct key contents;
    bool readable;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    key_account(&rows, &a->run->store, a->id, ACCOUNT_SCRIPTS);
    key_account(&contents, &a->run->store, a->id, ACCOUNT_SCRIPT_DATA);
    TRY(check_found(scripts_load(&a->run->store, a->id, &arena, &w.all), &readable));
    if (!readable) {
        check_problem(a->run, &rows, "the Sieve scripts cannot be read");
        return OK;
    }
    TRY(check_walk(a->run, &contents, &w, script_content_row));
    check_script_rows(&w, &rows);
    return OK;
}
