/* FILTER=SIEVE (draft-bosch-imap-filter-sieve-00): runs scripts over the messages that a search finds. */
#include "frontend/imap/imap_capability.h"
#include "frontend/imap/search/imap_search.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/selected/imap_sync.h"
#include "frontend/imap/session/imap_search_read.h"
#include "frontend/imap/sieve/imap_sieve.h"
#include "frontend/sieve_host/script_compile.h"
#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_store.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"

enum filter_source { FILTER_DELIVERY, FILTER_PERSONAL, FILTER_GLOBAL, FILTER_SCRIPT };

struct filter_args {
    enum filter_source source;
    struct slice text; /* the script's name, or the script */
    struct imap_search search;
};

/* filter-spec = "SIEVE" SP ("DELIVERY" / "PERSONAL" SP name / "GLOBAL" SP name / "SCRIPT" SP script) */
static bool parse_filter_spec(struct imap_cursor *c, struct filter_args *a)
{
    static const char *const words[] = {"DELIVERY", "PERSONAL", "GLOBAL", "SCRIPT"};
    if (!imap_take_word(c, "SIEVE") || !imap_parse_sp(c)) {
        return imap_parse_fail(c, "Unknown filter type");
    }
    for (unsigned source = FILTER_DELIVERY; source <= FILTER_SCRIPT; source++) {
        if (imap_take_word(c, words[source])) {
            a->source = (enum filter_source)source;
            return source == FILTER_DELIVERY || (imap_parse_sp(c) && imap_parse_astring(c, &a->text));
        }
    }
    return imap_parse_fail(c, "Expected DELIVERY, PERSONAL, GLOBAL or SCRIPT");
}

/* filter = "FILTER" SP filter-spec [SP "CHARSET" SP astring] 1*(SP search-key) */
static bool filter_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct filter_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !parse_filter_spec(c, a)) {
        return false;
    }
    /* The room that a script may take is not for the search. */
    if ((size_t)(c->end - c->p) > c->limits->line_bytes_max) {
        return imap_parse_fail(c, "Command line is too long");
    }
    if (!imap_parse_search(c, &a->search)) {
        return false;
    }
    cmd->condstore = a->search.has_modseq;
    return !a->search.returns.extended || imap_parse_fail(c, "FILTER has no RETURN options");
}

struct filtering {
    struct imap_sieve run;
    struct imap_command *cmd;
    struct sieve_script scripts[SCRIPT_CHAIN_MAX];
    struct arena arena; /* of the scripts */
};

static void filtering_fini(struct filtering *f)
{
    arena_fini(&f->arena);
}

/* --- responses --- */

static void out_correlator(const struct filtering *f)
{
    imap_out_str(&f->run.s->out, " (TAG ");
    imap_out_string(&f->run.s->out, f->cmd->tag);
    imap_out_char(&f->run.s->out, ')');
}

/* "* FILTER" SP filter-correlator SP "ERRORS" SP string, and the tagged NO. */
static enum err filter_refuse(struct filtering *f, const char *code, const char *problem)
{
    struct imap_out *o = &f->run.s->out;
    imap_out_str(o, "* FILTER");
    out_correlator(f);
    imap_out_str(o, " ERRORS ");
    imap_out_string(o, slice_str(problem));
    imap_out_str(o, "\r\n");
    return imap_no(f->cmd, code, "The script cannot be run");
}

/* "*" SP number SP "FILTERED" SP filter-correlator SP "UID" SP uid SP filter-result. ERRORS says that the message is as
 * it was, so a problem that comes after some actions is a warning. */
static void filter_message_done(void *user, uint32_t uid, const struct imap_outcome *outcome)
{
    const struct filtering *f = user;
    struct imap_out *o = &f->run.s->out;
    if (!outcome->acted && outcome->problem == NULL) {
        return;
    }
    imap_out_str(o, "* ");
    imap_out_u64(o, imap_view_seq(f->run.s->view, (struct imap_uid){uid}).v);
    imap_out_str(o, " FILTERED");
    out_correlator(f);
    imap_out_str(o, " UID ");
    imap_out_u64(o, uid);
    if (outcome->problem == NULL) {
        imap_out_str(o, " OK");
    } else {
        static const char *const words[] = {" ERRORS ", " WARNINGS "};
        imap_out_str(o, words[outcome->acted]);
        imap_out_string(o, slice_str(outcome->problem));
    }
    imap_out_str(o, "\r\n");
}

