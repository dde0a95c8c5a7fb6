#include "storage/method/session_rows.h"

#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

/* Leaves the row without a text, for rows_compact. */
static void row_end(struct session_rows *rows, struct session_row *row)
{
    if (row->text != NULL) {
        rows->bytes -= sizeof(*row) + row->text_bytes;
        mem_free(row->text);
        row->text = NULL;
    }
}

static void rows_compact(struct session_rows *rows, size_t from)
{
    size_t n = from;
    for (size_t i = from; i < rows->n; i++) {
        if (rows->at[i].text != NULL) {
            rows->at[n++] = rows->at[i];
        }
    }
    rows->n = n;
}

void session_rows_fini(struct session_rows *rows)
{
    for (size_t i = 0; i < rows->n; i++) {
        mem_free(rows->at[i].text);
    }
    mem_free(rows->at);
    *rows = (struct session_rows){.at = NULL};
}

size_t session_rows_find(const struct session_rows *rows, uint64_t number)
{
    size_t low = 0;
    for (size_t high = rows->n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (rows->at[middle].number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static enum err row_fill(struct session_row *row, const Pb__SessionRow *s, uint64_t now_ms)
{
    const char *const parts[] = {s->user, s->protocol, s->address, s->tls, s->master};
    size_t bytes = strlen(s->user) + strlen(s->protocol) + strlen(s->address) + strlen(s->tls) + strlen(s->master) + 5;
    char *at = mem_alloc(bytes);
    TRY_ALLOC(at);
    *row = (struct session_row){.text_bytes = (uint32_t)bytes,
                                .account = {s->account},
                                .version = s->version,
                                .began_ms = now_ms - s->age_ms,
                                .text = at};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        at = stpcpy(at, parts[i]) + 1;
    }
    return OK;
}

/* Makes room for n rows at a place, and zeroes them. */
static enum err rows_open(struct session_rows *rows, size_t place, size_t n)
{
    if (rows->n + n > rows->room) {
        size_t room = size_max(rows->n + n, 2 * rows->room);
        struct session_row *grown = mem_realloc(rows->at, room * sizeof(*grown));
        TRY_ALLOC(grown);
        rows->at = grown;
        rows->room = room;
    }
    memmove(rows->at + place + n, rows->at + place, (rows->n - place) * sizeof(rows->at[0]));
    memset(rows->at + place, 0, n * sizeof(rows->at[0]));
    rows->n += n;
    return OK;
}

enum err session_rows_add(struct session_rows *rows, uint32_t first, Pb__SessionRow *const *sessions, size_t n,
                          uint64_t now_ms)
{
    size_t place = session_rows_find(rows, first);
    if (n > 0) {
        TRY(rows_open(rows, place, n));
    }
    for (size_t i = 0; i < n; i++) {
        struct session_row *row = &rows->at[place + i];
        TRY(row_fill(row, sessions[i], now_ms));
        row->number = first + (uint32_t)i;
        rows->bytes += sizeof(*row) + row->text_bytes;
    }
    return OK;
}

void session_rows_remove_range(struct session_rows *rows, uint64_t from, uint64_t to)
{
    size_t first = session_rows_find(rows, from);
    for (size_t i = first; i < rows->n && rows->at[i].number < to; i++) {
        row_end(rows, &rows->at[i]);
    }
    rows_compact(rows, first);
}

void session_rows_remove(struct session_rows *rows, const uint32_t *numbers, size_t n)
{
    size_t first = rows->n;
    for (size_t k = 0; k < n; k++) {
        size_t i = session_rows_find(rows, numbers[k]);
        if (i < rows->n && rows->at[i].number == numbers[k]) {
            row_end(rows, &rows->at[i]);
            first = size_min(first, i);
        }
    }
    rows_compact(rows, first);
}

static char *text_next(char *text)
{
    return text + strlen(text) + 1;
}

Pb__SessionRow session_row_show(const struct session_row *row, uint64_t now_ms)
{
    Pb__SessionRow shown = PB__SESSION_ROW__INIT;
    shown.account = row->account.v;
    shown.version = row->version;
    shown.age_ms = now_ms - row->began_ms;
    shown.user = row->text;
    shown.protocol = text_next(shown.user);
    shown.address = text_next(shown.protocol);
    shown.tls = text_next(shown.address);
    shown.master = text_next(shown.tls);
    return shown;
}
