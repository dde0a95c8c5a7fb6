#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/sieve/rules.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/config/config.h"
#include "frontend/backend/dot_levels.h"
#include "frontend/backend/share_name.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/name.h"

#define PART (PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED)

static const struct verb_param rule_set_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"name", PARAM_WORD, PARAM_ARG | PARAM_UNSCOPED, "Name of the rule to create or change."},
    {"from", PARAM_TEXT, PART, "Match messages whose sender's name or address contains this text.", .label = "TEXT"},
    {"from_is", PARAM_TEXT, PART,
     "Match messages whose sender has exactly this address, or an address in this @domain.", .label = "ADDRESS"},
    {"to", PARAM_TEXT, PART, "Match messages whose To or Cc header field contains this text.", .label = "TEXT"},
    {"to_is", PARAM_TEXT, PART,
     "Match messages whose To or Cc header field has exactly this address, or an address in this @domain.",
     .label = "ADDRESS"},
    {"subject", PARAM_TEXT, PART, "Match messages whose subject contains this text.", .label = "TEXT"},
    {"list", PARAM_TEXT, PART, "Match mailing list messages whose List-Id header field contains this text.",
     .label = "TEXT"},
    {"any", PARAM_BOOL, PARAM_OPTION,
     "Whether the rule matches if any one of its conditions is met. If false, all conditions must be met."},
    {"folder", PARAM_TEXT, PART,
     "Move matching messages to this folder of the user. Use `/` to separate a folder from its subfolder."},
    {"create", PARAM_FLAG, PARAM_OPTION, "Create the folder given in --folder now, if it does not exist.",
     .needs = "folder"},
    {"trash", PARAM_BOOL, PARAM_OPTION, "Whether to move matching messages to Trash."},
    {"read", PARAM_BOOL, PARAM_OPTION, "Whether to mark matching messages as read."},
    {"flag", PARAM_BOOL, PARAM_OPTION, "Whether to flag matching messages."},
    {"forward", PARAM_ADDRESS, PART, "Forward a copy of matching messages to this address.", .label = "ADDRESS",
     .check = verb_forward_target_check},
    {"enabled", PARAM_BOOL, PARAM_OPTION, "Whether the rule is enabled. A new rule is enabled by default."},
    {"position", PARAM_NUMBER, PARAM_OPTION,
     "Position of the rule in the user's list of rules, counting from 1. By default, an existing rule keeps its "
     "position and a new rule is added last.",
     .label = "N", .min = 1, .max = RULES_MAX},
    {"rename", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED, "New name for the rule.", .label = "NAME"},
    {NULL},
};

/* People write a domain as "*@example.org", and its subdomains as "*.example.org". The lists of senders accept both. */
static const char *wildcard_strip(const char *text)
{
    if (strncmp(text, "*@*.", 4) == 0) {
        return text + 3;
    }
    if (strncmp(text, "*@", 2) == 0 || strncmp(text, "*.", 2) == 0) {
        return text + 1;
    }
    return text;
}

static const char *part_given(const struct verb *v, enum rule_part part)
{
    const char *name = rule_part_names[part];
    if (!verb_given(v, name)) {
        return part == RULE_ENABLED ? RULE_YES : NULL;
    }
    if (rule_part_is_bool(part)) {
        return verb_number(v, name) != 0 ? RULE_YES : NULL;
    }
    const char *text = verb_text(v, name);
    if (part >= RULE_FROM && part <= RULE_TO_IS) {
        return wildcard_strip(text);
    }
    return text;
}

static enum err parts_take(struct verb *v, struct rule *io)
{
    enum rule_part part;
    for (part = 0; part < RULE_PARTS; part++) {
        if (verb_sets(v, rule_part_names[part])) {
            io->parts[part] = part_given(v, part);
        }
    }
    io->parts[RULE_NAME] = verb_text_or(v, "rename", io->parts[RULE_NAME]);
    const struct phrase *problem = rule_problem(io, &part);
    if (problem != NULL) {
        return verb_fail(v, ERR_INVAL, rule_part_names[part], "%p", NESTED(problem));
    }
    return OK;
}

/* The caller's configuration stands for that of the frontends, here and below. */
static enum err forward_check(struct verb_sieve *s, const char *target)
{
    struct verb *v = s->verb;
    SCOPED(config_fini) struct config config = {0};
    TRY(verb_config(v, &config));
    if (config.sieve_redirects_max == 0) {
        return verb_fail(v, ERR_PERM, "forward",
                         CODED("rule_no_forward", "this server does not allow rules to forward mail"));
    }
    if (verb_name_same(v, target, s->owner)) {
        return verb_fail(
            v, ERR_INVAL, "forward",
            CODED("rule_own_address address", "%s is the user's own address, so a rule cannot forward mail to it"),
            s->owner);
    }
    return verb_forward_domain_check(v, "forward", target);
}

