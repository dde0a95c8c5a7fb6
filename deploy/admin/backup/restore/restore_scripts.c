/* Brings an account's Sieve scripts back from a backup. Scripts that the account has now stay as they are. */
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/backup/restore/restore.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "proto/base/scope.h"
#include "proto/mail/script.h"
#include "proto/schema/script.pb-c.h"

/* The name of the script that is to become active, until it is. By it a repeated restore knows that the account had no
 * scripts before the first run. */
#define UNFINISHED_NAME "restore-unfinished"

static enum err saved_text_read(const struct mail_side *from, const Pb__ScriptInfo *script, struct buf *out)
{
    Pb__ReadScript req = PB__READ_SCRIPT__INIT;
    SCOPED_BUF(piece, SCRIPT_PIECE_BYTES);
    req.account = from->account.v;
    req.name = script->name;
    req.text = true;
    do {
        const Pb__ReadScriptResult *reply = NULL;
        req.offset = (uint32_t)out->len;
        TRY(mail_side_call(from, rpc_script(&req, &reply), slice_str(""), &piece));
        TRY(buf_append_slice(out, buf_slice(&piece)));
    } while (piece.len == SCRIPT_PIECE_BYTES);
    return OK;
}

/* A script that does not compile any more comes back without a program, so that its owner can repair it. */
static enum err script_restore(const struct mail_side *from, struct verb_sieve *to, const Pb__ScriptInfo *script,
                               const char *name)
{
    struct sieve_problem problem;
    SCOPED_BUF(text, SCRIPT_TEXT_BYTES_MAX);
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    TRY(saved_text_read(from, script, &text));
    if (sieve_compile(buf_slice(&text), &program, &problem) != OK) {
        buf_reset(&program);
    }
    to->before = "";
    to->after = verb_sieve_words(to, &(struct script_info){.name = script->name, .bytes = script->text_bytes});
    return script_store_put(to->backend, &to->account, name, buf_slice(&text), buf_slice(&program));
}

static void script_result_say(struct verb *v, const char *name, const char *result)
{
    verb_say(v, "Sieve script %s\t%s", verb_safe(&v->arena, name), result);
}

/* Only a user who has lost all scripts gets one activated: nobody else expects its forwards and replies. NULL: none. */
static const Pb__ScriptInfo *script_to_activate(const struct mail_side *from, const Pb__ReadScriptListResult *saved,
                                                const struct verb_sieve *to, const struct verb_scripts *now)
{
    const Pb__ScriptInfo *active = NULL;
    if ((now->n > 0 && verb_scripts_named(now, UNFINISHED_NAME) == NULL) ||
        !verb_name_same(to->verb, from->user, to->owner)) {
        return NULL;
    }
    for (size_t i = 0; i < saved->n_scripts; i++) {
        if (strcmp(saved->scripts[i]->name, UNFINISHED_NAME) == 0) { /* the backup was taken during a restore */
            return NULL;
        }
        if (saved->scripts[i]->active && verb_scripts_named(now, saved->scripts[i]->name) == NULL) {
            active = saved->scripts[i];
        }
    }
    return active;
}

/* The user may have activated another one since an interrupted run. */
static enum err activation_finish(struct verb_sieve *to, const struct verb_scripts *now, const Pb__ScriptInfo *script)
{
    const struct script_info *active = verb_scripts_active(now);
    if (active == NULL) {
        to->before = "";
        to->after = arena_printf(&to->verb->arena, "active=%s", script->name);
        TRY(script_store_activate_soon(to->backend, &to->account, UNFINISHED_NAME));
    }
    TRY(script_store_rename(to->backend, &to->account, UNFINISHED_NAME, script->name));
    const bool runs = active == NULL || strcmp(active->name, UNFINISHED_NAME) == 0;
    script_result_say(to->verb, script->name, runs ? "restored and active" : "restored");
    return OK;
}

/* The active script is stored first and activated last, when the scripts that it includes are there. */
static enum err scripts_restore(const struct mail_side *from, const Pb__ReadScriptListResult *saved,
                                struct verb_sieve *to)
{
    struct verb_scripts now;
    TRY(verb_scripts_list(to, &now));
    const Pb__ScriptInfo *active = script_to_activate(from, saved, to, &now);
    if (active != NULL && now.n == 0) {
        TRY(script_restore(from, to, active, UNFINISHED_NAME));
    }
    for (size_t i = 0; i < saved->n_scripts; i++) {
        const Pb__ScriptInfo *script = saved->scripts[i];
        if (verb_scripts_named(&now, script->name) != NULL) {
            script_result_say(to->verb, script->name, "already there");
        } else if (script != active) {
            TRY(script_restore(from, to, script, script->name));
            script_result_say(to->verb, script->name, "restored");
        }
    }
    if (active == NULL) {
        return OK;
    }
    return activation_finish(to, &now, active);
}

enum err restore_scripts(const struct mail_side *from, const struct mail_side *to)
{
    Pb__ReadScriptList req = PB__READ_SCRIPT_LIST__INIT;
    const Pb__ReadScriptListResult *saved = NULL;
    SCOPED(verb_sieve_close) struct verb_sieve target = {.backend = NULL};
    req.account = from->account.v;
    TRY(mail_side_call(from, rpc_script_list(&req, &saved), slice_str(""), NULL));
    if (saved->n_scripts == 0) {
        return OK;
    }
    TRY(verb_sieve_open(to->verb, to->user, &target));
    return scripts_restore(from, saved, &target);
}
