#include "deploy/program/verbs/sieve/sieve.h"

#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/rpc/script.h"
#include "proto/schema/script.pb-c.h"

#define LINE_BYTES_MAX 4096

/* --- the backend --- */

static bool changes_a_script(const struct backend_request *req)
{
    if (req->method != METHOD_SCRIPT_PUT) {
        return req->method == METHOD_SCRIPT_ACTIVATE || req->method == METHOD_SCRIPT_DELETE;
    }
    const Pb__OpScriptPut *op = (const Pb__OpScriptPut *)(const void *)req->message;
    return op->offset + op->piece.len == (size_t)op->program_bytes + op->text_bytes;
}

static void call_describe(void *user, const struct backend_request *req)
{
    const struct verb_sieve *s = user;
    if (changes_a_script(req)) {
        verb_audit(s->verb, s->owner, s->before, s->after);
    }
}

static enum err sieve_backend_open(struct verb_sieve *s)
{
    TRY(verb_backend(s->verb, &s->backend));
    verb_audit_each(s->verb, call_describe, s);
    return OK;
}

/* --- the subject --- */

static bool subject_is_user(struct verb_sieve *s)
{
    const Pb__ResolvedTarget *t;
    if (!old_address_check(s->command, s->owner, false)) {
        return false;
    }
    enum err e = verb_account_find(s->verb, s->owner, &t);
    if (e != OK) {
        old_user_missing(s->verb, s->command, s->owner, e);
        return false;
    }
    s->account = (struct account_ref){.id = {t->account}, .shard = {t->shard}};
    snprintf(s->account.name, sizeof(s->account.name), "%s", t->name);
    s->owner = s->account.name;
    return true;
}

static bool subject_is_global(struct verb_sieve *s)
{
    if (strcmp(s->owner, "*") == 0) {
        snprintf(s->account.name, sizeof(s->account.name), "postmaster");
        return true;
    }
    if (!old_domain_check(s->command, s->owner)) {
        return false;
    }
    enum err e = verb_domain_find(s->verb, s->owner, &s->owner);
    if (e != OK) {
        old_missing(s->command, s->owner, e, VERB_NO_SUCH_DOMAIN);
        return false;
    }
    snprintf(s->account.name, sizeof(s->account.name), "postmaster@%s", s->owner);
    return true;
}

bool verb_sieve_open(struct verb *v, const char *command, const char *subject, struct verb_sieve *out)
{
    *out = (struct verb_sieve){
        .verb = v, .command = command, .owner = subject, .global = !mail_address_has_at(slice_str(subject))};
    if ((out->global && !subject_is_global(out)) || (!out->global && !subject_is_user(out))) {
        return false;
    }
    enum err e = sieve_backend_open(out);
    if (e != OK) {
        old_fail(command, out->owner, e);
    }
    return e == OK;
}

void verb_sieve_close(struct verb_sieve *s)
{
    if (s->backend != NULL) {
        verb_audit_each(s->verb, NULL, NULL);
    }
}

/* --- refusals --- */

int verb_sieve_refuse(const struct verb_sieve *s, const char *why)
{
    SCOPED_BUF(line, LINE_BYTES_MAX);
    if (why == NULL || ctl_text_append(&line, why) != OK) {
        return old_fail(s->command, s->owner, ERR_LIMIT);
    }
    fprintf(stderr, "pillarbox ctl: %s %s: %.*s\n", s->command, s->owner, (int)line.len,
            (const char *)buf_slice(&line).p);
    return 1;
}

