#include "deploy/admin/verbs/sieve/sieve.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/mail/script.h"
#include "proto/message/mail_address.h"
#include "proto/schema/script.pb-c.h"

/* --- the backend --- */

static bool changes_a_script(const struct backend_request *req)
{
    if (req->call.method != METHOD_SCRIPT_PUT) {
        return req->call.method == METHOD_SCRIPT_ACTIVATE || req->call.method == METHOD_SCRIPT_DELETE;
    }
    const Pb__OpScriptPut *op = (const Pb__OpScriptPut *)(const void *)req->call.request;
    return op->offset + op->piece.len == (size_t)op->program_bytes + op->text_bytes;
}

static void call_describe(void *user, const struct backend_request *req)
{
    const struct verb_sieve *s = user;
    if (changes_a_script(req)) {
        verb_audit(s->verb, s->owner, s->before, s->after);
    }
}

/* --- the owner --- */

enum err verb_sieve_owner_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (strcmp(text, "*") == 0) {
        return OK;
    }
    if (mail_address_has_at(slice_str(text))) {
        return verb_type_check(v, &(struct verb_param){p->name, PARAM_ADDRESS}, text, out);
    }
    return verb_type_check(v, &(struct verb_param){p->name, PARAM_DOMAIN}, text, out);
}

static enum err user_find(struct verb_sieve *s)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_user_find(s->verb, s->owner, &t));
    s->account = (struct account_ref){.id = {t->account}, .shard = {t->shard}};
    snprintf(s->account.name, sizeof(s->account.name), "%s", t->name);
    s->owner = s->account.name;
    return OK;
}

static enum err postmaster_find(struct verb_sieve *s)
{
    const char *typed = s->owner;
    if (strcmp(typed, "*") == 0) {
        snprintf(s->account.name, sizeof(s->account.name), "postmaster");
        return OK;
    }
    TRY(verb_missing(s->verb, verb_domain_find(s->verb, typed, &s->owner), typed, VERB_NO_SUCH_DOMAIN));
    snprintf(s->account.name, sizeof(s->account.name), "postmaster@%s", s->owner);
    return OK;
}

bool verb_sieve_by_api(const struct verb *v)
{
    return v->caller->principal != NULL;
}

enum err verb_sieve_open(struct verb *v, const char *owner, struct verb_sieve *out)
{
    *out = (struct verb_sieve){.verb = v, .owner = owner, .global = !mail_address_has_at(slice_str(owner))};
    if (out->global && verb_sieve_by_api(v)) {
        return verb_fail(v, ERR_NOTFOUND, "owner", CODED("unknown_name", "not found"));
    }
    if (out->global) {
        TRY(postmaster_find(out));
    } else {
        TRY(user_find(out));
    }
    TRY(verb_report(v, verb_backend(v, &out->backend), out->owner));
    verb_audit_each(v, call_describe, out);
    return OK;
}

void verb_sieve_close(struct verb_sieve *s)
{
    if (s->backend != NULL) {
        verb_audit_each(s->verb, NULL, NULL);
    }
}

/* --- texts --- */

enum err verb_sieve_fail(const struct verb_sieve *s, enum err e, const struct phrase *why)
{
    return verb_fail_on(s->verb, e, NULL, s->owner, "%p", NESTED(why));
}

enum err verb_sieve_report(const struct verb_sieve *s, const char *name, enum err e)
{
    struct verb *v = s->verb;
    if (e == ERR_NOTFOUND) {
        return verb_fail_on(v, e, NULL, s->owner,
                            CODED("no_script name", "there is no script \"%.600s\" (see `pillarbox ctl sieve list`)"),
                            verb_safe(&v->arena, name));
    }
    if (e == ERR_LOCKED && verb_sieve_by_api(v)) {
        verb_code(v, "script_active");
        return verb_sieve_fail(
            s, ERR_NONEMPTY,
            PHRASE("sieve.active", "the script is active; deactivate it first, or activate another one"));
    }
    if (e == ERR_LOCKED) {
        return verb_sieve_fail(
            s, e,
            PHRASE("sieve.active_hint",
                   "the script is active; activate another one, or run `pillarbox ctl sieve deactivate`"));
    }
    if (e == ERR_LIMIT && s->global) {
        return verb_fail_on(v, e, NULL, s->owner,
                            CODED("sieve.global_limit most_kib", "the global scripts must not exceed %d KiB in total"),
                            SCRIPT_GLOBALS_BYTES_MAX / 1024);
    }
    if (e == ERR_LIMIT || e == ERR_QUOTA) {
        return verb_fail_on(
            v, e, NULL, s->owner,
            CODED("sieve.limit most most_mib", "a user can have at most %d scripts, of at most %d MiB in total"),
            SCRIPTS_MAX, SCRIPTS_TEXT_BYTES_MAX / (1024 * 1024));
    }
    return verb_report(v, e, s->owner);
}

const char *verb_sieve_words(const struct verb_sieve *s, const struct script_info *script)
{
    if (script == NULL) {
        return "";
    }
    return arena_printf(&s->verb->arena, "bytes=%u script=%s", script->bytes, script->name);
}
