#include "deploy/admin/verbs/sieve/rules.h"

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/context/resource.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define SCRIPT_NAME "simple-rules"
#define CHANGE_TRIES 20

/* --- reading --- */

enum err verb_rules_open(struct verb *v, struct verb_sieve *out)
{
    const char *address = verb_text(v, "address");
    if (!mail_address_has_at(slice_str(address))) {
        return verb_missing(v, ERR_NOTFOUND, address, VERB_NO_USER);
    }
    return verb_sieve_open(v, address, out);
}

/* ERR_INVAL: it is another program's. ERR_NOTFOUND: it was deleted just now. */
static enum err script_take(struct verb_sieve *s, const struct script_info *script, struct verb_rules *io)
{
    struct slice text;
    TRY(script_store_get(s->backend, &s->account, script->name, &s->verb->arena, &text));
    TRY(rule_script_read(text, &s->verb->arena, &io->rules));
    io->own = script;
    io->text = text;
    return OK;
}

/* If several scripts hold rules, the active one counts, or else the first. */
enum err verb_rules_read(struct verb_sieve *s, struct verb_rules *out)
{
    *out = (struct verb_rules){.own = NULL};
    TRY(verb_scripts_list(s, &out->scripts));
    out->active = verb_scripts_active(&out->scripts);
    for (size_t i = 0; i < out->scripts.n; i++) {
        const struct script_info *script = &out->scripts.list[i];
        if (!slice_istarts_with(slice_str(script->name), SCRIPT_NAME) || (out->own != NULL && !script->active)) {
            continue;
        }
        const enum err e = script_take(s, script, out);
        if (e != ERR_INVAL && e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    return OK;
}

static uint64_t version_of(const struct script_info *script)
{
    return script != NULL ? script->version : 0;
}

uint64_t verb_rules_version(const struct verb_rules *r)
{
    const uint64_t versions[] = {version_of(r->own), version_of(r->active)};
    return hash_stable(versions, sizeof(versions));
}

const char *verb_rules_other_script(const struct verb_rules *r)
{
    if (r->active != NULL && r->active != r->own) {
        return r->active->name;
    }
    return NULL;
}

static bool rules_run(const struct verb_rules *r)
{
    return r->own != NULL && r->own->active;
}

static enum err folder_note(struct verb *v, const Pb__MailboxInfo *mailbox, void *exists)
{
    (void)v;
    (void)mailbox;
    *(bool *)exists = true;
    return OK;
}

enum err verb_rules_folder_exists(struct verb_sieve *s, const char *name, bool *out)
{
    *out = false;
    const enum err e = verb_mailboxes(s->verb, s->account.shard, s->account.id, name, folder_note, out);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return OK;
    }
    return e;
}

/* --- results --- */

static const struct verb_cell rule_cells[] = {
    {"name", CELL_TEXT, "Name of the rule."},
    {"from", CELL_TEXT, "Text that the From field must contain for the rule to match.", .optional = true,
     .before = "\tfrom="},
    {"to", CELL_TEXT, "Text that the To or Cc field must contain for the rule to match.", .optional = true,
     .before = "\tto="},
    {"subject", CELL_TEXT, "Text that the subject must contain for the rule to match.", .optional = true,
     .before = "\tsubject="},
    {"list", CELL_TEXT, "Text that the List-Id field must contain for the rule to match.", .optional = true,
     .before = "\tlist="},
    {"folder", CELL_TEXT, "Folder to which the rule moves a matching message.", .optional = true,
     .before = "\tfolder="},
    {"forward", CELL_TEXT, "Address to which the rule forwards a copy of a matching message.", .optional = true,
     .before = "\tforward="},
    {"trash", CELL_BOOL, "Whether the rule moves a matching message to Trash.", .before = "\ttrash="},
    {"read", CELL_BOOL, "Whether the rule marks a matching message as read.", .before = "\tread="},
    {"flag", CELL_BOOL, "Whether the rule flags a matching message.", .before = "\tflag="},
    {"any", CELL_BOOL,
     "Whether the rule applies if any one of its conditions matches. If false, all conditions must match.",
     .before = "\tany="},
    {"enabled", CELL_BOOL, "Whether the rule is enabled.", .before = "\tenabled="},
    {"folder_missing", CELL_BOOL,
     "Whether the rule's folder has been renamed or deleted, so that matching mail stays in the inbox.",
     .before = "\tfolder_missing="},
    {"from_is", CELL_TEXT, "Exact address, or `@DOMAIN`, that the From field must have for the rule to match.",
     .optional = true, .before = "\tfrom_is="},
    {"to_is", CELL_TEXT, "Exact address, or `@DOMAIN`, that the To or Cc field must include for the rule to match.",
     .optional = true, .before = "\tto_is="},
    {NULL},
};

const struct verb_cell verb_rules_fields[] = {
    {"script", CELL_TEXT, "Name of the Sieve script that contains the rules, if there is one."},
    {"active", CELL_BOOL, "Whether the script that contains the rules is active."},
    {"other_script", CELL_TEXT, "Name of another Sieve script that is active instead of the rules, if there is one."},
    {"rules", CELL_LIST,
     "The user's rules, in the order in which they are evaluated. The first rule that matches a message is applied.",
     rule_cells},
    {NULL},
};

static struct verb_value rule_value_of(const struct rule *rule, enum rule_part part)
{
    if (rule_part_is_bool(part)) {
        return (struct verb_value){rule_part_names[part], .flag = rule->parts[part] != NULL};
    }
    return (struct verb_value){rule_part_names[part], .text = rule->parts[part]};
}

/* The exact conditions come last, so that the other columns keep the positions that earlier releases gave them. */
static enum err rule_give(struct verb_sieve *s, const struct rule *rule)
{
    struct verb_value row[RULE_PARTS + 1];
    size_t n = 0;
    bool exists = true;
    for (enum rule_part part = 0; part < RULE_PARTS; part++) {
        if (part != RULE_FROM_IS && part != RULE_TO_IS) {
            row[n++] = rule_value_of(rule, part);
        }
    }
    if (rule->parts[RULE_FOLDER] != NULL) {
        TRY(verb_rules_folder_exists(s, rule->parts[RULE_FOLDER], &exists));
    }
    row[n++] = (struct verb_value){"folder_missing", .flag = !exists};
    row[n++] = rule_value_of(rule, RULE_FROM_IS);
    row[n++] = rule_value_of(rule, RULE_TO_IS);
    verb_row(s->verb, row, n);
    return OK;
}

enum err verb_rules_give(struct verb_sieve *s, const struct verb_rules *r)
{
    verb_version(s->verb, verb_rules_version(r));
    VERB_FIELDS(s->verb, {"script", .text = r->own != NULL ? r->own->name : NULL}, {"active", .flag = rules_run(r)},
                {"other_script", .text = verb_rules_other_script(r)});
    verb_list(s->verb, "rules");
    for (size_t i = 0; i < r->rules.n; i++) {
        TRY(rule_give(s, &r->rules.list[i]));
    }
    return OK;
}

const char *verb_rule_words(struct verb *v, const struct rules *rules, size_t at)
{
    const char *const *parts = rules->list[at].parts;
    return arena_printf(&v->arena, "position=%zu enabled=%s trash=%s forward=%s rule=%s", at + 1,
                        parts[RULE_ENABLED] != NULL ? "yes" : "no", parts[RULE_TRASH] != NULL ? "yes" : "no",
                        parts[RULE_FORWARD] != NULL ? parts[RULE_FORWARD] : "", parts[RULE_NAME]);
}

/* --- writing --- */

/* A script that another program has edited keeps its name. NULL without memory. */
static const char *script_name_choose(struct verb *v, const struct verb_rules *r)
{
    const char *name = SCRIPT_NAME;
    if (r->own != NULL) {
        return r->own->name;
    }
    for (unsigned i = 2; verb_scripts_named(&r->scripts, name) != NULL; i++) {
        name = arena_printf(&v->arena, SCRIPT_NAME "-%u", i);
    }
    return name;
}

static enum err script_make(struct verb_sieve *s, const struct rules *rules, struct verb_script_file *out)
{
    const Pb__ReadAccountResult *account;
    struct sieve_problem problem;
    TRY(verb_account_read(s->verb, s->account.shard, s->account.id, &account));
    TRY(rule_script_write(rules, namespace_of(account->folder_namespace), &out->text));
    const enum err e = sieve_compile(buf_slice(&out->text), &out->program, &problem);
    if (e == ERR_INVAL) {
        return verb_sieve_fail(s, e,
                               phrase_new(&s->verb->arena, CODED("rule_not_compiled diagnosis", "%s"),
                                          verb_safe(&s->verb->arena, problem.text)));
    }
    return e;
}

/* A program of an earlier release would take a script of a later format for one that was edited. */
static enum err script_format_choose(struct verb *v, struct rules *io)
{
    static const enum feature features[] = {FEATURE_EXACT_RULES, FEATURE_QUOTED_RULES};
    io->format_max = 1;
    for (size_t i = 0; i < sizeof(features) / sizeof(features[0]); i++) {
        const enum err e = verb_require(v, features[i]);
        if (e == ERR_UNSUPPORTED) {
            return OK;
        }
        TRY(e);
        io->format_max++;
    }
    return OK;
}

/* out_done stays false if another writer has come between. */
static enum err change_try(struct verb_sieve *s, verb_rules_edit edit, bool *out_done)
{
    struct verb_rules r;
    SCOPED(verb_script_file_fini) struct verb_script_file file = verb_script_file_make();
    TRY(verb_rules_read(s, &r));
    TRY(script_format_choose(s->verb, &r.rules));
    TRY(edit(s, &r));
    TRY(script_make(s, &r.rules, &file));
    if (slice_eq(r.text, buf_slice(&file.text)) && (!r.activate || rules_run(&r))) {
        *out_done = true;
        return OK;
    }
    const struct script_compare seen = {version_of(r.own), version_of(r.active), r.activate};
    const char *name = script_name_choose(s->verb, &r);
    TRY_ALLOC(name);
    const enum err e =
        script_store_put_if(s->backend, &s->account, name, buf_slice(&file.text), buf_slice(&file.program), seen);
    if (e == ERR_EXISTS) {
        return OK;
    }
    *out_done = true;
    return verb_sieve_report(s, name, e);
}

enum err verb_rules_change(struct verb *v, verb_rules_edit edit)
{
    struct verb_rules now;
    bool done = false;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_rules_open(v, &s));
    TRY(verb_require(v, FEATURE_SCRIPT_COMPARE));
    for (int i = 0; i < CHANGE_TRIES && !done; i++) {
        arena_reset(&v->arena);
        TRY(change_try(&s, edit, &done));
    }
    if (!done) {
        return verb_sieve_fail(
            &s, ERR_STALE,
            PHRASE("rule_scripts_changing", "another program keeps changing the user's Sieve scripts; try again"));
    }
    TRY(verb_rules_read(&s, &now));
    if (now.rules.n > 0 && !rules_run(&now)) {
        verb_say(v,
                 CODED("rules_inactive", "the rules are stored, and do not run (see `pillarbox ctl rule activate`)"));
    }
    return verb_rules_give(&s, &now);
}
