/* The cells of a staff list, as offices keep it and as Microsoft 365 and Google Workspace export it. */
#include "deploy/admin/account_files/reader.h"

#define ADDRESSLESS_NOTES_MAX 100
/* Letters beyond ASCII are not compared: "gelöscht" is "gelscht". */
#define GONE_WORDS                                                                                                     \
    "archived blocked deactivated deleted former left notactive retired terminated inactif archiviert ausgeschieden "  \
    "ausgetreten blockiert deaktiviert ehemalig gelscht inaktiv nichtaktiv "
#define EMPLOYED_WORDS                                                                                                 \
    "current employed fulltime parttime onleave maternityleave parentalleave actif aktiviert angestellt azubi "        \
    "beschftigt elternzeit minijob mutterschutz teilzeit vollzeit "

static bool contains(struct slice text, struct slice part)
{
    return part.n == 0 || (text.n > 0 && memmem(text.p, text.n, part.p, part.n) != NULL);
}

/* Beside "Vorname" alone, "Name" is the last name, unless it has the first name as a word. */
static bool is_whole_name(struct slice name, struct slice first)
{
    return contains(name, first) && slice_find(name, ' ') < name.n;
}

/* Line breaks and runs of spaces become one space. */
static struct slice spaces_squeeze(char *text)
{
    size_t n = 0;
    for (const char *p = text; *p != '\0'; p++) {
        if (strchr(" \t\n", *p) == NULL) {
            text[n++] = *p;
        } else if (n > 0 && text[n - 1] != ' ') {
            text[n++] = ' ';
        }
    }
    return import_trim(slice_make(text, n));
}

static enum err name_compose(struct import_set *s, struct import_row *io)
{
    struct slice *name = &io->cells[FIELD_OF(PROPERTY_NAME)];
    struct slice first = io->cells[FIELD_FIRST_NAME];
    struct slice rest = io->cells[FIELD_LAST_NAME];
    if (name->n > 0 && (rest.n > 0 || is_whole_name(*name, first))) {
        first.n = 0;
    }
    first = import_or(first, slice_str(""));
    rest = import_or(*name, import_or(rest, slice_str("")));
    char *text =
        arena_printf(&s->scratch, "%.*s %.*s", (int)first.n, (const char *)first.p, (int)rest.n, (const char *)rest.p);
    TRY_ALLOC(text);
    *name = spaces_squeeze(text);
    return OK;
}

/* --- cells that stand for nothing --- */

/* Google hides every password as "****". A single "*" means a user without a password, unless users are invited. */
static bool is_password_placeholder(const struct import_set *s, struct slice text)
{
    size_t marks = 0;
    while (marks < text.n && (text.p[marks] == '*' || text.p[marks] == '!')) {
        marks++;
    }
    if (slice_eq_str(text, IMPORT_NO_PASSWORD)) {
        return s->options.invites;
    }
    return marks == text.n || import_staff_is_placeholder(text);
}

static bool holds_addresses(enum import_field field)
{
    return field == FIELD_ADDRESS || field == FIELD_ALIASES || field == FIELD_TARGETS ||
           (field >= FIELD_PRINCIPAL && field <= FIELD_FORWARD);
}

static bool cell_is_placeholder(const struct import_set *s, enum import_field field, struct slice cell)
{
    if (import_is_password(field)) {
        return is_password_placeholder(s, import_trim(cell));
    }
    return import_staff_is_placeholder(cell) || (holds_addresses(field) && import_staff_says_none(cell));
}

static void placeholders_clear(const struct import_set *s, struct import_row *io)
{
    for (enum import_field field = FIELD_ADDRESS; field < FIELD_N; field++) {
        if (cell_is_placeholder(s, field, io->cells[field])) {
            io->cells[field].n = 0;
        }
    }
}

/* --- states --- */

