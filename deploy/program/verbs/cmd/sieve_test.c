/* Runs scripts as a delivery does, with the same host, and prints the result instead of carrying it out. */
#include <stdio.h>

#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/verbs/sieve/sieve_test.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/scope.h"

#define WHAT "sieve test"
#define WHY_BYTES_MAX 8192

struct trial {
    const char *path;
    const char *script_path; /* NULL: the user's active script runs */
    const char *from;
    const char *to;
    bool junk;
    struct verb_script_file file;
    struct spool_place place;
    struct spooled_message mail;
    struct arena arena; /* the run's */
    struct sieve_limits limits;
    char hostname[256];
    bool failed; /* a script has had a problem */
};

static void trial_fini(struct trial *t)
{
    verb_script_file_fini(&t->file);
    spooled_fini(&t->mail);
    arena_fini(&t->arena);
}

static enum err trial_chain_load(struct verb_sieve *s, struct trial *t, struct sieve_script out[SCRIPT_CHAIN_MAX],
                                 uint32_t *out_n)
{
    struct sieve_script own = {.location = SIEVE_PERSONAL, .name = t->script_path};
    if (t->script_path == NULL) {
        return script_store_load_chain(s->backend, &s->account, &s->verb->arena, out, out_n);
    }
    own.program = buf_slice(&t->file.program);
    return script_store_load_chain_around(s->backend, &s->account, &own, &s->verb->arena, out, out_n);
}

static struct sieve_facts trial_facts(const struct script_host *host, const struct trial *t)
{
    struct sieve_facts facts = script_host_facts(host);
    facts.from = t->from;
    facts.to = t->to;
    facts.junk = t->junk;
    facts.hostname = t->hostname;
    facts.authserv_id = t->hostname;
    facts.unique = "test";
    return facts;
}

static enum err trial_run(struct verb_sieve *s, struct trial *t)
{
    struct sieve_script chain[SCRIPT_CHAIN_MAX];
    struct sieve_result result;
    struct script_host host;
    struct verb_sieve_trace trace = {.verb = s->verb};
    script_host_init(&host, s->backend, &s->account, &s->verb->arena);
    host.user = &trace;
    host.host.trace = verb_sieve_trace_print;
    host.host.pause = NULL;
    struct sieve_facts facts = trial_facts(&host, t);
    struct sieve_message message = script_message_of(&t->mail);
    struct sieve_job job = {
        .scripts = chain, .message = &message, .facts = &facts, .host = &host.host, .limits = &t->limits};
    TRY(trial_chain_load(s, t, chain, &job.n_scripts));
    if (job.n_scripts == 0) {
        fprintf(stderr, "pillarbox ctl: " WHAT " %s: note: no script is active\n", s->owner);
    }
    ctl_out_object(s->verb);
    CTL_FIELDS(s->verb, {CTL_TEXT("from", t->from)}, {CTL_TEXT("to", t->to)});
    ctl_out_list(s->verb, "trace");
    TRY(sieve_run(&job, &t->arena, &result));
    ctl_out_end(s->verb);
    TRY(verb_sieve_result_print(s->verb, &job, &result));
    ctl_out_end(s->verb);
    t->failed = result.failed != NULL;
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
    if (*io_address == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err trial_mail_read(struct verb *v, struct trial *t, struct buf *why)
{
    TRY(brackets_drop(&v->arena, &t->from));
    TRY(brackets_drop(&v->arena, &t->to));
    return verb_sieve_message_read(t->path, &v->arena, &t->from, &t->mail, why);
}

/* False: the reason was printed. */
static bool trial_prepare(struct verb *v, struct trial *t)
{
    struct config config;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (t->script_path != NULL && !verb_script_file_read(WHAT, t->script_path, &t->file)) {
        return false;
    }
    enum err e = trial_mail_read(v, t, &why);
    if (e != OK) {
        old_fail_why(WHAT, slice_trim(buf_slice(&why)), e);
        return false;
    }
    if (!old_server_config(v, &config)) {
        return false;
    }
    t->limits = sieve_limits_default;
    t->limits.redirects = (uint32_t)config.sieve_redirects_max;
    snprintf(t->hostname, sizeof(t->hostname), "%s", config.hostname);
    config_fini(&config);
    return true;
}

/* False: they are wrong. Stdin can bring the message or the script, not both. */
static bool trial_arguments_take(int argc, char **argv, struct trial *t)
{
    t->script_path = ctl_option(&argc, argv, "--script");
    t->from = ctl_option(&argc, argv, "--from");
    t->to = ctl_option(&argc, argv, "--to");
    t->junk = ctl_flag(&argc, argv, "--junk");
    if (argc == 2) {
        t->path = argv[--argc];
    }
    return argc == 1 && (t->script_path == NULL || strcmp(t->script_path, "-") != 0 || strcmp(t->path, "-") != 0);
}

static int sieve_test_run(struct verb *v, int argc, char **argv)
{
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    SCOPED(trial_fini) struct trial t = {.path = "-", .file = verb_script_file_make(), .place.bytes_max = UINT64_MAX};
    spooled_init(&t.mail, &t.place);
    arena_init(&t.arena, SIEVE_ARENA_BYTES);
    if (!trial_arguments_take(argc, argv, &t)) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s) || !trial_prepare(v, &t)) {
        return 1;
    }
    if (t.to == NULL) {
        t.to = s.account.name;
    }
    enum err e = trial_run(&s, &t);
    if (e != OK) {
        return old_fail(WHAT, s.owner, e);
    }
    if (t.failed) {
        return verb_sieve_refuse(&s, "a script has a problem with this message, so it would be kept");
    }
    return 0;
}

VERB(sieve_test) = {
    .name = WHAT,
    .old_args = VERB_SIEVE_SUBJECT " [FILE] [--script FILE] [--from ADDRESS] [--to ADDRESS] [--junk] [--json]",
    .help = "say what the Sieve scripts would do with the message in FILE or on stdin, and why; nothing is changed",
    .old_run = sieve_test_run,
};
