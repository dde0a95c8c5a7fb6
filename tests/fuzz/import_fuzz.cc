/* A file of accounts, behind a byte that picks the format and the options. What is read without a problem comes back
 * the same from each format that can hold it. */
#include <initializer_list>

extern "C" {
#include "deploy/admin/account_files/export.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

namespace
{

void read_back(enum import_format format, const struct import_entry *e, bool as_user)
{
    SCOPED_BUF(file, 1 << 20);
    struct import_options options = {};
    options.format = format;
    ASSERT(export_head({format, PROPERTIES_ALL, true}, &file) == OK);
    if ((as_user ? export_user({format, PROPERTIES_ALL, true}, e, &file)
                 : export_alias({format, PROPERTIES_ALL, true}, e, &file)) != OK) {
        return;
    }
    SCOPED(import_set_fini) struct import_set again;
    import_set_init(&again, &options);
    ASSERT(import_read(&again, &file) == OK && again.n_bad == 0 && again.n_entries == 1);
    const struct import_entry *back = import_entry_at(&again, 0);
    if (as_user) {
        unsigned written = export_properties(format) & ~PROPERTIES_MERGED;
        PROPERTY_FOREACH (p, written) {
            const struct property_value had = e->values[p->id];
            ASSERT(property_same(p, back->values[p->id], had) || (!property_has_texts(p) && had.number > INT64_MAX));
        }
        ASSERT(strcmp(back->password, e->password) == 0);
        ASSERT(e->rules == nullptr ? back->rules == nullptr : strcmp(back->rules, e->rules) == 0);
        return;
    }
    ASSERT(back->n_targets == e->n_targets);
    for (size_t i = 0; i < e->n_targets; i++) {
        ASSERT(strcmp(back->targets[i], e->targets[i]) == 0);
    }
}

/* As a list, the same bytes give items that have a domain and no spaces. */
void read_as_list(const uint8_t *data, size_t size)
{
    struct import_options options = {};
    struct import_list list = {};
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED(import_set_fini) struct import_set set;
    import_set_init(&set, &options);
    ASSERT(buf_append(&file, data, size) == OK && import_list_read(&set, import_item_sender, &file, &list) == OK);
    for (size_t i = 0; i < list.n; i++) {
        ASSERT(strchr(list.items[i], '@') != nullptr && strpbrk(list.items[i], " \t\n") == nullptr);
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    read_as_list(data + 1, size - 1);
    struct import_options options = {};
    options.format = static_cast<enum import_format>((data[0] & 7) % (IMPORT_ALIASES + 1));
    options.domain = (data[0] & 8) != 0 ? "a.test" : nullptr;
    options.staff = (data[0] & 64) != 0;
    options.invites = options.staff;
    const uint32_t skipped_line = 3;
    char second[] = "2";
    char *const skipped_column = second;
    if ((data[0] & 32) != 0) {
        options.skip_lines = &skipped_line;
        options.skip_columns = &skipped_column;
        options.n_skip_lines = options.n_skip_columns = 1;
    }
    options.scheme = (data[0] & 16) != 0 ? "PLAIN" : nullptr;
    options.plain_passwords = options.scheme != nullptr && options.domain != nullptr;
    options.columns = (data[0] & 128) != 0 ? "address,password,quota_mb" : nullptr;
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED(import_set_fini) struct import_set set;
    import_set_init(&set, &options);
    ASSERT(buf_append(&file, data + 1, size - 1) == OK && import_read(&set, &file) == OK);
    ASSERT(!set.unreadable || set.n_bad > 0);
    for (size_t i = 0; i < set.n_entries && i < 20 && set.n_bad == 0; i++) {
        const struct import_entry *e = import_entry_at(&set, i);
        for (enum import_format format : {IMPORT_CSV, IMPORT_TSV, IMPORT_JSON, IMPORT_PASSWD, IMPORT_VIRTUAL}) {
            if (e->password != nullptr && !e->clear && export_has_users(format)) {
                read_back(format, e, true);
            }
            if (e->n_targets > 0 && export_has_aliases(format)) {
                read_back(format, e, false);
            }
        }
    }
    return 0;
}
