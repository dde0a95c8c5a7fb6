#include "proto/mail/outcome.h"

#define LOAD_OF_MAIL 8         /* it has a record of its own, and a trace */
#define LOAD_OF_KEYWORDS 4     /* the mailbox's table of them is read */
#define LOAD_OF_PARENTS_MAX 15 /* no mailbox lies deeper */

static size_t load_of_copy(const Pb__OutcomeCopy *copy)
{
    size_t load = 1;
    for (const char *p = copy->mailbox; copy->create && *p != '\0' && load <= LOAD_OF_PARENTS_MAX; p++) {
        load += *p == '/';
    }
    if (copy->n_keywords > 0) {
        load += LOAD_OF_KEYWORDS;
    }
    return load;
}

static size_t load_of_branch(const Pb__Outcome *o)
{
    if (o == NULL) {
        return 0;
    }
    size_t load = o->n_dup_records;
    for (size_t i = 0; i < o->n_copies; i++) {
        load += load_of_copy(o->copies[i]);
    }
    for (size_t i = 0; i < o->n_mails; i++) {
        load += LOAD_OF_MAIL + o->mails[i]->n_parcels;
    }
    return load;
}

size_t outcome_load(const Pb__Outcome *o)
{
    const Pb__Outcome *branches[] = {o, o->beyond, o->otherwise, NULL};
    size_t most = 0;
    if (o->otherwise != NULL) {
        branches[3] = o->otherwise->beyond;
    }
    for (size_t i = 0; i < sizeof(branches) / sizeof(branches[0]); i++) {
        size_t load = load_of_branch(branches[i]);
        if (load > most) {
            most = load;
        }
    }
    return most;
}
