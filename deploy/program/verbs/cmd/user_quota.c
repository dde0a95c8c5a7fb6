#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/users/usage.h"
#include "deploy/program/verbs/users/quota.h"

static void quota_lines(const Pb__ReadAccountResult *r)
{
    printf("bytes\t%" PRIu64 " of %" PRIu64 "\nmessages\t%" PRIu64 " of %" PRIu64 "\n(0 = no limit)\n", r->used_bytes,
           r->quota_bytes, r->used_messages, r->quota_messages);
    if (r->kept_messages > 0) {
        printf("expunged\t%" PRIu64 " bytes in %" PRIu64 " messages that can be brought back (not counted)\n",
               r->kept_bytes, r->kept_messages);
    }
}

static void quota_print(struct verb *v, const Pb__ReadAccountResult *r)
{
    struct verb_usage usage = verb_usage_of(r);
    if (ctl_out_form(v) == CTL_LINES) {
        quota_lines(r);
        return;
    }
    ctl_out_object(v);
    verb_usage_print(v, r->name, &usage, ctl_out_fields);
    ctl_out_end(v);
}

/* op: the quota to set first; NULL: none. */
static enum err user_quota(struct verb *v, const char *name, Pb__OpQuotaSet *op)
{
    struct shard_id shard;
    struct account_id account;
    const Pb__ReadAccountResult *r;
    TRY(verb_account(v, name, &shard, &account));
    TRY(verb_account_read(v, shard, account, &r));
    if (op != NULL) {
        op->account = account.v;
        verb_audit(v, r->name, verb_quota_words(v, r->quota_bytes, r->quota_messages),
                   verb_quota_words(v, op->quota_bytes, op->quota_messages));
        TRY(verb_call(v, shard, account, METHOD_QUOTA_SET, &op->base, NULL));
        TRY(verb_account_read(v, shard, account, &r));
    }
    quota_print(v, r);
    return OK;
}

static int user_quota_run(struct verb *v, int argc, char **argv)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    if (argc < 1 || argc > 3 || (argc > 2 && slice_u64(slice_str(argv[2]), &op.quota_messages) != OK)) {
        return CTL_USAGE;
    }
    if (argc > 1 && !old_bytes("user quota", argv[1], &op.quota_bytes)) {
        return 1;
    }
    enum err e = user_quota(v, argv[0], argc > 1 ? &op : NULL);
    if (e != OK) {
        return old_missing("user quota", argv[0], e, VERB_NO_USER);
    }
    return 0;
}

VERB(user_quota) = {
    .name = "user quota",
    .old_args = "ADDRESS [BYTES [MESSAGES]] [--json]",
    .help = "show or set an account's quota in bytes (or 5GiB) and messages; 0: none",
    .old_run = user_quota_run,
};
