/* Recognises a staff list that is imported with a panel's options. A panel's id stays with its user, but the row
 * numbers of a staff list pass from one person to the next, and following them would hand out other people's mailboxes.
 *
 * A person's name or password shows whether the person has gone with the id, or has stayed at the address. If neither
 * shows it, a file with clear passwords is refused, and a file with hashes counts as a panel's. The manual lists the
 * cases (deploy/docs/operating/import.md, "Row numbers are not ids"). */
#include <stdlib.h>

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/import/import.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define DECIMAL_DIGITS "0123456789"

/* --- the file --- */

struct numbering {
    bool consecutive;       /* The ids are consecutive numbers, in any order. */
    const char **passwords; /* The clear passwords of all entries, sorted. */
    size_t n_passwords;
};

/* Reports whether the id is a number such as "7", "7.", "MA-007" or "2.7". The last group of digits counts. */
static bool id_is_number(const char *id, uint64_t *out)
{
    if (id == NULL) {
        return false;
    }
    const char *digits = id + strcspn(id, DECIMAL_DIGITS);
    size_t n = strspn(digits, DECIMAL_DIGITS);
    if (digits[n] != '\0' && strchr(".-/", digits[n]) != NULL && strspn(digits + n + 1, DECIMAL_DIGITS) > 0) {
        digits += n + 1;
        n = strspn(digits, DECIMAL_DIGITS);
    }
    return strpbrk(digits + n, DECIMAL_DIGITS) == NULL && slice_u64(slice_make(digits, n), out) == OK;
}

static bool ids_are_consecutive(const struct import_set *set)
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

static int password_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static enum err numbering_read(struct import_set *set, struct numbering *out)
{
    const char **passwords = arena_calloc(&set->arena, set->n_entries + 1, sizeof(*passwords));
    size_t n = 0;
    TRY_ALLOC(passwords);
    for (size_t i = 0; i < set->n_entries; i++) {
        if (import_entry_at(set, i)->clear) {
            passwords[n++] = import_entry_at(set, i)->password;
        }
    }
    qsort(passwords, n, sizeof(*passwords), password_order);
    *out = (struct numbering){ids_are_consecutive(set), passwords, n};
    return OK;
}

/* Reports whether the entry's password identifies nobody, because another entry has it too or it is only a mark. */
static bool password_is_common(const struct numbering *file, const struct import_entry *e)
{
    if (!e->clear) {
        return true;
    }
    const char **at = bsearch(&e->password, file->passwords, file->n_passwords, sizeof(*at), password_order);
    return (at > file->passwords && password_order(at - 1, at) == 0) ||
           (at + 1 < file->passwords + file->n_passwords && password_order(at + 1, at) == 0);
}

/* An office writes no hashes. A list can have the mark of a missing password, because "****" is read as that. */
static bool has_panel_password(const struct import_set *set, const struct import_entry *e)
{
    if (e->password == NULL || e->clear) {
        return false;
    }
    return !set->has_office_header || strcmp(e->password, IMPORT_NO_PASSWORD) != 0;
}

/* --- names --- */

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

static bool name_has_word(const char *name, struct slice word)
{
    for (struct slice rest = slice_str(name); rest.n > 0;) {
        if (slice_ieq(word, piece_take(&rest, ' '))) {
            return true;
        }
    }
    return false;
}

/* Reports whether the new name has every word of the old one. */
static bool name_is_kept(const char *old_name, const char *new_name)
{
    for (struct slice words = slice_str(old_name); words.n > 0;) {
        if (!name_has_word(new_name, piece_take(&words, ' '))) {
            return false;
        }
    }
    return old_name[0] != '\0';
}

/* A person who marries keeps a part of the name, so only names without a common word count as two people. */
bool verb_import_is_other_person(const char *name, const char *other)
{
    for (struct slice words = slice_str(name); words.n > 0;) {
        if (name_has_word(other, piece_take(&words, ' '))) {
            return false;
        }
    }
    return name[0] != '\0' && other[0] != '\0';
}

/* --- one holder --- */

/* What the file shows about a holder whose id is at another address, or whose address has another id. */
struct id_change {
    const struct verb_import_holder *holder;
    const struct import_entry *successor;      /* The user's row at the holder's address. May be NULL. */
    const struct verb_import_holder *occupant; /* The present user at the address that has the id. May be NULL. */
    bool name_goes, password_goes;             /* The row with the id has the holder's name, or password. */
    bool name_stays, password_stays;           /* One of the two addresses keeps its user's name, or password. */
    bool name_differs;                         /* The row with the id has an entirely different name. */
};

static enum err id_change_compare_names(struct verb *v, struct id_change *io)
{
    const char *row_name = entry_person(io->holder->moves_to);
    const char *name;
    const char *occupant_name;
    TRY(holder_person_read(v, io->holder, &name));
    TRY(holder_person_read(v, io->occupant, &occupant_name));
    io->name_stays = is_same_person(name, entry_person(io->successor)) || is_same_person(occupant_name, row_name);
    io->name_goes = !io->name_stays && name_is_kept(name, row_name);
    io->name_differs = verb_import_is_other_person(name, row_name);
    return OK;
}

