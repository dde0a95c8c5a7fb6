#include "proto/mail/special_use.h"

#define NAMES_MAX 16
#define INBOX_LEVEL_BYTES (sizeof("INBOX/") - 1)

/* Replicas must agree, so a change of these needs a level. */
static const char *const names[SPECIAL_USE_TRASH + 1][NAMES_MAX] = {
    [SPECIAL_USE_ARCHIVE] = {"Archive", "Archives", "Archiv", "Archivo", "Archivio"},
    [SPECIAL_USE_DRAFTS] = {"Drafts", "Draft", "Entwürfe", "Brouillons", "Borradores", "Bozze"},
    [SPECIAL_USE_JUNK] = {"Junk", "Spam", "Junk E-mail", "Junk Email", "Junk Mail", "Bulk Mail", "Junk-E-Mail",
                          "Courrier indésirable", "Indésirables", "Correo no deseado", "Posta indesiderata"},
    [SPECIAL_USE_SENT] = {"Sent", "Sent Items", "Sent Messages", "Sent Mail", "sent-mail", "Gesendet",
                          "Gesendete Elemente", "Gesendete Objekte", "Envoyés", "Éléments envoyés", "Messages envoyés",
                          "Enviados", "Elementos enviados", "Posta inviata"},
    [SPECIAL_USE_TRASH] = {"Trash", "Deleted Items", "Deleted Messages", "Deleted", "Bin", "Papierkorb",
                           "Gelöschte Elemente", "Gelöschte Objekte", "Corbeille", "Éléments supprimés", "Papelera",
                           "Elementos eliminados", "Cestino", "Posta eliminata"},
};

const char *special_use_name(uint32_t use, size_t number)
{
    if (use > SPECIAL_USE_TRASH || number >= NAMES_MAX) {
        return NULL;
    }
    return names[use][number];
}

/* The names have only letters of Latin-1. Beyond ASCII these begin with one octet, and their cases differ in one bit.
 */
static bool is_name_in_any_case(struct slice text, const char *name)
{
    bool same = text.n == strlen(name);
    for (size_t i = 0; same && i < text.n; i++) {
        const uint8_t c = (uint8_t)name[i];
        const bool is_accented = i > 0 && text.p[i - 1] == 0xc3;
        same = ascii_lower(text.p[i]) == ascii_lower(c) || (is_accented && text.p[i] == (c ^ 0x20));
    }
    return same;
}

/* Each name has three ranks: as it is, in another case, and below INBOX. */
unsigned special_use_rank(uint32_t use, struct slice path)
{
    const bool below_inbox = slice_istarts_with(path, "INBOX/") || slice_istarts_with(path, "INBOX.");
    const struct slice rest = slice_sub(path, below_inbox ? INBOX_LEVEL_BYTES : 0, path.n);
    const char *name;
    for (unsigned i = 0; (name = special_use_name(use, i)) != NULL; i++) {
        if (is_name_in_any_case(rest, name)) {
            return 3 * i + (below_inbox ? 2 : !slice_eq_str(rest, name));
        }
    }
    return SPECIAL_RANK_UNKNOWN;
}

uint32_t special_use_of_name(struct slice path)
{
    for (uint32_t use = SPECIAL_USE_NONE + 1; use <= SPECIAL_USE_TRASH; use++) {
        if (special_use_rank(use, path) != SPECIAL_RANK_UNKNOWN) {
            return use;
        }
    }
    return SPECIAL_USE_NONE;
}

bool special_use_is_trash(struct slice path, uint32_t use)
{
    return use == SPECIAL_USE_TRASH ||
           (use == SPECIAL_USE_NONE && special_use_rank(SPECIAL_USE_TRASH, path) != SPECIAL_RANK_UNKNOWN);
}

static bool choice_is_below_trash(struct special_choice *c, struct special_candidate folder)
{
    size_t levels = 1;
    for (size_t i = 0; i < folder.path.n; i++) {
        levels += folder.path.p[i] == '/';
    }
    if (c->trash_levels != 0 && levels > c->trash_levels) {
        return true;
    }
    c->trash_levels = special_use_is_trash(folder.path, folder.use) ? levels : 0;
    return false;
}

bool special_choice_offer(struct special_choice *c, struct special_candidate folder)
{
    const bool has_use = folder.use != SPECIAL_USE_NONE;
    if (choice_is_below_trash(c, folder) || folder.noselect || (has_use && folder.use != c->use)) {
        return false;
    }
    const unsigned rank = special_use_rank(c->use, folder.path);
    if (!has_use && rank == SPECIAL_RANK_UNKNOWN) {
        return false;
    }
    if (c->found && (has_use == c->has_use ? rank >= c->rank : c->has_use)) {
        return false;
    }
    c->found = true;
    c->has_use = has_use;
    c->rank = rank;
    return true;
}
