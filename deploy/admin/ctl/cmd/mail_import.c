#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/migration/import/attachment_share.h"
#include "deploy/admin/migration/import/customer_notes.h"
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/migration/left_behind.h"
#include "proto/base/scope.h"

static const struct verb_param mail_import_params[] = {
    SELECTION_PARAMS,
    RUN_JOBS_PARAM,
    RUN_SOURCE_PARAMS,
    {"rate", PARAM_BYTES, PARAM_OPTION | PARAM_STRICT, "Maximum amount of mail to copy per second.", .label = "BYTES"},
    {"late", PARAM_FLAG, PARAM_OPTION,
     "For accounts that are already switched to this cluster, append the mail that has reached the old server since "
     "the switch."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Only count what would change, without changing anything."},
    {"force", PARAM_FLAG, PARAM_OPTION,
     "After `account switch --back`, remove the mail that is in this cluster but not on the old server. With --late, "
     "skip mail that cannot be read."},
    LEFT_BEHIND_PARAM,
    {NULL},
};

static const struct verb_cell mail_import_fields[] = {
    RUN_ACCOUNT_CELLS,
    RUN_MESSAGE_CELLS,
    {"attachment_percent", CELL_NUMBER,
     "Estimated share of archivable attachments in the bytes that a dry run counted, in percent. The estimate is based "
     "on a sample.",
     .optional = true, .title = "attach %"},
    RUN_FINDING_CELLS,
    {NULL},
};

static void account_import_changes(struct account_job *j)
{
    const Pb__Remote *state = &j->account->state;
    if (j->ref.id.v != 0 && !state->remote) {
        job_problem(j, "the account is not remote: this cluster serves it, and an import would remove its new mail%s",
                    selection_has_source(state)
                        ? "; --late appends the mail that has reached the old server since the switch"
                        : " (see `pillarbox ctl account import --source`)");
        return;
    }
    if (state->frozen) {
        job_problem(j, "the account is frozen (held) for its migration; run `pillarbox ctl account switch`, with or "
                       "without --back, to end the freeze");
        return;
    }
    if (job_source_open(j, false) == OK) {
        const bool whole = import_account(j, false);
        if (j->run->dry_run) {
            customer_notes_take_copy(j);
        }
        customer_notes_tell(j);
        customer_notes_tell_quota(j);
        if (whole) {
            left_behind_find(j);
        }
    }
    import_run_note(j);
}

static void account_import_late(struct account_job *j)
{
    if (j->account->state.remote) {
        job_problem(j, "the account has not been switched to this cluster yet; leave out --late");
        return;
    }
    import_late(j);
    import_run_note(j);
}

static void mail_import_step(struct run_worker *w, size_t i, void *user)
{
    SCOPED(job_fini) struct account_job j;
    (void)user;
    job_init(&j, w, &w->run->selection.accounts[i]);
    if (verb_given(w->verb, "late")) {
        account_import_late(&j);
    } else {
        account_import_changes(&j);
    }
    job_count(&j, j.problems > 0);
}

static enum err mail_import_run(struct verb *v)
{
    SCOPED(run_close) struct run r;
    uint64_t percent;
    TRY(run_open(v, verb_given(v, "late") ? selection_is_switched : selection_is_remote, &r));
    r.dry_run = verb_given(v, "dry_run");
    r.force = r.drops_mail = verb_given(v, "force");
    r.bytes_per_s = verb_number(v, "rate");
    TRY(run_each(&r, "accounts", r.selection.n, r.selection.n, mail_import_step, NULL));
    run_give_accounts(&r);
    run_give_messages(&r);
    if (attachment_share_percent(&r, &percent)) {
        VERB_FIELDS(v, {"attachment_percent", .number = percent});
    }
    return run_give_findings(&r);
}

CTL_CMD(mail_import) = {
    .name = "mail import",
    .group = GROUP_MOVING_IN,
    .help = "copy the mail of accounts that are still on their old server, keeping the UIDs; a later run copies only "
            "the changes",
    .params = mail_import_params,
    .usage = SELECTION_USAGE " [--jobs N] " RUN_SOURCE_USAGE
                             " [--rate BYTES] [--late] [--dry-run] [--force]" LEFT_BEHIND_USAGE " [--json]",
    .fields = mail_import_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = mail_import_run,
};
