#include "frontend/sieve_host/script_store.h"

#include <stdio.h>

#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_store_internal.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

_Static_assert(SIEVE_NAME_BYTES_MAX == SCRIPT_NAME_BYTES_MAX && SIEVE_SCRIPT_BYTES_MAX == SCRIPT_TEXT_BYTES_MAX &&
                   SIEVE_PROGRAM_BYTES_MAX <= SCRIPT_PROGRAM_BYTES_MAX,
               "storage takes whatever compiles");
_Static_assert(SCRIPT_STORE_SCRIPTS_MAX == SCRIPTS_MAX && SCRIPT_STORE_BYTES_MAX == SCRIPTS_TEXT_BYTES_MAX,
               "the quotas are those of storage");

/* U+0000 to U+001F, U+007F to U+009F, U+2028 and U+2029. */
static bool is_forbidden_in_names(struct slice character)
{
    uint8_t first = character.p[0];
    return first < 0x20 || first == 0x7f || (first == 0xc2 && character.p[1] < 0xa0) ||
           slice_eq_str(character, "\xe2\x80\xa8") || slice_eq_str(character, "\xe2\x80\xa9");
}

bool script_name_is_valid(struct slice name)
{
    if (name.n == 0 || name.n > SIEVE_NAME_BYTES_MAX) {
        return false;
    }
    while (name.n > 0) {
        size_t n = utf8_character_bytes(name);
        if (n == 0 || is_forbidden_in_names(slice_sub(name, 0, n))) {
            return false;
        }
        name = slice_sub(name, n, name.n);
    }
    return true;
}

/* Gives the name in the form that messages take. */
static enum err script_name_take(const char *name, char **out)
{
    if (!script_name_is_valid(slice_str(name))) {
        return ERR_INVAL;
    }
    *out = (char *)(uintptr_t)name;
    return OK;
}

/* --- reading --- */

enum err script_store_list(struct backend *b, struct account_ref *a, struct arena *arena, struct script_info **out,
                           size_t *out_n)
{
    static const Pb__ReadScriptListResult none = PB__READ_SCRIPT_LIST_RESULT__INIT;
    const Pb__ReadScriptListResult *result = &none;
    Pb__ReadScriptList req = PB__READ_SCRIPT_LIST__INIT;
    const Pb__ReadScriptListResult *answer = NULL;
    SCOPED_REPLY(reply);
    req.account = a->id.v;
    enum err e = backend_account_call(b, a, rpc_script_list(&req, &answer), slice_str(""), arena, &reply);
    if (e != ERR_UNSUPPORTED) { /* an older node has no scripts */
        TRY(e);
        result = answer;
    }
    struct script_info *list = arena_calloc(arena, result->n_scripts + 1, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < result->n_scripts; i++) {
        const Pb__ScriptInfo *s = result->scripts[i];
        list[i] =
            (struct script_info){.name = s->name, .bytes = s->text_bytes, .active = s->active, .version = s->version};
    }
    *out = list;
    *out_n = result->n_scripts;
    return OK;
}

struct script_reading script_reading_make(void)
{
    struct script_reading r = {.version = 0};
    buf_init(&r.bytes, SCRIPT_PROGRAM_BYTES_MAX);
    return r;
}

void script_reading_fini(struct script_reading *r)
{
    buf_fini(&r->bytes);
}

/* ERR_STALE: the script was replaced since the piece before. */
static enum err reading_extend(struct script_reading *r, const Pb__ReadScript *req, const Pb__ScriptInfo *info,
                               struct slice piece, bool *out_whole)
{
    if (info == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (req->offset > 0 && info->version != r->version) {
        return ERR_STALE;
    }
    r->version = info->version;
    snprintf(r->name, sizeof(r->name), "%s", info->name);
    *out_whole = piece.n < SCRIPT_PIECE_BYTES;
    return buf_append_slice(&r->bytes, piece);
}

static enum err reading_fill(struct backend *b, struct account_ref *a, Pb__ReadScript *req, struct script_reading *r)
{
    buf_reset(&r->bytes);
    for (bool whole = false; !whole;) {
        if (r->bytes.len > 0) { /* another piece comes, and the program will be copied */
            TRY(script_slot_expect(2 * SCRIPT_PIECE_BYTES));
        }
        SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
        const Pb__ReadScriptResult *result = NULL;
        SCOPED_REPLY(reply);
        req->offset = (uint32_t)r->bytes.len;
        TRY(backend_account_call(b, a, rpc_script(req, &result), slice_str(""), &arena, &reply));
        TRY(reading_extend(r, req, result->script, reply.attach, &whole));
        a->held = result->held;
        if (a->version == 0) { /* a session keeps the namespace of its login */
            a->names = namespace_of(result->folder_namespace);
        }
    }
    return OK;
}

enum err script_store_read(struct backend *b, struct account_ref *a, Pb__ReadScript req, struct script_reading *out)
{
    req.account = a->id.v;
    for (int i = 0; i < SCRIPT_TRIES_MAX; i++) {
        enum err e = reading_fill(b, a, &req, out);
        if (e == ERR_UNSUPPORTED) { /* an older node has no scripts */
            return ERR_NOTFOUND;
        }
        if (e != ERR_STALE) {
            return e;
        }
    }
    return ERR_UNAVAILABLE;
}

enum err script_store_get(struct backend *b, struct account_ref *a, const char *name, struct arena *arena,
                          struct slice *out_text)
{
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    SCOPED(script_reading_fini) struct script_reading r = script_reading_make();
    req.text = true;
    TRY(script_name_take(name, &req.name));
    TRY(script_store_read(b, a, req, &r));
    const char *text = arena_slice_str(arena, buf_slice(&r.bytes));
    TRY_ALLOC(text);
    *out_text = slice_make(text, r.bytes.len);
    return OK;
}

enum err script_store_has_room(struct backend *b, struct account_ref *a, const char *name, uint64_t bytes)
{
    struct script_info *list;
    size_t n;
    size_t others = 0;
    SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
    if (!script_name_is_valid(slice_str(name))) {
        return ERR_INVAL;
    }
    if (bytes > SIEVE_SCRIPT_BYTES_MAX) {
        return ERR_QUOTA;
    }
    TRY(script_store_list(b, a, &arena, &list, &n));
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i].name, name) != 0) {
            others++;
            bytes += list[i].bytes;
        }
    }
    if (others >= SCRIPT_STORE_SCRIPTS_MAX) {
        return ERR_LIMIT;
    }
    if (bytes > SCRIPT_STORE_BYTES_MAX) {
        return ERR_QUOTA;
    }
    return OK;
}

