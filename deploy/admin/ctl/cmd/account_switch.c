#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/migration/freeze.h"
#include "deploy/admin/migration/left_behind.h"
#include "deploy/admin/migration/partners.h"
#include "deploy/admin/migration/switch.h"
#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/scope.h"

static const struct verb_param account_switch_params[] = {
    SELECTION_PARAMS,
    RUN_JOBS_PARAM,
    RUN_SOURCE_PARAMS,
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Switch the accounts from their old server to this cluster even if the last import had problems.",
     .excludes = "hold|back|status"},
    {"hold", PARAM_FLAG, PARAM_OPTION,
     "Freeze the accounts without switching them. Their logins and incoming mail then wait until you run `account "
     "switch` again.",
     .excludes = "back|status"},
    {"back", PARAM_FLAG, PARAM_OPTION,
     "Undo the switch, so that the accounts' logins and mail are passed to their old server again.",
     .excludes = "status"},
    {"status", PARAM_FLAG, PARAM_OPTION,
     "List the accounts that have a source (an old server to migrate from), with their migration states."},
    LEFT_BEHIND_PARAM,
    {NULL},
};

static const struct verb_cell user_cells[] = {
    {"user", CELL_TEXT, "Address of the account."},
    {"source", CELL_TEXT, "Name of the account's source, which is its old server."},
    {"state", CELL_TEXT,
     "Migration state of the account: `remote` (served by the old server), `held` (frozen) or `local` (served by this "
     "cluster)."},
    {"last_run", CELL_TIME_MS, "Time at which the account's last import ended.", .title = "last run"},
    {"bytes", CELL_BYTES, "Amount of mail that the account's last import copied."},
    {"error", CELL_TEXT, "First problem that the account's last import reported.", .optional = true},
    {NULL},
};

static const struct verb_cell account_switch_fields[] = {
    RUN_ACCOUNT_CELLS,
    {"switched", CELL_NUMBER, "Number of accounts that this command switched from their old server to this cluster."},
    RUN_MESSAGE_CELLS,
    RUN_FINDING_CELLS,
    {"users", CELL_LIST, "Accounts that have a source (an old server to migrate from). Reported with --status.",
     .cells = user_cells},
    {"remote", CELL_NUMBER,
     "Number of remote accounts, which are still served by their old server. Reported with --status."},
    {"held", CELL_NUMBER,
     "Number of frozen accounts, whose logins and incoming mail wait for the migration to continue. Reported with "
     "--status."},
    {"local", CELL_NUMBER,
     "Number of accounts that this cluster serves, and that still have a source (an old server) assigned. Reported "
     "with --status."},
    {NULL},
};

/* --- --status --- */

enum shown_state { SHOWN_REMOTE, SHOWN_FROZEN, SHOWN_LOCAL, SHOWN_STATES };

static enum shown_state shown_state_of(const Pb__Remote *state)
{
    if (state->frozen) {
        return SHOWN_FROZEN;
    }
    return state->remote ? SHOWN_REMOTE : SHOWN_LOCAL;
}

static bool has_source_or_freeze(const Pb__Remote *state)
{
    return selection_has_source(state) || state->frozen;
}

static enum err switch_status(struct verb *v)
{
    static const char *const words[SHOWN_STATES] = {"remote", "held", "local"};
    SCOPED(selection_fini) struct selection s = {.n = 0};
    uint64_t in_state[SHOWN_STATES] = {0};
    uint64_t failed = 0;
    uint64_t bytes = 0;
    TRY(selection_read(v, has_source_or_freeze, &s));
    verb_list(v, "users");
    for (size_t i = 0; i < s.n; i++) {
        const Pb__Remote *state = &s.accounts[i].state;
        if (s.accounts[i].id.v == 0) {
            verb_warn_on(v, verb_safe(&v->arena, s.accounts[i].name), "%p", NESTED(VERB_NO_USER));
            continue;
        }
        VERB_ROW(v, {"user", .text = s.accounts[i].name}, {"source", .text = state->source},
                 {"state", .text = words[shown_state_of(state)]}, {"last_run", .number = state->run_ms},
                 {"bytes", .number = state->run_bytes}, {"error", .text = state->run_error});
        in_state[shown_state_of(state)]++;
        failed += state->run_error[0] != '\0';
        bytes += state->run_bytes;
    }
    VERB_FIELDS(v, {"accounts", .number = in_state[SHOWN_REMOTE] + in_state[SHOWN_FROZEN] + in_state[SHOWN_LOCAL]},
                {"remote", .number = in_state[SHOWN_REMOTE]}, {"held", .number = in_state[SHOWN_FROZEN]},
                {"local", .number = in_state[SHOWN_LOCAL]}, {"failed", .number = failed}, {"bytes", .number = bytes});
    return OK;
}