/* Sets *io_stays if the entry may have the user's password. If the user has chosen a password since the last import,
 * the entry may still have the earlier one. */
static enum err password_stay_check(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                    const struct verb_import_holder *user, bool *io_stays)
{
    enum digest_match match;
    if (e == NULL || user == NULL) {
        return OK;
    }
    TRY(verb_import_password_match(v, job, e, user->shard, user->account, &match));
    if (match == DIGEST_SAME || (match == DIGEST_UNKNOWN && e->clear)) {
        *io_stays = true;
    }
    return OK;
}

static enum err id_change_read(struct verb *v, const struct verb_import *job, const struct verb_import_holder *h,
                               struct id_change *out)
{
    struct id_change c = {.holder = h, .successor = h->becomes_alias ? NULL : h->successor};
    if (h->moves_to != NULL && h->moves_to != h->successor) {
        enum digest_match match;
        TRY(verb_import_password_match(v, job, h->moves_to, h->shard, h->account, &match));
        c.password_goes = match == DIGEST_SAME && h->moves_to->password != NULL;
        c.occupant = verb_import_holder_find(job, h->moves_to->address);
    }
    TRY(password_stay_check(v, job, c.successor, h, &c.password_stays));
    TRY(password_stay_check(v, job, h->moves_to, c.occupant, &c.password_stays));
    TRY(id_change_compare_names(v, &c));
    *out = c;
    return OK;
}

/* The holder's id is at another address. Reports whether an office can have caused that by editing its list. */
static bool moved_id_is_doubtful(const struct import_set *set, const struct numbering *file, const struct id_change *c)
{
    const struct import_entry *row = c->holder->moves_to;
    const bool numbered_sheet = set->has_office_header && file->consecutive;
    if (c->name_goes) {
        return false;
    }
    if (has_panel_password(set, row)) { /* Only rows that have shifted are doubted, in case one hash was pasted in. */
        const bool swapped =
            c->password_goes && c->successor != NULL && c->occupant != NULL && c->occupant->moves_to == c->successor;
        return c->password_stays && (c->name_stays || (numbered_sheet && !swapped));
    }
    if (c->name_stays || c->password_stays) {
        return true;
    }
    if (!c->password_goes) { /* Nobody is renamed, but the mailbox at either address would be displaced. */
        return file->consecutive && (c->successor != NULL || c->occupant != NULL);
    }
    /* A new person may have been written into a leaver's row. */
    if (password_is_common(file, row)) {
        return c->name_differs || (numbered_sheet && c->successor == NULL && c->occupant == NULL);
    }
    return c->name_differs && file->consecutive;
}

/* The holder's id is gone, and its address has another one. Reports whether the row may only have a new number. */
static bool replaced_id_is_doubtful(const struct import_set *set, const struct numbering *file,
                                    const struct id_change *c)
{
    uint64_t number;
    return c->successor != NULL && id_is_number(c->successor->id, &number) && set->has_office_header &&
           !has_panel_password(set, c->successor) && c->password_stays && (c->name_stays || file->consecutive);
}

static enum err renumbering_refuse(struct verb *v, const char *sign)
{
    TRY_ALLOC(sign);
    verb_code(v, "renumbered_rows");
    return verb_fail(
        v, ERR_INVAL, "file",
        "nothing was written; %s, which suggests that the file's ids are row numbers and do not identify users; if the "
        "file is a staff list, add --skip-column id; if it is a hosting panel's export, add --trust-ids",
        verb_safe(&v->arena, sign));
}

static enum err holder_numbering_check(struct verb *v, const struct verb_import *job, const struct numbering *file,
                                       const struct verb_import_holder *h)
{
    struct id_change c;
    arena_reset(&v->arena);
    TRY(id_change_read(v, job, h, &c));
    if (h->moves_to != NULL && !h->was_missing) {
        if (moved_id_is_doubtful(&job->set, file, &c)) {
            return renumbering_refuse(
                v, arena_printf(&v->arena, "%s now has the id of %s", h->moves_to->address, h->address));
        }
    } else if (replaced_id_is_doubtful(&job->set, file, &c)) {
        return renumbering_refuse(v, arena_printf(&v->arena, "%s now has another id", h->address));
    }
    return OK;
}

static bool holder_has_new_number(const struct verb_import_holder *h)
{
    uint64_t number;
    return h->exists && h->moves_to != h->successor && (h->successor != NULL || !h->was_missing) &&
           id_is_number(h->id, &number);
}

enum err verb_import_renumbering_check(struct verb *v, struct verb_import *job)
{
    struct numbering file = {.passwords = NULL};
    for (size_t i = 0; i < job->holders.n && !job->renames_done && !job->trusts_ids; i++) {
        const struct verb_import_holder *h = verb_import_holder_at(job, i);
        if (!holder_has_new_number(h)) {
            continue;
        }
        if (file.passwords == NULL) {
            TRY(numbering_read(&job->set, &file));
        }
        TRY(holder_numbering_check(v, job, &file, h));
    }
    return OK;
}
