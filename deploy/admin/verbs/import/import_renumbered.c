/* Recognises a staff list that is imported with a panel's options. A panel's id stays with its user, but the row
 * numbers of a staff list pass from one person to the next, and following them would hand out other people's mailboxes.
 */
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/import/import.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define DECIMAL_DIGITS "0123456789"

/* Reports whether the id has exactly one number, as "7", "7." and "MA-007" do. */
static bool id_is_number(const char *id, uint64_t *out)
{
    if (id == NULL) {
        return false;
    }
    const char *digits = id + strcspn(id, DECIMAL_DIGITS);
    const size_t n = strspn(digits, DECIMAL_DIGITS);
    return strpbrk(digits + n, DECIMAL_DIGITS) == NULL && slice_u64(slice_make(digits, n), out) == OK;
}

/* Reports whether the file's ids are consecutive numbers, in any order. */
static bool ids_number_the_rows(const struct import_set *set)
{
    uint64_t lowest = UINT64_MAX;
    uint64_t highest = 0;
    size_t n = 0;
    for (size_t i = 0; i < set->n_entries; i++) {
        uint64_t number;
        if (id_is_number(import_entry_at(set, i)->id, &number)) {
            lowest = u64_min(lowest, number);
            highest = u64_max(highest, number);
            n++;
        }
    }
    return n > 0 && highest - lowest == n - 1;
}

/* Returns the person's name in the entry, or "". The entry may be NULL. */
static const char *entry_person(const struct import_entry *e)
{
    if (e != NULL && e->values[PROPERTY_NAME].n > 0) {
        return e->values[PROPERTY_NAME].texts[0];
    }
    return "";
}

/* Reads the name that is stored for the holder, or "". The holder may be NULL. */
static enum err holder_person_read(struct verb *v, const struct verb_import_holder *h, const char **out)
{
    Pb__Setting *stored = NULL;
    if (h != NULL) {
        TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DISPLAY_NAME, h->name, &stored));
    }
    *out = stored != NULL ? stored->display_name->text : "";
    return OK;
}

static bool is_same_person(const char *name, const char *other)
{
    return name[0] != '\0' && strcmp(name, other) == 0;
}

/* A person who marries keeps a part of the name, so only names without a common word count as two people. */
bool verb_import_is_other_person(const char *name, const char *other)
{
    for (struct slice words = slice_str(name); words.n > 0;) {
        const struct slice word = piece_take(&words, ' ');
        for (struct slice rest = slice_str(other); rest.n > 0;) {
            if (slice_ieq(word, piece_take(&rest, ' '))) {
                return false;
            }
        }
    }
    return name[0] != '\0' && other[0] != '\0';
}

/* The file has the holder's id at another address. That is a rename if the holder's name has gone with the id, and a
 * row number if the person at either address has stayed there. Weaker signs count only with consecutive ids. */
static enum err holder_is_renumbered(struct verb *v, const struct verb_import *job, const struct verb_import_holder *h,
                                     bool consecutive, bool *out)
{
    const struct verb_import_holder *occupant = verb_import_holder_find(job, h->moves_to->address);
    const char *row_name = entry_person(h->moves_to);
    const char *name;
    const char *occupant_name;
    enum digest_match password;
    arena_reset(&v->arena);
    TRY(holder_person_read(v, h, &name));
    TRY(holder_person_read(v, occupant, &occupant_name));
    const bool stayed = is_same_person(name, entry_person(h->successor)) || is_same_person(occupant_name, row_name);
    const bool sheet_shifted = job->set.has_office_header && (h->successor != NULL || occupant != NULL);
    /* A panel may give a deleted user's id to a new one, who has another password and so gets an empty mailbox. */
    TRY(verb_import_password_match(v, job, h->moves_to, h->shard, h->account, &password));
    const bool row_replaced = password == DIGEST_SAME && verb_import_is_other_person(name, row_name);
    *out = !is_same_person(name, row_name) && (stayed || (consecutive && (sheet_shifted || row_replaced)));
    return OK;
}

enum err verb_import_renumbering_check(struct verb *v, const struct verb_import *job)
{
    const bool consecutive = ids_number_the_rows(&job->set);
    for (size_t i = 0; i < job->holders.n && !job->renames_done; i++) {
        const struct verb_import_holder *h = verb_import_holder_at(job, i);
        uint64_t number;
        bool renumbered;
        if (h->moves_to == NULL || h->moves_to == h->successor || h->was_missing || !h->exists ||
            !id_is_number(h->id, &number)) {
            continue;
        }
        TRY(holder_is_renumbered(v, job, h, consecutive, &renumbered));
        if (renumbered) {
            verb_code(v, "renumbered_rows");
            return verb_fail(v, ERR_INVAL, "file",
                             "nothing was written; the ids seem to number the rows of a staff list, since %s now has "
                             "the id of %s; import it with --skip-column id",
                             verb_safe(&v->arena, h->moves_to->address), verb_safe(&v->arena, h->address));
        }
    }
    return OK;
}