/* --- the scripts. One that is refused leaves the tagged NO. --- */

static enum err filter_compile(struct filtering *f, struct slice text)
{
    struct sieve_problem problem;
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    TRY(script_slot_expect(2 * text.n));
    enum err e = script_compile(text, &program, &problem);
    if (e == ERR_INVAL) {
        return filter_refuse(f, NULL, imap_sieve_problem(&problem, &f->arena));
    }
    TRY(e);
    struct slice kept = slice_make(arena_dup(&f->arena, buf_slice(&program).p, program.len), program.len);
    TRY_ALLOC(kept.p);
    f->scripts[0] = (struct sieve_script){.location = SIEVE_PERSONAL, .name = "", .program = kept};
    return OK;
}

static enum err filter_load_named(struct filtering *f, const struct filter_args *a)
{
    struct imap_session *s = f->run.s;
    if (!script_name_is_valid(a->text)) {
        return ERR_NOTFOUND;
    }
    const char *name = arena_slice_str(&f->arena, a->text);
    TRY_ALLOC(name);
    if (a->source == FILTER_GLOBAL) {
        return script_store_load_global(s->cfg->backend, &s->account, name, &f->arena, f->scripts);
    }
    return script_store_load(s->cfg->backend, &s->account, name, &f->arena, f->scripts);
}

static enum err filter_load(struct filtering *f, const struct filter_args *a)
{
    struct imap_session *s = f->run.s;
    if (a->source == FILTER_DELIVERY) {
        return script_store_load_chain(s->cfg->backend, &s->account, &f->arena, f->scripts, &f->run.n_scripts);
    }
    f->run.n_scripts = 1;
    if (a->source == FILTER_SCRIPT) {
        return filter_compile(f, a->text);
    }
    enum err e = filter_load_named(f, a);
    if (e == ERR_NOTFOUND) {
        return filter_refuse(f, "NONEXISTENT", "there is no script of this name");
    }
    return e;
}

/* --- the messages --- */

/* Storage is asked, since the mailbox may have been renamed since it was selected. */
static enum err filter_mailbox_name(struct filtering *f)
{
    const Pb__MailboxInfo *info;
    TRY(imap_selected_info(f->run.s, &f->arena, &info));
    f->run.mailbox_name = info->name;
    return OK;
}

static enum err filter_matches(struct filtering *f, const struct imap_search *search)
{
    struct imap_session *s = f->run.s;
    uint64_t modseq;
    SCOPED_UIDSET(found);
    SCOPED_UIDSET(ours);
    TRY(filter_mailbox_name(f));
    TRY(imap_search_uids(s, search->key, &found, &modseq));
    TRY(uidset_intersect(&ours, &found, &s->view->uids));
    return imap_sieve_run(&f->run, &ours);
}

static enum err filter_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct filter_args *a = cmd->args;
    SCOPED(script_slot_end) struct script_slot slot = {.fiber = NULL};
    SCOPED(filtering_fini) struct filtering f = {.cmd = cmd};
    arena_init(&f.arena, SIEVE_ARENA_BYTES);
    f.run = (struct imap_sieve){
        .s = s, .scripts = f.scripts, .mailbox = s->view->mailbox, .done = filter_message_done, .user = &f};
    if (!imap_sieve_capable(s)) {
        return ERR_UNSUPPORTED;
    }
    if (s->view->owner != NULL) {
        return imap_no(cmd, "CANNOT", "Scripts run only in your own mailboxes");
    }
    if (a->search.bad_charset) {
        return ERR_CHARSET;
    }
    TRY(script_slot_begin(&slot, SCRIPT_POOL_IMAP, s->account.id));
    TRY(filter_load(&f, a));
    if (cmd->reply.status != IMAP_STATUS_OK || f.run.n_scripts == 0) {
        return OK;
    }
    TRY(imap_sync(s, false)); /* without EXPUNGE, so the client's numbers stay good */
    if (s->ended) {
        return OK;
    }
    TRY(imap_search_resolve(&a->search, s->view, clock_wall_s(clock_system()), cmd->arena));
    return filter_matches(&f, &a->search);
}

IMAP_CMD(filter) = {
    .name = "FILTER",
    .capability = "FILTER=SIEVE",
    .capable = imap_sieve_capable,
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE | IMAP_CMD_WRITE,
    .too_large = "TOOBIG",
    .parse = filter_parse,
    .run = filter_run,
};