/* --- writing --- */

/* ERR_STALE: other puts have pushed the draft out. */
static enum err pieces_put(struct backend *b, struct account_ref *a, Pb__OpScriptPut op, struct slice content)
{
    do {
        struct slice piece = slice_sub(content, op.offset, (size_t)op.offset + SCRIPT_PIECE_BYTES);
        SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
        const Pb__OpScriptPutResult *result = NULL;
        SCOPED_REPLY(reply);
        op.piece = (ProtobufCBinaryData){.len = piece.n, .data = (uint8_t *)(uintptr_t)piece.p};
        TRY(backend_session_confirm(b, a));
        TRY(backend_account_call(b, a, rpc_script_put(&op, &result), slice_str(""), &arena, &reply));
        op.version = result->version;
        op.offset += (uint32_t)piece.n;
    } while (op.offset < content.n);
    return OK;
}

/* compare may be NULL. */
static enum err content_put(struct backend *b, struct account_ref *a, const char *name, struct slice text,
                            struct slice program, Pb__ScriptCompare *compare)
{
    Pb__OpScriptPut op = PB__OP_SCRIPT_PUT__INIT;
    SCOPED_BUF(content, SCRIPT_TEXT_BYTES_MAX + SCRIPT_PROGRAM_BYTES_MAX);
    TRY(script_name_take(name, &op.name));
    if (text.n > SCRIPT_TEXT_BYTES_MAX || program.n > SCRIPT_PROGRAM_BYTES_MAX) {
        return ERR_QUOTA;
    }
    op.account = a->id.v;
    op.text_bytes = (uint32_t)text.n;
    op.program_bytes = (uint32_t)program.n;
    op.compare = compare;
    TRY(buf_append_slice(&content, program));
    TRY(buf_append_slice(&content, text));
    TRY(script_store_flag(b, a));
    for (int i = 0; i < SCRIPT_TRIES_MAX; i++) {
        enum err e = pieces_put(b, a, op, buf_slice(&content));
        if (e != ERR_STALE) {
            return e;
        }
    }
    return ERR_UNAVAILABLE;
}

enum err script_store_put(struct backend *b, struct account_ref *a, const char *name, struct slice text,
                          struct slice program)
{
    return content_put(b, a, name, text, program, NULL);
}

enum err script_store_put_if(struct backend *b, struct account_ref *a, const char *name, struct slice text,
                             struct slice program, struct script_compare seen)
{
    Pb__ScriptCompare compare = PB__SCRIPT_COMPARE__INIT;
    compare.replaced = seen.replaced;
    compare.active = seen.active;
    compare.activate = seen.activate;
    return content_put(b, a, name, text, program, &compare);
}

static enum err scripts_change(struct backend *b, struct account_ref *a, struct method_call call)
{
    SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
    SCOPED_REPLY(reply);
    TRY(backend_session_confirm(b, a));
    return backend_account_call(b, a, call, slice_str(""), &arena, &reply);
}

static enum err script_must_exist(struct backend *b, struct account_ref *a, const char *name)
{
    struct script_info *list;
    size_t n;
    SCOPED_ARENA(arena, SCRIPT_CALL_ARENA_BYTES);
    if (!script_name_is_valid(slice_str(name))) {
        return ERR_INVAL;
    }
    TRY(script_store_list(b, a, &arena, &list, &n));
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i].name, name) == 0) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err script_store_activate_soon(struct backend *b, struct account_ref *a, const char *name)
{
    Pb__OpScriptActivate op = PB__OP_SCRIPT_ACTIVATE__INIT;
    op.account = a->id.v;
    if (name[0] != '\0') {
        op.name = (char *)(uintptr_t)name;
        TRY(script_must_exist(b, a, name)); /* a wrong name must not flag a user without scripts */
        TRY(script_store_flag(b, a));
    }
    return scripts_change(b, a, rpc_script_activate(&op));
}

enum err script_store_activate(struct backend *b, struct account_ref *a, const char *name)
{
    TRY(script_store_activate_soon(b, a, name));
    if (name[0] != '\0') {
        script_store_flag_await(b, a);
    }
    return OK;
}

enum err script_store_rename(struct backend *b, struct account_ref *a, const char *from, const char *to)
{
    Pb__OpScriptRename op = PB__OP_SCRIPT_RENAME__INIT;
    op.account = a->id.v;
    TRY(script_name_take(from, &op.from));
    TRY(script_name_take(to, &op.to));
    return scripts_change(b, a, rpc_script_rename(&op));
}

enum err script_store_delete(struct backend *b, struct account_ref *a, const char *name)
{
    Pb__OpScriptDelete op = PB__OP_SCRIPT_DELETE__INIT;
    op.account = a->id.v;
    TRY(script_name_take(name, &op.name));
    return scripts_change(b, a, rpc_script_delete(&op));
}
