#include "deploy/admin/migration/switch.h"

#include "deploy/admin/migration/compare.h"
#include "deploy/admin/migration/freeze.h"
#include "deploy/admin/migration/import/customer_notes.h"
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/migration/import/seen_files.h"
#include "deploy/admin/migration/left_behind.h"
#include "deploy/admin/migration/partners.h"
#include "deploy/admin/migration/special_folders.h"
#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define RECENT_RUN_MS (10 * 60 * 1000) /* after such a run the one under the freeze is short anyway */
#define ADDRESS_CACHE_MS 5000          /* for so long frontends may not know that a user has scripts */
#define BATCH_ACCOUNTS_MAX 16          /* that share one wait for their sessions; a larger group stays whole */

struct switching {
    struct run *run;
    struct partners partners;
    bool *refused;          /* of each account, before any freeze */
    uint64_t *announced_ms; /* of each account: the time of day when this run has stored its first script, or 0 */
    const struct partner_place *order;
    size_t *starts; /* of the batches in `order`, and the end of the last */
};

static void switching_fini(struct switching *s)
{
    partners_close(&s->partners);
}

static void scripts_announcement_note(struct switching *s, const struct account_job *j)
{
    if (j->scripts_announced) {
        s->announced_ms[j->account - s->run->selection.accounts] = backend_wall_ms(j->verb->backend);
    }
}

/* --- before the freezes --- */

static bool has_recent_run(const struct account_job *j)
{
    const Pb__Remote *state = &j->account->state;
    return state->run_error[0] == '\0' && state->run_ms + RECENT_RUN_MS > backend_wall_ms(j->verb->backend);
}

/* Copies most of the mail while the account is still served. The run under the freeze tells what is wrong. */
static void account_prepare(struct run_worker *w, size_t i, void *user)
{
    struct switching *s = user;
    SCOPED(job_fini) struct account_job j;
    job_init(&j, w, &s->run->selection.accounts[i]);
    j.silent = true;
    if (j.account->state.remote && !j.account->state.frozen && !has_recent_run(&j) &&
        job_source_open(&j, false) == OK) {
        import_account(&j, false);
        scripts_announcement_note(s, &j);
    }
    if (j.account->state.remote) {
        j.silent = false;
        j.notes = 0;
        customer_notes_take_copy(&j);
        customer_notes_tell(&j);
    }
    job_count(&j, false);
}

static void account_partners_find(struct run_worker *w, size_t i, void *user)
{
    struct switching *s = user;
    SCOPED(job_fini) struct account_job j;
    job_init(&j, w, &s->run->selection.accounts[i]);
    if (j.account->state.remote) {
        partners_find(&s->partners, &j);
    } else if (j.ref.id.v == 0) {
        job_problem(&j, "%s", phrase_text(VERB_NO_USER));
    } else if (j.account->state.frozen) {
        freeze_release(&j);
    } else if (!selection_has_source(&j.account->state)) {
        job_problem(&j, "the account has no source, so there is no old server to switch from (see `pillarbox ctl "
                        "account import --source`)");
    }
    s->refused[i] = j.problems > 0;
    job_count(&j, false);
}

/* --- one account --- */

struct member {
    struct account_job job;
    struct freeze freeze;
    bool wanted; /* it is remote, and has not been dealt with */
    bool failed;
    bool quiet;
    struct folder_namespace names; /* the source's, once it has been read */
};

static bool member_goes_on(const struct member *m)
{
    return m->wanted && !m->failed;
}

/* The switch continues an operator's freeze without a gap, in which mail could reach the source, and leaves it if it
 * fails. */
static bool is_frozen_by_operator(const struct member *m)
{
    return m->job.account->state.freeze_end_ms == REMOTE_FREEZE_LASTS;
}

static void member_freeze(struct member *m)
{
    m->failed = freeze_begin(&m->job, is_frozen_by_operator(m), &m->freeze) != OK;
    if (!m->failed && !m->freeze.remote) { /* another command has switched it */
        freeze_release(&m->job);
        m->wanted = false;
        m->failed = m->job.problems > 0;
    }
}