/* --- --hold and --back --- */

static void account_freeze(struct account_job *j)
{
    struct freeze freeze;
    bool quiet = false;
    if (freeze_begin(j, true, &freeze) != OK) {
        return;
    }
    while (freeze_poll(&freeze, &quiet) == OK && !quiet) {
        backend_pause(FREEZE_POLL_MS);
    }
}

static void account_take_back(struct account_job *j)
{
    const Pb__Remote *state = &j->account->state;
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    if (run_source(j->run, state->source) == NULL) {
        job_problem(j, "the account has no source (old server) to go back to (see `pillarbox ctl source list`)");
        return;
    }
    op.action = PB__OP_REMOTE_SET__ACTION__BACK;
    verb_audit(j->verb, j->account->name, state->remote ? "state=remote" : "state=local", "state=remote");
    if (job_fail(j, job_remote_set(j, op, NULL), NULL, "cannot switch the account back to its old server") == OK &&
        !state->remote && !state->frozen) {
        job_note(j, "mail that arrived since the switch stays in this cluster, where the user cannot see it any more; "
                    "use `pillarbox ctl mail export` to export that mail");
    }
}

static void freeze_or_back_step(struct run_worker *w, size_t i, void *user)
{
    SCOPED(job_fini) struct account_job j;
    job_init(&j, w, &w->run->selection.accounts[i]);
    if (j.ref.id.v == 0) {
        job_problem(&j, "%s", phrase_text(VERB_NO_USER));
    } else if (verb_given(w->verb, "hold")) {
        account_freeze(&j);
    } else {
        account_take_back(&j);
    }
    if (j.problems == 0 && selection_is_switched(&j.account->state)) {
        partners_find(user, &j);
    }
    job_count(&j, j.problems > 0);
}

static enum err switch_freeze_or_back(struct verb *v)
{
    SCOPED(run_close) struct run r;
    TRY(run_open(v, selection_has_source, &r));
    SCOPED(partners_close) struct partners partners;
    TRY(partners_open(&r, &partners));
    partners.going_back = true;
    TRY(run_each(&r, "accounts", r.selection.n, r.selection.n, freeze_or_back_step, &partners));
    run_give_accounts(&r);
    return run_give_findings(&r);
}

/* --- the switch --- */

static bool is_remote_or_frozen(const Pb__Remote *state)
{
    return state->remote || (state->frozen && selection_has_source(state));
}

static enum err switch_to_local(struct verb *v)
{
    SCOPED(run_close) struct run r;
    TRY(run_open(v, is_remote_or_frozen, &r));
    r.force = verb_given(v, "force");
    TRY(switch_accounts(&r));
    run_give_accounts(&r);
    VERB_FIELDS(v, {"switched", .number = r.counts.switched});
    run_give_messages(&r);
    return run_give_findings(&r);
}

static enum err account_switch_run(struct verb *v)
{
    if (verb_given(v, "status")) {
        return switch_status(v);
    }
    if (verb_given(v, "hold") || verb_given(v, "back")) {
        return switch_freeze_or_back(v);
    }
    return switch_to_local(v);
}

CTL_CMD(account_switch) = {
    .name = "account switch",
    .group = GROUP_MOVING_IN,
    .help = "switch accounts from their old server to this cluster after a final import; or freeze them, switch them "
            "back, or list them",
    .params = account_switch_params,
    .usage = SELECTION_USAGE " [--jobs N] " RUN_SOURCE_USAGE " [--force | --hold | --back]" LEFT_BEHIND_USAGE
                             " [--json] | --status [--json]",
    .fields = account_switch_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = account_switch_run,
};
