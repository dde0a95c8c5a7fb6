/* Refuses to follow ids that may be row numbers. A panel's id stays with its user, but a row number passes from one
 * person to the next, and following it would hand out another person's mailbox.
 *
 * Only a salted hash that no other row has shows that an id has stayed with its user. A clear password or an unsalted
 * hash may be an initial password that several people have had. */
#include <stdlib.h>

#include "deploy/admin/verbs/import/import.h"

/* Longer ids are UUIDs, or contain a time of creation. */
#define ROW_NUMBER_BYTES_MAX 20

/* The salted hashes of all entries, sorted. */
struct salted_hashes {
    const char **list;
    size_t n;
};

static bool has_salted_hash(const struct import_entry *e)
{
    return e->password != NULL && !e->unsalted && strcmp(e->password, IMPORT_NO_PASSWORD) != 0 &&
           strcmp(e->password, IMPORT_PASSWORD_OFF) != 0;
}

static int salted_hash_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static enum err salted_hashes_collect(struct import_set *set, struct salted_hashes *out)
{
    const char **list = arena_calloc(&set->arena, set->n_entries + 1, sizeof(*list));
    size_t n = 0;
    TRY_ALLOC(list);
    for (size_t i = 0; i < set->n_entries; i++) {
        if (has_salted_hash(import_entry_at(set, i))) {
            list[n++] = import_entry_at(set, i)->password;
        }
    }
    qsort(list, n, sizeof(*list), salted_hash_order);
    *out = (struct salted_hashes){list, n};
    return OK;
}

/* Returns whether the entry has a salted hash that no other entry has. */
static bool has_own_hash(const struct salted_hashes *all, const struct import_entry *e)
{
    if (!has_salted_hash(e)) {
        return false;
    }
    const char **at = bsearch(&e->password, all->list, all->n, sizeof(*at), salted_hash_order);
    return at != NULL && (at == all->list || salted_hash_order(at - 1, at) != 0) &&
           (at + 1 == all->list + all->n || salted_hash_order(at + 1, at) != 0);
}

static enum err renumbering_refuse(struct verb *v, const struct phrase *cause)
{

    verb_code(v, "renumbered_rows");
    return verb_fail(
        v, ERR_INVAL, "file",
        CODED("import.ids_unclear reason",
              "nothing was written; %p, and the file does not show whether its ids are row numbers or identify "
              "users; if the file is a staff list, add --skip-column id; if it is a hosting panel's export, add "
              "--trust-ids"),
        NESTED(verb_safe_phrase(&v->arena, cause)));
}

/* The holder's address has another id, so the row may be the same person's under a new number. If ids have moved
 * between users, the row needs a new hash of its own. Otherwise it needs a new password or a salted hash. */
static enum err displacement_check(struct verb *v, const struct verb_import *job, const struct salted_hashes *hashes,
                                   const struct verb_import_holder *h)
{
    const struct import_entry *row = h->successor;
    enum digest_match match;
    if (h->becomes_alias || row->id == NULL || strlen(row->id) > ROW_NUMBER_BYTES_MAX) {
        return OK;
    }
    TRY(verb_import_password_match(v, job, row, h->shard, h->account, &match));
    const bool may_keep_password = match == DIGEST_SAME || (match == DIGEST_UNKNOWN && row->unsalted);
    const bool ids_moved = h->n_claims > 0 || verb_import_holder_by_id(job, h->domain, row->id, false) != NULL;
    if (ids_moved ? may_keep_password || !has_own_hash(hashes, row) : may_keep_password && !has_salted_hash(row)) {
        return renumbering_refuse(
            v, phrase_new(&v->arena, CODED("import.cause_new_id address", "%s now has another id"), h->address));
    }
    return OK;
}

enum err verb_import_renumbering_check(struct verb *v, struct verb_import *job)
{
    struct salted_hashes hashes = {.list = NULL};
    for (size_t i = 0; i < job->holders.n && !job->renames_done && !job->trusts_ids; i++) {
        const struct verb_import_holder *h = verb_import_holder_at(job, i);
        if (!h->leaves || h->was_missing) { /* A missing user can return only to its own address. */
            continue;
        }
        if (hashes.list == NULL) {
            TRY(salted_hashes_collect(&job->set, &hashes));
        }
        arena_reset(&v->arena);
        if (h->moves_to == NULL) {
            TRY(displacement_check(v, job, &hashes, h));
        } else if (!has_own_hash(&hashes, h->moves_to)) {
            return renumbering_refuse(
                v, phrase_new(&v->arena, CODED("import.cause_moved_id address holder", "%s now has the id of %s"),
                              h->moves_to->address, h->address));
        }
    }
    return OK;
}
