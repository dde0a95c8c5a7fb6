#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/migration/compare.h"
#include "deploy/admin/migration/left_behind.h"
#include "proto/base/scope.h"

static const struct verb_param mail_compare_params[] = {
    SELECTION_PARAMS,
    RUN_JOBS_PARAM,
    RUN_SOURCE_PARAMS,
    LEFT_BEHIND_PARAM,
    {"octets", PARAM_FLAG, PARAM_OPTION, "Also read and compare the content of all messages."},
    {NULL},
};

static const struct verb_cell mail_compare_fields[] = {RUN_ACCOUNT_CELLS, RUN_FINDING_CELLS, {NULL}};

static void mail_compare_step(struct run_worker *w, size_t i, void *user)
{
    SCOPED(job_fini) struct account_job j;
    (void)user;
    job_init(&j, w, &w->run->selection.accounts[i]);
    if (job_source_open(&j, !j.account->state.remote) == OK) { /* the switch has taken unrecorded files */
        compare_account(&j, verb_given(w->verb, "octets"));
        left_behind_find(&j);
    }
    job_count(&j, j.problems > 0);
}

static enum err mail_compare_run(struct verb *v)
{
    SCOPED(run_close) struct run r;
    TRY(run_open(v, selection_is_remote, &r));
    TRY(run_each(&r, "accounts", r.selection.n, r.selection.n, mail_compare_step, NULL));
    run_give_accounts(&r);
    return run_give_findings(&r);
}

CTL_CMD(mail_compare) = {
    .name = "mail compare",
    .group = GROUP_MOVING_IN,
    .help = "compare accounts with their old server: folders, UIDs, flags, dates, subscriptions, POP3 UIDLs and order, "
            "and Sieve scripts",
    .params = mail_compare_params,
    .usage = SELECTION_USAGE " [--jobs N] " RUN_SOURCE_USAGE " [--octets]" LEFT_BEHIND_USAGE " [--json]",
    .fields = mail_compare_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = mail_compare_run,
};
