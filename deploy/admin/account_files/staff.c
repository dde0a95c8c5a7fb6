/* The cells of a staff list, as offices keep it and as Microsoft 365 and Google Workspace export it. */
#include "deploy/admin/account_files/reader.h"
#include "proto/message/mail_address.h"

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

enum err import_staff_row_add(struct import_set *s, struct import_row *io)
{
    struct slice *cells = io->cells;
    if (contains(cells[FIELD_PRINCIPAL], slice_str("#EXT#"))) {
        return import_note(s, io->line, "a guest of Microsoft 365 is left out");
    }
    if (!mail_address_has_at(cells[FIELD_USER])) {
        cells[FIELD_ADDRESS] = import_or(cells[FIELD_ADDRESS], cells[FIELD_PRINCIPAL]);
    }
    if (slice_eq_str(import_trim(cells[FIELD_PASSWORD]), "****")) { /* as Google hides it */
        cells[FIELD_PASSWORD].n = 0;
    }
    TRY(name_compose(s, io));
    return import_row_add(s, io);
}