/* A difference after a run that went by change tokens calls for one that does not. False: a run was cut short. */
static bool last_run(struct account_job *j)
{
    if (!import_account(j, false)) {
        return false;
    }
    if (j->problems > 0) {
        left_behind_count(j);
        return true;
    }
    j->silent = true;
    compare_account(j, false);
    j->silent = false;
    if (j->problems == 0 && left_behind_is_none(j)) {
        return true;
    }
    j->problems = 0;
    j->first_problem[0] = '\0';
    const bool whole = import_account(j, true);
    if (j->problems == 0) {
        compare_account(j, false);
    }
    left_behind_count(j);
    return whole;
}

/* --force passes over what the source cannot give, even if that is everything. It never passes over mail that the
 * source has given and the cluster has failed to store. */
static void member_import(struct switching *s, struct member *m)
{
    struct account_job *j = &m->job;
    uint64_t *announced_ms = &s->announced_ms[j->account - s->run->selection.accounts];
    m->failed = job_source_open(j, true) == OK && !last_run(j);
    m->names = (struct folder_namespace){.inbox_prefix = j->at_source.prefix != NULL && j->at_source.prefix[0] != '\0',
                                         .dot_separator = j->at_source.separator == '.'};
    if (j->at_source.n_scripts > 0) { /* a `mail import` may have stored them a moment ago */
        *announced_ms = u64_max(*announced_ms, j->account->state.run_ms);
    }
    scripts_announcement_note(s, j);
    if (j->problems == 0 && !s->run->force) {
        partners_find_new(&s->partners, j);
    }
    job_source_close(j);
    customer_notes_tell_quota(j);
    import_run_note(j);
    m->failed |= j->problems > 0 && !s->run->force;
}

static enum err member_make_local(struct switching *s, struct member *m)
{
    struct account_job *j = &m->job;
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    const uint64_t announced_ms = s->announced_ms[j->account - s->run->selection.accounts];
    TRY(job_fail(j, seen_files_replace(j), NULL, "cannot record the names of the account's message files"));
    const uint64_t age_ms = u64_minus(backend_wall_ms(j->verb->backend), announced_ms);
    if (age_ms < ADDRESS_CACHE_MS) {
        backend_pause(ADDRESS_CACHE_MS - age_ms);
    }
    op.action = PB__OP_REMOTE_SET__ACTION__MAKE_LOCAL;
    TRY(job_fail(j, special_folders_name(j, m->names, &op), NULL, "cannot switch the account to this cluster"));
    verb_audit(j->verb, j->account->name, "state=remote", j->problems > 0 ? "state=local forced=yes" : "state=local");
    return job_fail(j, job_remote_set(j, op, NULL), NULL, "cannot switch the account to this cluster");
}

static void member_finish(struct switching *s, struct member *m)
{
    if (member_goes_on(m)) {
        m->failed = member_make_local(s, m) != OK;
        run_count(&s->run->counts.switched, !m->failed);
    }
    if (m->failed && m->job.freeze_id != 0 && !is_frozen_by_operator(m)) {
        freeze_release(&m->job);
    }
    m->wanted = false;
    job_count(&m->job, m->failed);
    arena_reset(&m->job.verb->arena);
    job_fini(&m->job);
}

/* --- one batch --- */

struct switch_group {
    struct member *first;
    struct member *end;
    bool finished;
};

struct switch_batch {
    struct switching *switching;
    struct member *members; /* those of a group lie together */
    size_t n;
    struct switch_group *groups;
    size_t n_groups;
};

static void group_fail_together(const struct switch_batch *b, const struct switch_group *g)
{
    const struct member *cause = g->first;
    while (cause < g->end && !cause->failed) {
        cause++;
    }
    for (struct member *m = g->first; m < g->end && cause < g->end && !b->switching->run->force; m++) {
        if (member_goes_on(m)) {
            job_problem(&m->job,
                        "the account stays remote (on the old server) together with %s, because the two accounts are "
                        "connected by shared folders",
                        cause->job.ref.name);
            m->failed = true;
        }
    }
}

static void group_freeze(const struct switch_batch *b, const struct switch_group *g)
{
    group_fail_together(b, g);
    for (struct member *m = g->first; m < g->end; m++) {
        if (member_goes_on(m)) {
            member_freeze(m);
        }
    }
}

static bool group_is_quiet(const struct switch_group *g)
{
    bool waits = false;
    for (struct member *m = g->first; m < g->end; m++) {
        if (member_goes_on(m) && !m->quiet) {
            m->failed = freeze_poll(&m->freeze, &m->quiet) != OK;
            waits |= !m->failed && !m->quiet;
        }
    }
    return !waits;
}

