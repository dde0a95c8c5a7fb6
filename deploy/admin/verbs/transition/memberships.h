/* Finds the aliases and forwards that have an address among their targets, and takes the address off them. An alias is
 * ignored if its domain has another owner than the address, or if the request declares that alias itself. The functions
 * reset the arena, unless they say otherwise. */
#pragma once

#include "deploy/admin/verbs/aliases/targets.h"
#include "deploy/admin/verbs/transition/address_use.h"
#include "proto/base/hmap.h"

struct verb_name_list {
    struct hmap_node node;
    const struct verb_name_list *next;
    const char *text;
};

struct verb_memberships {
    struct arena names; /* Holds the lists, because the verb's arena is reset. */
    uint64_t tenant;
    struct detail_delimiters delimiters;
    const char *user;
    /* The user's own aliases, which lead only to the user, with the outermost first. The user is the last entry. */
    const struct verb_name_list *leaving;
    /* The other aliases with a target that stands for one of those addresses. */
    const struct verb_name_list *found;
    struct hmap leaving_index; /* The entries of `leaving`, by their local parts. */
    struct hmap found_index;   /* The entries of `found`, by their addresses. */
};

/* Finds the aliases, and changes nothing. `io` begins zeroed, and must be closed after a failure too. */
MUST_CHECK enum err verb_memberships_open(struct verb *v, const char *address, struct verb_memberships *io);
void verb_memberships_close(struct verb_memberships *s);
/* Sets *out to whether the target stands for the user or an own alias. It does not reset the arena. */
MUST_CHECK enum err verb_memberships_is_own(struct verb *v, const struct verb_memberships *s, const char *target,
                                            bool *out);

enum verb_membership_kind { MEMBERSHIP_OWN, MEMBERSHIP_LIST, MEMBERSHIP_FORWARD, MEMBERSHIP_CATCH_ALL };

/* An alias that names the user, or one of the user's own aliases. */
struct verb_membership {
    const struct verb_memberships *search;
    const char *alias;
    struct verb_targets targets; /* In the verb's arena. */
    enum verb_membership_kind kind;
    uint64_t forwarder; /* The account whose forward this is, or 0. */
    bool has_others;    /* The alias has a target besides the user and itself. */
};

MUST_CHECK enum err verb_membership_read(struct verb *v, const struct verb_memberships *s, const char *alias,
                                         struct verb_membership *out);
/* Takes the user off the alias. An alias without other targets is removed, and the rights to send from it end. */
MUST_CHECK enum err verb_membership_end(struct verb *v, struct verb_membership *m);

/* Visits the other aliases, and then the own ones from the outermost to the innermost. In this order, a run that is
 * repeated after some removals still finds the rest. */
typedef enum err (*verb_membership_visit)(struct verb *v, struct verb_membership *m, void *user);
MUST_CHECK enum err verb_memberships_visit(struct verb *v, const struct verb_memberships *s,
                                           verb_membership_visit visit, void *user);
