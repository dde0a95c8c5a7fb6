#include "deploy/admin/migration/job/passwords.h"

#include <stdlib.h>

#include "proto/base/bom.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define FILE_BYTES_MAX ((size_t)1 << 30)

struct password_entry {
    struct slice name;
    struct slice password;
    size_t line;
};

struct passwords passwords_make(void)
{
    return (struct passwords){.text = {.limit_bytes = FILE_BYTES_MAX}, .entries = {.limit_bytes = SIZE_MAX / 2}};
}

void passwords_fini(struct passwords *p)
{
    buf_wipe(&p->text);
    buf_fini(&p->entries);
}

static int entry_names_compare(const void *left, const void *right)
{
    const struct slice a = ((const struct password_entry *)left)->name;
    const struct slice b = ((const struct password_entry *)right)->name;
    for (size_t i = 0; i < size_min(a.n, b.n); i++) {
        if (ascii_lower(a.p[i]) != ascii_lower(b.p[i])) {
            return ascii_lower(a.p[i]) - ascii_lower(b.p[i]);
        }
    }
    return (a.n > b.n) - (a.n < b.n);
}

/* The password is all that follows the first colon, with its spaces. */
static enum err line_take(struct passwords *p, struct slice line, size_t number, struct buf *why)
{
    line.n -= line.n > 0 && line.p[line.n - 1] == '\r';
    if (slice_trim(line).n == 0 || line.p[0] == '#') {
        return OK;
    }
    struct password_entry entry = {.password = line, .line = number};
    entry.name = piece_take(&entry.password, ':');
    if (entry.name.n == 0 || entry.password.n == 0 || slice_find(line, '\0') < line.n) {
        return EXPLAIN(why, ERR_INVAL, "--passwords: line %zu must have the form ADDRESS:PASSWORD", number);
    }
    return buf_append(&p->entries, &entry, sizeof(entry));
}

enum err passwords_parse(struct passwords *p, struct buf *why)
{
    struct slice rest = buf_slice(&p->text);
    rest = bom_skip(rest);
    for (size_t number = 1; rest.n > 0; number++) {
        TRY(line_take(p, piece_cut(&rest, '\n'), number, why));
    }
    struct password_entry *all = (struct password_entry *)(uintptr_t)buf_slice(&p->entries).p;
    const size_t n = p->entries.len / sizeof(*all);
    if (n == 0) {
        return EXPLAIN(why, ERR_INVAL,
                       "--passwords: the file has no password; each line must have the form ADDRESS:PASSWORD");
    }
    qsort(all, n, sizeof(*all), entry_names_compare);
    for (size_t i = 1; i < n; i++) {
        if (entry_names_compare(&all[i - 1], &all[i]) == 0) {
            return EXPLAIN(why, ERR_INVAL, "--passwords: the lines %zu and %zu name the same user",
                           size_min(all[i - 1].line, all[i].line), size_max(all[i - 1].line, all[i].line));
        }
    }
    return OK;
}

struct slice passwords_find(const struct passwords *p, const char *name)
{
    const struct password_entry key = {.name = slice_str(name)};
    const struct password_entry *found = NULL;
    if (p->entries.len > 0) {
        found = bsearch(&key, buf_slice(&p->entries).p, p->entries.len / sizeof(key), sizeof(key), entry_names_compare);
    }
    return found != NULL ? found->password : slice_str("");
}
