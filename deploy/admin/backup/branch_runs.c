#include "deploy/admin/backup/branch_runs.h"

#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "storage/mailbox/pb.h"

#define RECORDS_MAX 64
#define COPY_POLL_MS 250
#define COPY_POLLS_MAX 240
#define TOKENS_MAX 8 /* Runs of one cluster may overlap, and any of them may write the newest manifest. */

/* --- reading --- */

enum err cluster_origin_read(struct verb *v, Pb__ReadOriginResult *out)
{
    const Pb__ReadOrigin req = PB__READ_ORIGIN__INIT;
    const Pb__ReadOriginResult *reply = NULL;
    TRY(verb_directory_call(v, rpc_origin(&req, &reply)));
    *out = *reply;
    return OK;
}

/* Directly after a start on copied files, this waits until the nodes have decided whether to store a new mark. */
static enum err copy_state_read(struct verb *v, struct branch_runs *io)
{
    Pb__ReadOriginResult leader;
    Pb__Setting *setting;
    TRY(cluster_origin_read(v, &leader));
    for (int polls = 0; leader.was_copied; polls++) {
        if (polls == COPY_POLLS_MAX) {
            return ERR_UNAVAILABLE;
        }
        backend_pause(COPY_POLL_MS);
        TRY(cluster_origin_read(v, &leader));
    }
    io->is_copy = leader.is_copy;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_COPY_MARK, "*", &setting));
    if (setting != NULL) {
        io->copy_mark = setting->copy_mark->id;
    }
    return OK;
}

enum err branch_runs_read(struct verb *v, struct branch_runs *out)
{
    Pb__Setting *setting;
    const enum err level = verb_require(v, FEATURE_OWNERSHIP);
    *out = (struct branch_runs){.is_supported = level == OK};
    if (level == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(level);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_BRANCHES, "*", &setting));
    if (setting != NULL) {
        out->stored = setting->branches;
    }
    return copy_state_read(v, out);
}

static Pb__BranchRuns *branch_record_find(const Pb__BackupBranches *stored, uint64_t id)
{
    for (size_t i = 0; stored != NULL && i < stored->n_branches; i++) {
        if (stored->branches[i]->id == id) {
            return stored->branches[i];
        }
    }
    return NULL;
}

const Pb__BranchRuns *branch_runs_find(const struct branch_runs *runs, uint64_t id)
{
    return branch_record_find(runs->stored, id);
}

bool branch_runs_have_token(const struct branch_runs *runs, const struct backup_branch *run)
{
    const Pb__BranchRuns *record = branch_runs_find(runs, run->id);
    for (size_t i = 0; record != NULL && i < record->n_tokens; i++) {
        if (record->tokens[i] == run->token) {
            return true;
        }
    }
    return false;
}

bool branch_runs_include(const struct branch_runs *runs, const struct backup_branch *run)
{
    const Pb__BranchRuns *record = branch_runs_find(runs, run->id);
    return record != NULL && (run->run <= record->confirmed || branch_runs_have_token(runs, run));
}

bool branch_runs_may_continue(const struct branch_runs *runs, const struct chain_summary *chain)
{
    const Pb__BranchRuns *record = branch_runs_find(runs, chain->branch.id);
    return record != NULL && branch_runs_include(runs, &chain->branch) && runs->copy_mark == record->copy_mark &&
           slice_eq(pb_slice(record->cluster), slice_make(chain->cluster.b, sizeof(chain->cluster.b)));
}

/* --- writing --- */

uint64_t branch_id_new(void)
{
    return rng_u64(rng_system()) | 1;
}

/* The input of run_begin_edit, and the memory for what it adds to the setting. */
struct run_begin {
    const struct backup_set *set;
    uint64_t copy_mark;
    bool scheduled;
    uint64_t run;
    uint64_t tokens[TOKENS_MAX];
    Pb__BranchRuns added;
    Pb__BranchRuns *records[RECORDS_MAX];
    Pb__BackupBranches all;
};

/* A schedule that keeps failing starts a branch in each run, and those must not displace the ones with backups. */
static int record_worth(const Pb__BranchRuns *r)
{
    if (!r->scheduled) {
        return 1;
    }
    if (r->finished == 0 && r->confirmed == 0) {
        return 0;
    }
    return 2;
}

static size_t least_needed_record(const Pb__BackupBranches *all)
{
    size_t least = 0;
    for (size_t i = 1; i < all->n_branches; i++) {
        const int order = record_worth(all->branches[i]) - record_worth(all->branches[least]);
        if (order < 0 || (order == 0 && all->branches[i]->used_ms < all->branches[least]->used_ms)) {
            least = i;
        }
    }
    return least;
}

static Pb__BranchRuns *branch_record_add(struct run_begin *b)
{
    Pb__BranchRuns *parent = branch_record_find(&b->all, b->set->branch.parent);
    if (parent != NULL) {
        parent->cluster.len = 0;
    }
    pb__branch_runs__init(&b->added);
    b->added.id = b->set->branch.id;
    b->added.copy_mark = b->copy_mark;
    b->added.scheduled = b->scheduled;
    const size_t slot = b->all.n_branches < RECORDS_MAX ? b->all.n_branches++ : least_needed_record(&b->all);
    b->records[slot] = &b->added;
    return &b->added;
}

static enum err run_begin_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct run_begin *b = user;
    const Pb__BackupBranches *stored = op->setting->branches;
    (void)v;
    pb__backup_branches__init(&b->all);
    b->all.branches = b->records;
    for (size_t i = 0; stored != NULL && i < u64_min(stored->n_branches, RECORDS_MAX); i++) {
        b->records[b->all.n_branches++] = stored->branches[i];
    }
    Pb__BranchRuns *record = branch_record_find(&b->all, b->set->branch.id);
    if (record == NULL) {
        record = branch_record_add(b);
    }
    record->n_tokens = u64_min(record->n_tokens + 1, TOKENS_MAX);
    for (size_t i = 1; i < record->n_tokens; i++) {
        b->tokens[i] = record->tokens[i - 1];
    }
    record->tokens = b->tokens;
    record->cluster = pb_bytes(slice_make(b->set->cluster.b, sizeof(b->set->cluster.b)));
    record->confirmed = u64_max(record->confirmed, b->set->branch.run);
    record->run = b->run = u64_max(record->run, record->confirmed) + 1;
    record->used_ms = clock_wall_ms(clock_system());
    op->setting->branches = &b->all;
    return OK;
}

enum err branch_run_begin(struct verb *v, const struct branch_runs *runs, bool scheduled, struct backup_set *set)
{
    struct run_begin b = {
        .set = set, .copy_mark = runs->copy_mark, .scheduled = scheduled, .tokens = {rng_u64(rng_system())}};
    TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_BRANCHES, "*", run_begin_edit, &b));
    set->branch.run = b.run;
    set->branch.token = b.tokens[0];
    return OK;
}

struct run_end {
    const struct backup_branch *run;
    bool in_doubt;
};

static enum err run_end_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct run_end *end = user;
    Pb__BranchRuns *record = branch_record_find(op->setting->branches, end->run->id);
    (void)v;
    if (record == NULL) {
        return ERR_NOTFOUND;
    }
    /* A copy may have written a run with this number at the same moment, so only the next run confirms this one. */
    record->finished = u64_max(record->finished, end->run->run);
    record->in_doubt = end->in_doubt;
    record->used_ms = clock_wall_ms(clock_system());
    return OK;
}

enum err branch_run_end(struct verb *v, const struct backup_branch *run, bool in_doubt)
{
    struct run_end end = {run, in_doubt};
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_BRANCHES, "*", run_end_edit, &end);
}