int verb_sieve_fail(const struct verb_sieve *s, const char *name, enum err e)
{
    struct arena *arena = &s->verb->arena;
    if (e == ERR_NOTFOUND) {
        return verb_sieve_refuse(
            s, arena_printf(arena, "there is no script \"%.600s\" (see `pillarbox ctl sieve list`)", name));
    }
    if (e == ERR_LOCKED) {
        return verb_sieve_refuse(s,
                                 "the script is active; activate another one, or run `pillarbox ctl sieve deactivate`");
    }
    if (e == ERR_LIMIT && s->global) {
        return verb_sieve_refuse(
            s, arena_printf(arena, "its global scripts may have %d KiB together", SCRIPT_GLOBALS_BYTES_MAX / 1024));
    }
    if (e == ERR_LIMIT || e == ERR_QUOTA) {
        return verb_sieve_refuse(s, arena_printf(arena, "a user may have %d scripts, with %d MiB together", SCRIPTS_MAX,
                                                 SCRIPTS_TEXT_BYTES_MAX / (1024 * 1024)));
    }
    return old_level_fail(s->command, s->owner, e);
}

/* --- scripts --- */

enum err verb_scripts_list(struct verb_sieve *s, struct verb_scripts *out)
{
    if (s->global) {
        return verb_sieve_global_list(s, out);
    }
    return script_store_list(s->backend, &s->account, &s->verb->arena, &out->list, &out->n);
}

const struct script_info *verb_scripts_named(const struct verb_scripts *all, const char *name)
{
    for (size_t i = 0; name != NULL && i < all->n; i++) {
        if (strcmp(all->list[i].name, name) == 0) {
            return &all->list[i];
        }
    }
    return NULL;
}

const struct script_info *verb_scripts_active(const struct verb_scripts *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i].active) {
            return &all->list[i];
        }
    }
    return NULL;
}

enum err verb_sieve_active_name(struct verb *v, struct shard_id shard, struct account_id account, const char **out)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.verb = v, .account = {.id = account, .shard = shard}};
    TRY(sieve_backend_open(&s));
    TRY(verb_scripts_list(&s, &all));
    const struct script_info *active = verb_scripts_active(&all);
    *out = NULL;
    if (active != NULL) {
        *out = active->name;
    }
    return OK;
}

static const struct script_info *script_meant(struct verb_sieve *s, const struct verb_scripts *all, const char *word)
{
    if (word != NULL && verb_scripts_named(all, word) != NULL) {
        return verb_scripts_named(all, word);
    }
    if (word != NULL) {
        return verb_scripts_named(all, verb_script_file_name(&s->verb->arena, word));
    }
    if (all->n == 1) {
        return &all->list[0];
    }
    if (s->global) {
        return NULL;
    }
    return verb_scripts_active(all);
}

bool verb_sieve_choose(struct verb_sieve *s, const char *word, struct verb_scripts *out_all, const char **out)
{
    enum err e = verb_scripts_list(s, out_all);
    if (e != OK) {
        old_fail(s->command, s->owner, e);
        return false;
    }
    const struct script_info *script = script_meant(s, out_all, word);
    if (script != NULL) {
        *out = script->name;
    } else if (word != NULL) {
        verb_sieve_fail(s, word, ERR_NOTFOUND);
    } else if (out_all->n == 0) {
        verb_sieve_refuse(s, "there are no scripts (see `pillarbox ctl sieve put`)");
    } else {
        verb_sieve_refuse(s, "name one of the scripts (see `pillarbox ctl sieve list`)");
    }
    return script != NULL;
}

const char *verb_sieve_words(const struct verb_sieve *s, const struct script_info *script)
{
    if (script == NULL) {
        return "";
    }
    return arena_printf(&s->verb->arena, "bytes=%u script=%s", script->bytes, script->name);
}

enum err verb_scripts_activate(struct verb_sieve *s, const struct verb_scripts *all, const char *name,
                               enum err (*activate)(struct backend *, struct account_ref *, const char *))
{
    const struct script_info *active = verb_scripts_active(all);
    s->before = "";
    s->after = "";
    if (active != NULL) {
        s->before = arena_printf(&s->verb->arena, "active=%s", active->name);
    }
    if (name[0] != '\0') {
        s->after = arena_printf(&s->verb->arena, "active=%s", name);
    }
    return activate(s->backend, &s->account, name);
}
