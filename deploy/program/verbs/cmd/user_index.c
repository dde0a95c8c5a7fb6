#include <string.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"

static const char *switch_words(bool off)
{
    return off ? "text_index=no" : "text_index=yes";
}

/* op: the switch to set first; NULL: none. */
static enum err user_index(struct verb *v, const char *name, Pb__OpIndexSet *op)
{
    struct verb_exchange x = {.method = METHOD_INDEX_SET};
    const Pb__ReadAccountResult *r;
    TRY(verb_account(v, name, &x.shard, &x.account));
    TRY(verb_account_read(v, x.shard, x.account, &r));
    if (op != NULL) {
        op->account = x.account.v;
        x.message = &op->base;
        verb_audit(v, r->name, switch_words(r->index_off), switch_words(op->off));
        TRY(verb_exchange(v, &x));
        TRY(verb_account_read(v, x.shard, x.account, &r));
    }
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_TEXT("user", r->name)}, {CTL_BOOL("text_index", !r->index_off)});
    ctl_out_end(v);
    return OK;
}

static int user_index_run(struct verb *v, int argc, char **argv)
{
    Pb__OpIndexSet op = PB__OP_INDEX_SET__INIT;
    op.off = argc == 2 && strcmp(argv[1], "off") == 0;
    if (argc < 1 || argc > 2 || (argc == 2 && !op.off && strcmp(argv[1], "on") != 0)) {
        return CTL_USAGE;
    }
    enum err e = user_index(v, argv[0], argc == 2 ? &op : NULL);
    if (e == ERR_UNSUPPORTED) {
        return old_level_fail("user index", argv[0], e);
    }
    if (e != OK) {
        return old_missing("user index", argv[0], e, VERB_NO_USER);
    }
    return 0;
}

VERB(user_index) = {
    .name = "user index",
    .old_args = "ADDRESS [on|off] [--json]",
    .help = "show or set whether the nodes keep a full-text index of a user's mail; searches find the same without it",
    .old_run = user_index_run,
};
