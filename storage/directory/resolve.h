/* Resolves an address to the accounts and remote addresses that get its mail. Aliases may name each other: loops are
 * cut. One that leads to more than DIR_WORK_MAX addresses, itself included, is a large list: it is DIR_LOCAL
 * with no target, and only dir_resolve_list returns its members.
 *
 * An unknown name is looked up without a detail (proto/message/detail.h), longest first. The listed names of a relayed
 * domain (relayed.h) count as names. The rest is relayed if the domain has no list, or goes to the alias "@domain".
 * That is the domain's catch-all, or with the target "@other" it leads to the same name in that domain of ours. The
 * detail goes along through aliases. A domain is found in both its spellings. "postmaster" without a domain is that of
 * the first domain that has one and is no tenant's.
 *
 * While a domain is renamed as a whole (domain_rename.h), a name that one of the two domains lacks is looked up in the
 * other.
 *
 * An alias that leads into another customer's pending domain has a remote target there. Whether the address itself
 * is local to a sender is left to the caller, who gets its domain's row.
 *
 * An alias with the name of an account is that account's forward. dir_resolve does not follow it. A leaver's forward
 * (personal_forward.h) is followed only if the address leads to the leaver alone, and not through a catch-all. */
#pragma once

#include "proto/schema/op.pb-c.h"
#include "storage/directory/tenants.h"

#define DIR_WORK_MAX (4 * DIR_TARGETS_MAX)
/* This leaves room for inner lists, and for a forward with a copy at every member. */
#define DIR_LIST_WORK_MAX (5 * DIR_LIST_MEMBERS_MAX)

enum dir_kind { DIR_NOT_LOCAL, DIR_NO_SUCH_USER, DIR_LOCAL };

/* One of the forwards that lead to a target. */
struct dir_via {
    const struct dir_via *next;
    uint32_t forwarder; /* The position in dir_resolved.forwarders, counted from 1. */
};

struct dir_target {
    struct dir_account account;   /* account 0: remote */
    struct slice name;            /* canonical, or the remote address as it was written */
    struct slice detail;          /* with its delimiter, not folded; a view into the address. Empty: none */
    struct slice alias;           /* the alias that names it, empty without */
    struct dir_account forwarder; /* the last account whose forward led here; account 0: none */
    uint64_t tenant;              /* of the account's domain; 0: none */
    bool has_senders;             /* the account has lists of senders */
    bool has_login_url;           /* another server checks its password */
    uint32_t denied_protocols;    /* These two are as in ResolvedTarget. */
    bool has_networks;
    bool has_journal, domain_has_journal; /* These two are as in ResolvedTarget. */
    bool has_sieve;                       /* the account has had a Sieve script, has global ones, or has_vacation */
    bool has_vacation;                    /* the account has a vacation reply that is enabled */
    bool relayed;               /* remote, and in a domain of ours. If no alias names it, `alias` is "@domain" */
    bool suspended;             /* the account's tenant is */
    bool other_owner;           /* the address is a tenant's, and the account is not that tenant's */
    const struct dir_via *via;  /* NULL if the address reaches the target without any forward. */
    Pb__ForwardPrivacy privacy; /* Set for a remote target that has a forwarder. */
};

struct dir_resolved {
    enum dir_kind kind;
    bool no_domains;           /* there is no domain at all */
    bool missed;               /* some name or domain was looked for in vain: adding it would change the result */
    bool forwards;             /* one of the accounts has a forward */
    struct slice domain;       /* of the address, as it is stored; empty when it is not ours */
    struct slice other_domain; /* that is one with it until a rename is finished; empty: none */
    size_t name_bytes;         /* as in ReadResolveResult */
    struct dir_domain row;     /* of `domain` */
    bool list;                 /* The address leads to too many others, so no targets are returned. */
    bool has_journal;          /* A journal of `domain` applies. */
    bool personal;             /* A leaver's forward was followed. */
    struct account_id sole;    /* Set by dir_resolve if the address belongs to one account alone. */

    /* These arrays are in the arena. */
    struct dir_target *targets;
    size_t n;
    struct slice *aliases; /* that were expanded */
    size_t n_aliases;
    struct slice *nobody; /* addresses of our domains that aliases name and nobody has */
    size_t n_nobody;
    struct dir_target *forwarders; /* The accounts whose forwards were followed. */
    size_t n_forwarders;
    struct dir_target *answering; /* The forwarders that have has_vacation and are not targets. */
    size_t n_answering;
    struct slice *journal_addresses; /* As in ReadResolveResult. */
    size_t n_journal_addresses;
};

/* Store and memory errors only: an address that is none is DIR_NOT_LOCAL. */
MUST_CHECK enum err dir_resolve(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *out);
/* Replaces the result of dir_resolve for the same address. An account that forwards is a target only if its forward
 * leads back to it, or to nobody. */
MUST_CHECK enum err dir_resolve_forwarded(const struct store *s, struct arena *a, struct slice address,
                                          struct dir_resolved *io);
/* Follows aliases and forwards through up to DIR_LIST_WORK_MAX addresses. If only the forwards exceed that limit, none
 * of them is followed, so that members cannot break a list for the others. */
MUST_CHECK enum err dir_resolve_list(const struct store *s, struct arena *a, struct slice address,
                                     struct dir_resolved *out);
