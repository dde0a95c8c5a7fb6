#include "deploy/admin/account_files/export.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "deploy/admin/account_files/reader.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define SIZE_BYTES_MAX 32
#define LIST_BYTES_MAX (64 * 1024)

#define N_COLUMNS 7

static const char *const column_names[N_COLUMNS] = {"address",  "password", "quota",      "quota_messages",
                                                    "disabled", "targets",  "login_names"};

bool export_has_users(enum import_format format)
{
    return format != IMPORT_VIRTUAL && format != IMPORT_ALIASES;
}

bool export_has_aliases(enum import_format format)
{
    return format != IMPORT_PASSWD && format != IMPORT_ALIASES;
}

static bool is_table(enum import_format format)
{
    return format == IMPORT_CSV || format == IMPORT_TSV;
}

static bool can_hold(enum import_format format, const struct import_entry *e)
{
    for (size_t i = 0; i < e->n_targets; i++) {
        const char *target = e->targets[i];
        if (!import_address_is_plain(slice_str(target)) || strpbrk(target, "\t\r\n") != NULL || target[0] == '/' ||
            (target[0] == '#' && !is_table(format))) {
            return false;
        }
    }
    return import_address_is_plain(slice_str(e->address)) && (is_table(format) || strchr("#/", e->address[0]) == NULL);
}

/* With a NUL. */
static enum err texts_join(char *const *texts, size_t n, const char *between, struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        if (i > 0) {
            TRY(buf_append_str(out, between));
        }
        TRY(buf_append_str(out, texts[i]));
    }
    return buf_append_u8(out, '\0');
}

/* --- tables --- */

static enum err cell_append(const char *text, struct buf *out)
{
    const char *quote = strpbrk(text, ",;\"") != NULL ? "\"" : "";
    TRY(buf_append_str(out, quote));
    if (text[0] != '\0' && strchr(IMPORT_GUARDED, text[0]) != NULL) {
        TRY(buf_append_u8(out, '\''));
    }
    for (; *text != '\0'; text++) {
        if (*text == '"') {
            TRY(buf_append_u8(out, '"'));
        }
        TRY(buf_append_u8(out, (uint8_t)*text));
    }
    return buf_append_str(out, quote);
}

static enum err record_append(struct export_layout layout, const char *const cells[N_COLUMNS], struct buf *out)
{
    uint8_t separator = layout.format == IMPORT_TSV ? '\t' : ',';
    const size_t n = N_COLUMNS - !layout.login_names;
    for (size_t i = 0; i < n; i++) {
        if (i > 0) {
            TRY(buf_append_u8(out, separator));
        }
        TRY(cell_append(cells[i], out));
    }
    return buf_append_u8(out, '\n');
}

/* With a unit a spreadsheet leaves it as text, and does not round it. */
static void size_format(uint64_t bytes, char out[SIZE_BYTES_MAX])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    size_t unit = 0;
    if (bytes == 0) {
        snprintf(out, SIZE_BYTES_MAX, "0");
        return;
    }
    while (bytes % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        bytes /= 1024;
        unit++;
    }
    snprintf(out, SIZE_BYTES_MAX, "%" PRIu64 "%s", bytes, units[unit]);
}

static enum err table_user(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    char bytes[SIZE_BYTES_MAX];
    char messages[SIZE_BYTES_MAX];
    SCOPED_BUF(names, LIST_BYTES_MAX);
    TRY(texts_join(e->login_names.items, e->login_names.n, " ", &names));
    size_format(e->quota_bytes.value, bytes);
    snprintf(messages, sizeof(messages), "%" PRIu64, e->quota_messages.value);
    const char *cells[N_COLUMNS] = {e->address,
                                    e->password,
                                    bytes,
                                    messages,
                                    e->disabled.value ? "yes" : "no",
                                    "",
                                    (const char *)buf_slice(&names).p};
    return record_append(layout, cells, out);
}

/* --- JSON --- */

/* Takes the object, which is NULL if one of its strings was not UTF-8. */
static enum err object_append(json_t *object, struct buf *out)
{
    uint8_t *to = NULL;
    if (object == NULL) {
        return ERR_UNSUPPORTED;
    }
    size_t n = json_dumpb(object, NULL, 0, JSON_COMPACT);
    enum err e = buf_reserve(out, n, &to);
    bool written = to != NULL && n > 0 && json_dumpb(object, (char *)to, n, JSON_COMPACT) == n;
    json_decref(object);
    TRY(e);
    if (!written) {
        return ERR_NOMEM;
    }
    buf_commit(out, n);
    return buf_append_u8(out, '\n');
}