/* Many mail programs show only the folders that are subscribed. */
static enum err folder_create(struct verb_sieve *s, const char *name)
{
    struct verb *v = s->verb;
    struct name_path path;
    struct share_name share;
    Pb__OpMailboxSubscribe op = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    SCOPED(config_fini) struct config config = {0};
    TRY(verb_config(v, &config));
    if (name_split(slice_str(name), &path) != OK || dot_level_is_in(name) ||
        share_name_split(config.imap_shared_prefix, name, &share)) {
        return verb_fail(v, ERR_INVAL, "folder",
                         CODED("rule_bad_folder folder", "'%s' cannot be the name of a user's own folder"), name);
    }
    TRY(verb_mailbox_ensure(v, &s->account, name));
    op.account = s->account.id.v;
    op.name = (char *)(uintptr_t)name;
    op.subscribed = true;
    return verb_call(v, s->account.shard, s->account.id, rpc_mailbox_subscribe(&op));
}

static enum err folder_require(struct verb_sieve *s, const char *name)
{
    bool exists;
    TRY(verb_rules_folder_exists(s, name, &exists));
    if (exists) {
        return OK;
    }
    if (!verb_given(s->verb, "create")) {
        return verb_fail(s->verb, ERR_INVAL, "folder", CODED("rule_no_folder folder", "the user has no folder '%s'"),
                         name);
    }
    return folder_create(s, name);
}

/* Returns its new index. */
static size_t rule_move(struct rules *rules, size_t from, size_t to)
{
    const struct rule rule = rules->list[from];
    to = size_min(to, rules->n - 1);
    if (from < to) {
        memmove(&rules->list[from], &rules->list[from + 1], (to - from) * sizeof(rule));
    } else {
        memmove(&rules->list[to + 1], &rules->list[to], (from - to) * sizeof(rule));
    }
    rules->list[to] = rule;
    return to;
}

/* Only the first rule activates the script. Older ones may be off because a thief has written them. */
static enum err rule_append(struct verb *v, struct verb_rules *io)
{
    if (io->rules.n == RULES_MAX) {
        return verb_fail(v, ERR_LIMIT, NULL, CODED("rules_limit most", "a user can have at most %d rules"), RULES_MAX);
    }
    io->activate = io->rules.n == 0 && io->active == NULL;
    io->rules.list[io->rules.n++] = (struct rule){.parts[RULE_ENABLED] = RULE_YES};
    verb_created(v);
    return OK;
}

static enum err rule_set_edit(struct verb_sieve *s, struct verb_rules *io)
{
    struct verb *v = s->verb;
    struct rules *rules = &io->rules;
    size_t at = rules_find(rules, verb_text(v, "name"));
    const size_t same_name = rules_find(rules, verb_text_or(v, "rename", ""));
    TRY(verb_precondition(v, at < rules->n, verb_rules_version(io)));
    if (same_name < rules->n && same_name != at) {
        return verb_fail(v, ERR_EXISTS, "rename", CODED("rule_name_taken", "another rule has this name"));
    }
    s->before = at < rules->n ? verb_rule_words(v, rules, at) : "";
    if (at == rules->n) {
        TRY(rule_append(v, io));
    }
    TRY(parts_take(v, &rules->list[at]));
    if (rules->format_max == 1 && (verb_given(v, "from_is") || verb_given(v, "to_is"))) {
        return ERR_UNSUPPORTED; /* before a folder is created for the rule */
    }
    if (verb_given(v, "forward")) {
        TRY(forward_check(s, verb_text(v, "forward")));
    }
    if (verb_given(v, "folder")) {
        TRY(folder_require(s, verb_text(v, "folder")));
    }
    if (verb_given(v, "position")) {
        at = rule_move(rules, at, verb_number(v, "position") - 1);
    }
    s->after = verb_rule_words(v, rules, at);
    return OK;
}

static enum err rule_set_run(struct verb *v)
{
    TRY(verb_diversion_guard(v, "address"));
    return verb_rules_change(v, rule_set_edit);
}

VERB(rule_set) = {
    .name = "rule set",
    .group = GROUP_USERS,
    .help = "create or change a rule that moves, marks or forwards a user's incoming mail; only the first matching "
            "rule is applied",
    .params = rule_set_params,
    .fields = verb_rules_fields,
    .missing = VERB_NO_RULE,
    .run = rule_set_run,
    .route = "PUT|PATCH /v1/users/{address}/rules/{name}",
    .role = ROLE_USER,
};