/* Replaces the words of personnel records with those that every table may have. Other words stay, and are refused. */
static void states_translate(struct slice cells[FIELD_N])
{
    struct slice *disabled = &cells[FIELD_OF(PROPERTY_DISABLED)];
    if (import_letters_among(cells[FIELD_ACTIVE], GONE_WORDS)) {
        cells[FIELD_ACTIVE] = slice_str("inactive");
    } else if (import_letters_among(cells[FIELD_ACTIVE], EMPLOYED_WORDS)) {
        cells[FIELD_ACTIVE] = slice_str("active");
    }
    if (slice_ieq_str(*disabled, "x") || import_letters_among(*disabled, GONE_WORDS)) {
        *disabled = slice_str("yes");
    }
    if (cells[FIELD_ARCHIVED].n > 0 && !slice_iamong(cells[FIELD_ARCHIVED], "0 false no n nein falsch ")) {
        cells[FIELD_ACTIVE].n = 0;
        *disabled = slice_str("yes");
    }
}

/* --- the row --- */

/* It comes after name_compose. */
static enum err forward_take(struct import_set *s, struct import_row *io)
{
    struct slice *cells = io->cells;
    const struct slice forward = cells[FIELD_FORWARD];
    const struct slice targets = import_or(cells[FIELD_TARGETS], slice_str(""));
    if (forward.n == 0) {
        return OK;
    }
    const char *both = arena_printf(&s->scratch, "%.*s %.*s", (int)targets.n, (const char *)targets.p, (int)forward.n,
                                    (const char *)forward.p);
    TRY_ALLOC(both);
    cells[FIELD_TARGETS] = slice_str(both);
    io->is_person = s->options.invites && (cells[FIELD_OF(PROPERTY_NAME)].n > 0 || cells[FIELD_PRIVATE].n > 0);
    return OK;
}

/* Lists have headings, totals, and people who need no mailbox. */
static enum err addressless_row_note(struct import_set *s, uint32_t line)
{
    if (++s->n_without_address > ADDRESSLESS_NOTES_MAX) {
        return OK;
    }
    return import_note(s, line, CODED("import.row_without_address", "the row has no address, and is left out"));
}

enum err import_staff_row_add(struct import_set *s, struct import_row *io)
{
    struct slice *cells = io->cells;
    struct slice microsoft;
    if (contains(cells[FIELD_PRINCIPAL], slice_str("#EXT#"))) {
        return import_note(s, io->line, CODED("import.guest", "a guest user of Microsoft 365 is left out"));
    }
    placeholders_clear(s, io);
    TRY(import_staff_addresses_choose(s, io, &microsoft));
    if (microsoft.n > 0) {
        return import_note(s, io->line,
                           CODED("import.microsoft address",
                                 "%s is left out, because only Microsoft can receive mail for that address"),
                           import_shown(s, microsoft));
    }
    TRY(name_compose(s, io));
    TRY(forward_take(s, io));
    if (cells[FIELD_ADDRESS].n + cells[FIELD_USER].n == 0 &&
        (cells[FIELD_ALIASES].n == 0 || cells[FIELD_TARGETS].n == 0)) {
        return addressless_row_note(s, io->line);
    }
    if (cells[FIELD_PROXIES].n > 0 && import_find_any(cells[FIELD_PROXIES], ":@") == cells[FIELD_PROXIES].n &&
        !slice_eq_str(cells[FIELD_PROXIES], "[]")) {
        TRY(import_note(s, io->line, CODED("import.no_list value", "%s is not a list of addresses, and is ignored"),
                        import_shown(s, cells[FIELD_PROXIES])));
    }
    states_translate(cells);
    return import_row_add(s, io);
}

enum err import_staff_finish(struct import_set *s)
{
    if (s->n_without_address > 0 && s->n_entries == 0 && s->n_bad == 0) {
        return import_bad(s, 0, CODED("import.no_addresses", "no row has an address"));
    }
    if (s->n_without_address > ADDRESSLESS_NOTES_MAX) {
        return import_note(s, 0, CODED("import.rows_without_address rows", "rows without an address are left out: %zu"),
                           s->n_without_address);
    }
    return OK;
}