static void batch_renew(const struct switch_batch *b)
{
    for (struct member *m = b->members; m < b->members + b->n; m++) {
        if (member_goes_on(m)) {
            m->failed = freeze_renew(&m->freeze) != OK;
        }
    }
}

static void group_switch(const struct switch_batch *b, struct switch_group *g)
{
    group_fail_together(b, g);
    for (struct member *m = g->first; m < g->end; m++) {
        if (member_goes_on(m)) {
            member_import(b->switching, m);
            batch_renew(b);
        }
    }
    group_fail_together(b, g);
    for (struct member *m = g->first; m < g->end; m++) {
        member_finish(b->switching, m);
    }
    g->finished = true;
}

/* A group is switched as soon as it is quiet, so that its users do not wait for the other groups. */
static void batch_run(const struct switch_batch *b)
{
    for (size_t i = 0; i < b->n_groups; i++) {
        group_freeze(b, &b->groups[i]);
    }
    for (;; backend_pause(FREEZE_POLL_MS)) { /* freeze_poll fails in the end */
        bool waits = false;
        for (struct switch_group *g = b->groups; g < b->groups + b->n_groups; g++) {
            if (!g->finished && group_is_quiet(g)) {
                group_switch(b, g);
            }
            waits |= !g->finished;
        }
        if (!waits) {
            return;
        }
    }
}

static void batch_switch(struct run_worker *w, size_t i, void *user)
{
    struct switching *s = user;
    const struct partner_place *places = s->order + s->starts[i];
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    struct switch_batch b = {.switching = s, .n = s->starts[i + 1] - s->starts[i]};
    b.members = arena_calloc(&arena, b.n, sizeof(*b.members));
    b.groups = arena_calloc(&arena, b.n, sizeof(*b.groups));
    if (b.members == NULL || b.groups == NULL) {
        run_finding_add(s->run, s->run->selection.accounts[places->account].name, READER_PROBLEM, err_text(ERR_NOMEM));
        run_count(&s->run->counts.failed, b.n);
        return;
    }
    for (size_t k = 0; k < b.n; k++) {
        struct selected_account *account = &s->run->selection.accounts[places[k].account];
        b.members[k] = (struct member){.wanted = account->state.remote, .failed = s->refused[places[k].account]};
        job_init(&b.members[k].job, w, account);
        if (k == 0 || places[k].group != places[k - 1].group) {
            b.groups[b.n_groups++].first = &b.members[k];
        }
        b.groups[b.n_groups - 1].end = &b.members[k + 1];
    }
    batch_run(&b);
}

/* --- all --- */

/* Switches order[first] up to order[end], in batches of whole groups. */
static enum err places_switch(struct switching *s, size_t first, size_t end)
{
    const size_t size = size_min(BATCH_ACCOUNTS_MAX, (end - first) / s->run->jobs);
    size_t n = 0;
    s->starts[0] = first;
    for (size_t i = first + 1; i <= end; i++) {
        if (i == end || (i - s->starts[n] >= size && s->order[i].group != s->order[i - 1].group)) {
            s->starts[++n] = i;
        }
    }
    return run_each(s->run, "accounts switched", end - first, n, batch_switch, s);
}

enum err switch_accounts(struct run *r)
{
    const size_t n = r->selection.n;
    SCOPED(switching_fini) struct switching s = {.run = r};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    size_t early = 0;
    TRY(partners_open(r, &s.partners));
    s.refused = arena_calloc(&arena, n + 1, sizeof(*s.refused));
    s.announced_ms = arena_calloc(&arena, n + 1, sizeof(*s.announced_ms));
    s.starts = arena_calloc(&arena, n + 1, sizeof(*s.starts));
    if (s.refused == NULL || s.announced_ms == NULL || s.starts == NULL) {
        return ERR_NOMEM;
    }
    TRY(run_each(r, "accounts imported", n, n, account_prepare, &s));
    TRY(run_each(r, "accounts checked for shared folders", n, n, account_partners_find, &s));
    s.order = partners_order(&s.partners);
    TRY_ALLOC(s.order);
    while (early < n && !s.order[early].last) {
        early++;
    }
    TRY(places_switch(&s, 0, early));
    return places_switch(&s, early, n);
}
