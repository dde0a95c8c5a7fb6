#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/users/walk.h"

static enum err hash_print(struct verb *v, const struct verb_user *u, void *user)
{
    const bool *only_weak = user;
    if (u->scheme.weak || (u->scheme.imported && !*only_weak)) {
        CTL_ROW(v, {CTL_TEXT("user", u->name)}, {CTL_TEXT("scheme", u->scheme.name)},
                {CTL_BOOL("weak", u->scheme.weak), .before = "\tweak="},
                {CTL_BOOL("disabled", u->disabled), .before = "\tdisabled="});
    }
    return OK;
}

static enum err hashes_print(struct verb *v, const char *domain, bool only_weak)
{
    const char *stored;
    if (domain[0] != '\0') {
        TRY(verb_domain_find(v, domain, &stored));
    }
    ctl_out_list(v, NULL);
    TRY(verb_users_walk(v, domain, hash_print, &only_weak));
    ctl_out_end(v);
    return OK;
}

static int account_hashes_run(struct verb *v, int argc, char **argv)
{
    bool only_weak = ctl_flag(&argc, argv, "--weak");
    if (argc > 1 || (argc == 1 && !old_domain_check("account hashes", argv[0]))) {
        return CTL_USAGE;
    }
    const char *domain = "";
    if (argc == 1) {
        domain = argv[0];
    }
    enum err e = hashes_print(v, domain, only_weak);
    if (e != OK) {
        return old_missing("account hashes", domain, e, VERB_NO_SUCH_DOMAIN);
    }
    return 0;
}

VERB(account_hashes) = {
    .name = "account hashes",
    .old_args = "[DOMAIN] [--weak] [--json]",
    .help = "list the users who still have an imported password hash; --weak: only those that are quick to guess",
    .old_run = account_hashes_run,
};
