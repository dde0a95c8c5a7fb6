/* Programs for runs, through the backend's cache.
 *
 * A user's program is cached under the account and the name that was asked for, behind its version. Storage is asked
 * each time, and sends the program only if that version is not the script's. A global program is cached under its
 * owner and name for a second, and so is the fact that there is none. */
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/settings.h"
#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_store_internal.h"
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define OWN_KEEP_MS (24 * 3600 * 1000)
#define GLOBAL_KEEP_MS 1000
#define VERSION_BYTES 8
#define ENTRY_BYTES_MAX (VERSION_BYTES + SCRIPT_PROGRAM_BYTES_MAX)
#define PROGRAM_KEY_BYTES_MAX 1024

/* What stands for a stored script that this release cannot compile. It is no program, so a run has a problem with it
 * and keeps the mail. */
#define NO_PROGRAM "?"

static enum err program_append(struct slice text, struct buf *out)
{
    struct sieve_problem problem;
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    TRY(script_slot_expect(2 * text.n));
    enum err e = sieve_compile_pausing(text, fiber_yield, &program, &problem);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return buf_append_str(out, NO_PROGRAM);
    }
    TRY(e);
    return buf_append_slice(out, buf_slice(&program));
}

/* Puts an entry into the cache, and a copy of it into the arena. */
static enum err program_keep(struct backend *b, struct slice key, const struct buf *entry, uint32_t keep_ms,
                             struct arena *arena, struct slice *out)
{
    reply_cache_put(backend_programs(b), key, buf_slice(entry), keep_ms);
    const char *copy = arena_slice_str(arena, buf_slice(entry));
    if (copy == NULL) {
        return ERR_LIMIT;
    }
    *out = slice_make(copy, entry->len);
    return OK;
}

static enum err script_present(enum sieve_location location, const char *name, struct slice program,
                               struct arena *arena, struct sieve_script *out)
{
    const char *copy = arena_strdup(arena, name);
    if (copy == NULL) {
        return ERR_LIMIT;
    }
    *out = (struct sieve_script){.location = location, .name = copy, .program = program};
    return OK;
}

/* --- a user's scripts --- */

/* Makes the entry of a program that was just read. If it is not current, the text is read in its place. */
static enum err own_entry_make(struct backend *b, struct account_ref *a, Pb__ReadScript req, struct script_reading *r,
                               struct buf *out)
{
    uint8_t version[VERSION_BYTES];
    req.text = !sieve_program_is_current(buf_slice(&r->bytes));
    req.have_version = 0;
    if (req.text) {
        TRY(script_store_read(b, a, req, r));
    }
    put_le64(version, r->version);
    TRY(buf_append(out, version, sizeof(version)));
    if (req.text) {
        return program_append(buf_slice(&r->bytes), out);
    }
    return buf_append_slice(out, buf_slice(&r->bytes));
}

static enum err own_load(struct backend *b, struct account_ref *a, Pb__ReadScript req, struct slice key,
                         struct arena *arena, struct sieve_script *out)
{
    struct slice entry = slice_str("");
    SCOPED(script_reading_fini) struct script_reading r = script_reading_make();
    TRY(script_slot_expect(reply_cache_bytes(backend_programs(b), key)));
    if (reply_cache_get(backend_programs(b), key, arena, &entry)) {
        req.have_version = get_le64(entry.p);
    }
    TRY(script_store_read(b, a, req, &r));
    if (r.version != req.have_version) {
        SCOPED_BUF(fresh, ENTRY_BYTES_MAX);
        TRY(own_entry_make(b, a, req, &r, &fresh));
        TRY(program_keep(b, key, &fresh, OWN_KEEP_MS, arena, &entry));
    }
    return script_present(SIEVE_PERSONAL, r.name, slice_sub(entry, VERSION_BYTES, entry.n), arena, out);
}