/* JSON's numbers are signed here, and a quota beyond them is as good as any other that large. */
static json_int_t json_quota(struct import_number quota)
{
    return (json_int_t)u64_min(quota.value, INT64_MAX);
}

/* Takes the object, and leaves an empty list out. NULL if the object is, or a text is not UTF-8. */
static json_t *object_with_list(json_t *object, const char *key, char *const *texts, size_t n)
{
    bool whole = n == 0 || json_object_set_new(object, key, json_array()) == 0;
    for (size_t i = 0; i < n && whole; i++) {
        whole = json_array_append_new(json_object_get(object, key), json_string(texts[i])) == 0;
    }
    if (!whole) {
        json_decref(object);
        return NULL;
    }
    return object;
}

/* Takes the object, as object_with_list does. */
static json_t *object_with_vacation(json_t *object, const Pb__Vacation *v)
{
    if (v != NULL &&
        json_object_set_new(object, "vacation",
                            json_pack("{sbsssssIsI}", "enabled", v->enabled, "subject", v->subject, "text", v->text,
                                      "from", (json_int_t)v->from_s, "until", (json_int_t)v->until_s)) != 0) {
        json_decref(object);
        return NULL;
    }
    return object;
}

static enum err json_user(const struct import_entry *e, struct buf *out)
{
    json_t *object = json_pack("{sssssIsIsb}", "address", e->address, "password", e->password, "quota_bytes",
                               json_quota(e->quota_bytes), "quota_messages", json_quota(e->quota_messages), "disabled",
                               e->disabled.value != 0);
    object = object_with_list(object, "login_names", e->login_names.items, e->login_names.n);
    object = object_with_vacation(object, e->vacation);
    object = object_with_list(object, "blocked_senders", e->blocked.items, e->blocked.n);
    return object_append(object_with_list(object, "allowed_senders", e->allowed.items, e->allowed.n), out);
}

static enum err json_alias(const struct import_entry *e, struct buf *out)
{
    json_t *object = json_pack("{ss}", "address", e->address);
    return object_append(object_with_list(object, "targets", e->targets, e->n_targets), out);
}

/* --- a passwd-file --- */

static enum err passwd_user(const struct import_entry *e, struct buf *out)
{
    SCOPED_BUF(names, LIST_BYTES_MAX);
    TRY(texts_join(e->login_names.items, e->login_names.n, ",", &names));
    TRY(buf_printf(out, "%s:%s::::::userdb_quota_rule=*:bytes=%" PRIu64 ":messages=%" PRIu64 "%s", e->address,
                   e->password, e->quota_bytes.value, e->quota_messages.value, e->disabled.value ? " nologin=y" : ""));
    if (e->login_names.n > 0) {
        TRY(buf_printf(out, " login_names=%s", (const char *)buf_slice(&names).p));
    }
    return buf_append_u8(out, '\n');
}

/* --- entries --- */

enum err export_head(struct export_layout layout, struct buf *out)
{
    if (is_table(layout.format)) {
        return record_append(layout, column_names, out);
    }
    return OK;
}

enum err export_user(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    if (layout.format == IMPORT_JSON) {
        return json_user(e, out);
    }
    if (!can_hold(layout.format, e)) {
        return ERR_UNSUPPORTED;
    }
    if (is_table(layout.format)) {
        return table_user(layout, e, out);
    }
    return passwd_user(e, out);
}

enum err export_alias(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    SCOPED_BUF(list, LIST_BYTES_MAX);
    if (layout.format == IMPORT_JSON) {
        return json_alias(e, out);
    }
    if (!can_hold(layout.format, e)) {
        return ERR_UNSUPPORTED;
    }
    /* Only spaces separate them in a table: a spreadsheet that expects another separator would start a cell behind
     * it. */
    const char *between = is_table(layout.format) ? " " : ", ";
    TRY(texts_join(e->targets, e->n_targets, between, &list));
    const char *targets = (const char *)buf_slice(&list).p;
    if (is_table(layout.format)) {
        return record_append(layout, (const char *[N_COLUMNS]){e->address, "", "", "", "", targets, ""}, out);
    }
    return buf_printf(out, "%s\t%s\n", e->address, targets);
}
