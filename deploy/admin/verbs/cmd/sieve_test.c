/* Runs scripts as a delivery does, with the same host, and gives the result instead of carrying it out. */
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/sieve/sieve_test.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"
#include "frontend/sieve_host/script_deliver.h"
#include "frontend/sieve_host/script_vacation.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 8192

static const struct verb_param sieve_test_params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {"file", PARAM_INPUT, PARAM_POSITION, "The message to test the scripts with.", .otherwise = "-"},
    {"script", PARAM_INPUT, PARAM_OPTION, "A script to run instead of the user's active script.", .label = "FILE"},
    {"from", PARAM_TEXT, PARAM_OPTION, "Envelope sender of the test message. The default is taken from the message.",
     .label = "ADDRESS"},
    {"to", PARAM_TEXT, PARAM_OPTION,
     "Envelope recipient of the test message. The default is the owner of the Sieve scripts that are tested.",
     .label = "ADDRESS"},
    {"junk", PARAM_FLAG, PARAM_OPTION, "Run the scripts as if the message had been classified as spam."},
    {NULL},
};

struct trial {
    struct verb_sieve sieve;
    const char *from;
    const char *to;
    struct verb_script_file file;
    struct spool_place place;
    struct spooled_message mail;
    struct config config;
};

static void trial_fini(struct trial *t)
{
    verb_sieve_close(&t->sieve);
    verb_script_file_fini(&t->file);
    spooled_fini(&t->mail);
    config_fini(&t->config);
}

static enum err chain_load(struct verb *v, struct trial *t, struct sieve_script out[SCRIPT_CHAIN_MAX], uint32_t *out_n)
{
    struct verb_sieve *s = &t->sieve;
    struct sieve_script own = {.location = SIEVE_PERSONAL, .name = verb_text(v, "script")};
    if (own.name == NULL) {
        return script_store_load_chain(s->backend, &s->account, &v->arena, out, out_n);
    }
    const Pb__ReadAccountResult *account;
    TRY(verb_account_read(v, s->account.shard, s->account.id, &account));
    s->account.names = namespace_of(account->folder_namespace);
    own.program = buf_slice(&t->file.program);
    return script_store_load_chain_around(s->backend, &s->account, &own, &v->arena, out, out_n);
}

static struct sieve_facts trial_facts(const struct verb *v, const struct script_host *host, const struct trial *t)
{
    struct sieve_facts facts = script_host_facts(host);
    facts.from = t->from;
    facts.to = t->to != NULL ? t->to : t->sieve.account.name;
    facts.junk = verb_given(v, "junk");
    facts.hostname = t->config.hostname;
    facts.authserv_id = t->config.hostname;
    facts.unique = "test";
    return facts;
}

/* Returns the X-Original-To and Delivered-To fields that a delivery to the address would add. */
static enum err trial_delivery_fields(struct verb *v, const struct verb_sieve *s, const char *to, struct slice *out)
{
    const Pb__ReadResolveResult *found = NULL;
    struct recipient_fields fields;
    uint8_t *text = arena_alloc(&v->arena, DELIVERY_FIELDS_BYTES_MAX);
    TRY_ALLOC(text);
    const enum err e = backend_resolve(s->backend, slice_str(to), &v->arena, &found);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    const char *name = s->global ? to : s->account.name;
    if (e == OK && found->n_targets == 1 && strcmp(found->targets[0]->name, name) == 0) {
        TRY(recipient_fields_choose(found->targets[0], to, "", &v->arena, &fields));
    } else {
        TRY(recipient_fields_of_account(name, to, &v->arena, &fields));
    }
    *out = recipient_fields_format(fields, to, name, text);
    return OK;
}

static enum err trial_run(struct verb *v, struct trial *t)
{
    struct sieve_script chain[SCRIPT_CHAIN_MAX];
    struct sieve_result result;
    struct script_host host;
    struct verb_sieve_trace trace = {.verb = v};
    struct sieve_limits limits = sieve_limits_default;
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    limits.redirects = (uint32_t)t->config.sieve_redirects_max;
    script_host_init(&host, t->sieve.backend, &t->sieve.account, t->config.imap_shared_prefix, &v->arena);
    host.user = &trace;
    host.host.trace = verb_sieve_trace_row;
    host.host.pause = NULL;
    struct sieve_facts facts = trial_facts(v, &host, t);
    struct sieve_message message = script_message_of(&t->mail);
    struct sieve_job job = {
        .scripts = chain, .message = &message, .facts = &facts, .host = &host.host, .limits = &limits};
    TRY(trial_delivery_fields(v, &t->sieve, facts.to, &message.delivery_fields));
    TRY(chain_load(v, t, chain, &job.n_scripts));
    if (!t->sieve.global && backend_has(t->sieve.backend, FEATURE_VACATION)) {
        TRY(script_vacation_insert(t->sieve.backend, &t->sieve.account, &v->arena, chain, &job.n_scripts));
    }
    if (job.n_scripts == 0) {
        verb_warn_on(v, t->sieve.owner, "note: no script is active, so there is no Sieve script to run on the message");
    }
    VERB_FIELDS(v, {"from", .text = facts.from}, {"to", .text = facts.to});
    verb_list(v, "trace");
    TRY(sieve_run(&job, &arena, &result));
    TRY(verb_sieve_result_give(v, &job, &result));
    verb_end(v);
    if (result.failed != NULL) {
        return verb_sieve_fail(&t->sieve, ERR_INVAL,
                               PHRASE("sieve.test_failed",
                                      "a script failed on this message, so a real delivery would fall back to Sieve's "
                                      "implicit keep and store the message"));
    }
    return OK;
}

/* People copy an address with its angle brackets, and "<>" is the null sender. */
static enum err brackets_drop(struct arena *arena, const char **io_address)
{
    const char *word = *io_address;
    if (word == NULL || word[0] != '<' || word[strlen(word) - 1] != '>') {
        return OK;
    }
    *io_address = arena_slice_str(arena, slice_make(word + 1, strlen(word) - 2));
    TRY_ALLOC(*io_address);
    return OK;
}

static enum err mail_read(struct verb *v, struct trial *t)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    t->from = verb_text(v, "from");
    t->to = verb_text(v, "to");
    TRY(brackets_drop(&v->arena, &t->from));
    TRY(brackets_drop(&v->arena, &t->to));
    return verb_fail_coded(v, verb_sieve_message_read(v, &t->from, &t->mail, &why), "sieve.bad_message", &why);
}

static enum err sieve_test_run(struct verb *v)
{
    const char *script = verb_text(v, "script");
    SCOPED(trial_fini) struct trial t = {.file = verb_script_file_make(), .place.bytes_max = UINT64_MAX};
    spooled_init(&t.mail, &t.place);
    if (script != NULL && strcmp(script, "-") == 0 && strcmp(verb_text(v, "file"), "-") == 0) {
        return verb_misuse(v, "script", "the message and the script cannot both be read from stdin");
    }
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &t.sieve));
    if (script != NULL) {
        TRY(verb_script_file_read(v, "script", &t.file));
    }
    TRY(mail_read(v, &t));
    TRY(verb_config(v, &t.config));
    return verb_report(v, trial_run(v, &t), t.sieve.owner);
}

VERB(sieve_test) = {
    .name = "sieve test",
    .group = GROUP_USERS,
    .help = "show what the Sieve scripts would do with the message in FILE or on stdin, and why; nothing is changed",
    .params = sieve_test_params,
    .fields = verb_sieve_test_fields,
    .forms = FORMS_ALL,
    .run = sieve_test_run,
};