enum err script_store_load(struct backend *b, struct account_ref *a, const char *name, struct arena *arena,
                           struct sieve_script *out)
{
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    SCOPED_BUF(key, PROGRAM_KEY_BYTES_MAX);
    if (name != NULL && !script_name_is_valid(slice_str(name))) {
        return ERR_NOTFOUND;
    }
    if (name != NULL) {
        req.name = (char *)(uintptr_t)name;
    }
    TRY(buf_printf(&key, "user %llu %s", (unsigned long long)a->id.v, req.name));
    enum err e = own_load(b, a, req, buf_slice(&key), arena, out);
    if (e == ERR_NOTFOUND) {
        reply_cache_forget(backend_programs(b), buf_slice(&key));
    }
    return e;
}

/* --- global scripts --- */

/* Appends nothing if the owner has no such script. */
static enum err global_compile(struct backend *b, const char *owner, const char *name, struct buf *out)
{
    const Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
    enum err e = settings_get(b, PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, owner, &arena, &setting);
    if (e != ERR_INVAL) { /* an older node does not know the kind */
        TRY(e);
    }
    if (setting == NULL || setting->sieve_global == NULL) {
        return OK;
    }
    for (size_t i = 0; i < setting->sieve_global->n_scripts; i++) {
        const Pb__GlobalScript *s = setting->sieve_global->scripts[i];
        if (strcmp(s->name, name) == 0) {
            return program_append(slice_make(s->text.data, s->text.len), out);
        }
    }
    return OK;
}

/* owner: a domain, or "*". ERR_NOTFOUND. */
static enum err global_load(struct backend *b, const char *owner, const char *name, struct arena *arena,
                            struct sieve_script *out)
{
    struct slice program;
    SCOPED_BUF(key, PROGRAM_KEY_BYTES_MAX);
    TRY(buf_printf(&key, "global %s %s", owner, name));
    if (!reply_cache_get(backend_programs(b), buf_slice(&key), arena, &program)) {
        SCOPED_BUF(fresh, ENTRY_BYTES_MAX);
        TRY(global_compile(b, owner, name, &fresh));
        TRY(program_keep(b, buf_slice(&key), &fresh, GLOBAL_KEEP_MS, arena, &program));
    }
    if (program.n == 0) {
        return ERR_NOTFOUND;
    }
    return script_present(SIEVE_GLOBAL, name, program, arena, out);
}

enum err script_store_load_global(struct backend *b, const struct account_ref *a, const char *name, struct arena *arena,
                                  struct sieve_script *out)
{
    if (!script_name_is_valid(slice_str(name))) {
        return ERR_NOTFOUND;
    }
    enum err e = global_load(b, mail_address_domain(a->name), name, arena, out);
    if (e == ERR_NOTFOUND) {
        return global_load(b, "*", name, arena, out);
    }
    return e;
}

/* --- the chain --- */

/* Counts a script that was loaded. One that is not there is no error. */
static enum err chain_count(enum err loaded, uint32_t *io_n)
{
    if (loaded == ERR_NOTFOUND) {
        return OK;
    }
    TRY(loaded);
    (*io_n)++;
    return OK;
}

enum err script_store_load_chain_around(struct backend *b, struct account_ref *a, const struct sieve_script *own,
                                        struct arena *arena, struct sieve_script out[SCRIPT_CHAIN_MAX], uint32_t *out_n)
{
    uint32_t n = 0;
    TRY(chain_count(global_load(b, "*", "before", arena, &out[n]), &n));
    TRY(chain_count(global_load(b, mail_address_domain(a->name), "before", arena, &out[n]), &n));
    if (own == NULL) {
        TRY(chain_count(script_store_load(b, a, NULL, arena, &out[n]), &n));
    } else {
        out[n++] = *own;
    }
    TRY(chain_count(global_load(b, mail_address_domain(a->name), "after", arena, &out[n]), &n));
    TRY(chain_count(global_load(b, "*", "after", arena, &out[n]), &n));
    *out_n = n;
    return OK;
}

enum err script_store_load_chain(struct backend *b, struct account_ref *a, struct arena *arena,
                                 struct sieve_script out[SCRIPT_CHAIN_MAX], uint32_t *out_n)
{
    return script_store_load_chain_around(b, a, NULL, arena, out, out_n);
}
