#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_users.h"

static enum err hash_print(struct ctl *c, const struct ctl_user *u, void *user)
{
    const bool *only_weak = user;
    if (u->scheme.weak || (u->scheme.imported && !*only_weak)) {
        CTL_ROW(c, {CTL_TEXT("user", u->name)}, {CTL_TEXT("scheme", u->scheme.name)},
                {CTL_BOOL("weak", u->scheme.weak), .before = "\tweak="},
                {CTL_BOOL("disabled", u->disabled), .before = "\tdisabled="});
    }
    return OK;
}

static enum err hashes_print(struct ctl *c, const char *domain, bool only_weak)
{
    const char *stored;
    if (domain[0] != '\0') {
        TRY(ctl_domain_find(c, domain, &stored));
    }
    ctl_out_list(c, NULL);
    TRY(ctl_users_walk(c, domain, hash_print, &only_weak));
    ctl_out_end(c);
    return OK;
}

static int account_hashes_run(struct ctl *c, int argc, char **argv)
{
    bool only_weak = ctl_flag(&argc, argv, "--weak");
    if (argc > 1 || (argc == 1 && !ctl_domain_check("account hashes", argv[0]))) {
        return CTL_USAGE;
    }
    const char *domain = "";
    if (argc == 1) {
        domain = argv[0];
    }
    enum err e = hashes_print(c, domain, only_weak);
    if (e != OK) {
        return ctl_missing("account hashes", domain, e, CTL_NO_SUCH_DOMAIN);
    }
    return 0;
}

CTL_CMD(account_hashes) = {
    .name = "account hashes",
    .args = "[DOMAIN] [--weak] [--json]",
    .help = "list the users who still have an imported password hash; --weak: only those that are quick to guess",
    .run = account_hashes_run,
};
