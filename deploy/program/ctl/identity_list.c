#include <stdio.h>

#include "deploy/program/ctl_identity.h"
#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_names.h"
#include "deploy/program/ctl_out.h"
#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "storage/directory/directory.h"

#define ADDRESS_BYTES 512
#define SETS_BYTES_MAX (256 * 1024 * 1024)

struct listing {
    bool json;
    size_t n;
    char user[ADDRESS_BYTES];
    uint64_t account;
    struct hmap reaching; /* address_key of the account and of the aliases found so far */
    struct hmap asked;    /* hashes of the aliases that the directory was asked for */
    struct arena nodes;   /* of both sets */
};

static void print_identity(struct listing *l, const char *user, const char *address, const char *kind)
{
    ctl_json_next(l->json, l->n++);
    if (l->json) {
        fputs("{\"user\":", stdout);
        ctl_json_string(user);
        ctl_json_field("address", address);
        ctl_json_field("kind", kind);
        putchar('}');
        return;
    }
    ctl_text(user);
    putchar('\t');
    ctl_text(address);
    printf("\t%s\n", kind);
}

static enum err print_grants(struct ctl *c, const Pb__Setting *setting, void *user)
{
    (void)c;
    for (size_t i = 0; setting != NULL && i < setting->identities->n_grants; i++) {
        print_identity(user, setting->name, setting->identities->grants[i], "grant");
    }
    return OK;
}

static enum err set_add(struct listing *l, struct hmap *set, uint64_t key)
{
    struct hmap_node *node = arena_alloc(&l->nodes, sizeof(*node));
    if (node == NULL) {
        return ERR_NOMEM;
    }
    return hmap_insert(set, node, key);
}

/* The same for all spellings of an address or "@domain", with any +detail. 0 if it cannot be told. */
static uint64_t address_key(const char *address)
{
    SCOPED_ARENA(arena, 64 * 1024);
    struct dir_name name;
    if (dir_name_parse_alias(&arena, slice_str(address), &name) != OK ||
        idn_to_ascii(&arena, slice_str(strrchr(address, '@') + 1), &name.domain) != OK) {
        return 0;
    }
    return hash_table_key(name.local.p, slice_find(name.local, '+')) + hash_table_key(name.domain.p, name.domain.n);
}

/* False only if none of its targets is among the addresses and catch-alls found so far. */
static bool may_reach(const struct listing *l, const Pb__DirectoryItem *alias)
{
    for (size_t i = 0; i < alias->n_targets; i++) {
        uint64_t key = address_key(alias->targets[i]);
        if (key == 0 || hmap_first(&l->reaching, key) != NULL ||
            hmap_first(&l->reaching, address_key(strrchr(alias->targets[i], '@'))) != NULL) {
            return true;
        }
    }
    return false;
}

/* An alias is the user's if it leads to the account, by however many steps. The directory is asked as submission asks
 * it; for a catch-all, with a name that nobody has. */
static enum err print_alias(struct ctl *c, const Pb__DirectoryItem *alias, void *user)
{
    struct listing *l = user;
    const Pb__ReadResolveResult *r;
    char unused[ADDRESS_BYTES];
    const char *address = alias->name;
    const char *kind = "alias";
    if (strcmp(address, l->user) == 0) { /* the account's own forward */
        return OK;
    }
    uint64_t hash = hash_table_key(address, strlen(address));
    if (hmap_first(&l->asked, hash) != NULL || !may_reach(l, alias)) {
        return OK;
    }
    TRY(set_add(l, &l->asked, hash));
    if (address[0] == '@') {
        snprintf(unused, sizeof(unused), "%llx%s", (unsigned long long)rng_u64(rng_system()), alias->name);
        address = unused;
        kind = "catch-all";
    }
    TRY(ctl_resolve(c, address, &r));
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == l->account) {
            print_identity(l, l->user, alias->name, kind);
            return set_add(l, &l->reaching, address_key(alias->name));
        }
    }
    return OK;
}

/* Each pass over the aliases finds those that are one more step away. */
static enum err print_aliases(struct ctl *c, struct listing *l)
{
    size_t known = 0;
    arena_init(&l->nodes, SETS_BYTES_MAX);
    hmap_init(&l->reaching);
    hmap_init(&l->asked);
    enum err e = set_add(l, &l->reaching, address_key(l->user));
    while (e == OK && l->reaching.count > known) {
        known = l->reaching.count;
        e = ctl_list_visit(c, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", print_alias, l);
    }
    hmap_fini(&l->asked);
    hmap_fini(&l->reaching);
    arena_fini(&l->nodes);
    return e;
}

static enum err print_user(struct ctl *c, const char *user, struct listing *l)
{
    const Pb__ResolvedTarget *account;
    Pb__Setting *grants;
    TRY(ctl_account_find(c, user, &account));
    snprintf(l->user, sizeof(l->user), "%s", account->name);
    l->account = account->account;
    print_identity(l, l->user, l->user, "account");
    TRY(print_aliases(c, l));
    TRY(ctl_setting_get(c, PB__SETTING_KIND__SETTING_IDENTITIES, l->user, &grants));
    return print_grants(c, grants, l);
}

static int identity_list_run(struct ctl *c, int argc, char **argv)
{
    struct listing l = {.json = ctl_out_form(c) == CTL_JSON};
    const char *user = "";
    enum err e;
    if (argc > 1 || (argc == 1 && !ctl_address_check("identity list", argv[0], false))) {
        return CTL_USAGE;
    }
    if (argc == 1) {
        user = argv[0];
        e = print_user(c, user, &l);
    } else {
        e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_IDENTITIES, print_grants, &l);
    }
    if (e != OK) {
        return ctl_identity_fail("identity list", user, e);
    }
    ctl_json_end(l.json, l.n);
    return 0;
}

CTL_CMD(identity_list) = {
    .name = "identity list",
    .args = "[USER] [--json]",
    .help = "list the addresses that a user may send as: account, aliases and grants; without USER, all grants",
    .run = identity_list_run,
};
