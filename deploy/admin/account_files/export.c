#include "deploy/admin/account_files/export.h"

#include <inttypes.h>

#include "deploy/admin/account_files/reader.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define CELLS_BYTES_MAX (8 * 1024 * 1024) /* The targets of the largest list have 3.2 MB. */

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

unsigned export_properties(enum import_format format)
{
    if (format == IMPORT_PASSWD) {
        return PROPERTIES_IN_ACCOUNT | PROPERTY_BIT(PROPERTY_LOGIN_NAMES);
    }
    return is_table(format) ? PROPERTIES_ALL & ~PROPERTIES_MERGED : PROPERTIES_ALL;
}

/* An apostrophe would spoil the JSON, so a table cannot hold rules in which a spreadsheet could find a formula. */
static bool can_hold_rules(struct export_layout layout, const char *rules)
{
    for (; rules != NULL && *rules != '\0'; rules++) {
        if (!is_table(layout.format) || !layout.rules || import_needs_inner_guard(*rules, rules + 1)) {
            return false;
        }
    }
    return true;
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

/* A cell that is NULL stays empty. */
struct record {
    const char *address, *password, *targets, *rules;
    const char *values[PROPERTY_N];
};

static enum err next_cell_append(enum import_format format, const char *text, struct buf *out)
{
    TRY(buf_append_u8(out, format == IMPORT_TSV ? '\t' : ','));
    return text != NULL ? cell_append(text, out) : OK;
}

static enum err record_append(struct export_layout layout, const struct record *r, struct buf *out)
{
    TRY(cell_append(r->address, out));
    TRY(next_cell_append(layout.format, r->password, out));
    PROPERTY_FOREACH (p, PROPERTIES_IN_ACCOUNT) {
        TRY(next_cell_append(layout.format, r->values[p->id], out));
    }
    TRY(next_cell_append(layout.format, r->targets, out));
    PROPERTY_FOREACH (p, layout.settings & PROPERTIES_REPLACED) {
        TRY(next_cell_append(layout.format, r->values[p->id], out));
    }
    if (layout.rules) {
        TRY(next_cell_append(layout.format, r->rules, out));
    }
    return buf_append_u8(out, '\n');
}

/* NULL without memory. */
static const char *name_guard(struct arena *a, const char *name)
{
    char *guarded = arena_calloc(a, strlen(name) + 1, 2);
    for (char *to = guarded; guarded != NULL && *name != '\0'; name++) {
        *to++ = *name;
        if (import_needs_inner_guard(*name, name + 1)) {
            *to++ = '\'';
        }
    }
    return guarded;
}

static enum err table_user(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    struct record r = {.address = e->address, .password = e->password, .rules = e->rules};
    SCOPED_ARENA(cells, CELLS_BYTES_MAX);
    PROPERTY_FOREACH (p, export_properties(layout.format)) {
        r.values[p->id] = property_format(&cells, p, e->values[p->id]);
        if (p->id == PROPERTY_NAME && r.values[p->id] != NULL) {
            r.values[p->id] = name_guard(&cells, r.values[p->id]);
        }
        TRY_ALLOC(r.values[p->id]);
    }
    return record_append(layout, &r, out);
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

static json_t *texts_json(char *const *texts, size_t n)
{
    json_t *array = json_array();
    for (size_t i = 0; i < n; i++) {
        if (json_array_append_new(array, json_string(texts[i])) != 0) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

json_t *export_json(const struct property *p, struct property_value x)
{
    switch (p->type) {
    case VALUE_BOOL:
        return json_boolean(x.number != 0);
    case VALUE_TEXT:
        return x.n > 0 ? json_string(x.texts[0]) : json_null();
    case VALUE_TEXTS:
        return texts_json(x.texts, x.n);
    case VALUE_VACATION:
        return json_pack("{sbsssssIsI}", "enabled", x.vacation->enabled, "subject", x.vacation->subject, "text",
                         x.vacation->text, "from", (json_int_t)x.vacation->from_s, "until",
                         (json_int_t)x.vacation->until_s);
    case VALUE_NUMBER:
    case VALUE_BYTES:
        break;
    }
    /* JSON's numbers are signed here, and a quota beyond them is as good as any other that large. */
    return json_integer((json_int_t)u64_min(x.number, INT64_MAX));
}

/* Settings that the user does not have are left out. */
static enum err json_user(const struct import_entry *e, struct buf *out)
{
    json_t *object = json_pack("{ssss}", "address", e->address, "password", e->password);
    PROPERTY_FOREACH (p, PROPERTIES_ALL) {
        if ((p->setting == PB__SETTING_KIND__SETTING_NONE || e->values[p->id].n > 0) &&
            json_object_set_new(object, p->name, export_json(p, e->values[p->id])) != 0) {
            json_decref(object);
            return ERR_UNSUPPORTED;
        }
    }
    if (e->rules != NULL && json_object_set_new(object, IMPORT_RULES, json_loads(e->rules, 0, NULL)) != 0) {
        json_decref(object);
        return ERR_NOMEM;
    }
    return object_append(object, out);
}

/* --- a passwd-file --- */

static enum err passwd_user(const struct import_entry *e, struct buf *out)
{
    const struct property_value names = e->values[PROPERTY_LOGIN_NAMES];
    TRY(buf_printf(out, "%s:%s::::::userdb_quota_rule=*:bytes=%" PRIu64 ":messages=%" PRIu64 "%s", e->address,
                   e->password, e->values[PROPERTY_QUOTA].number, e->values[PROPERTY_MESSAGES].number,
                   e->values[PROPERTY_DISABLED].number != 0 ? " nologin=y" : ""));
    for (size_t i = 0; i < names.n; i++) {
        TRY(buf_printf(out, "%s%s", i == 0 ? " login_names=" : ",", names.texts[i]));
    }
    return buf_append_u8(out, '\n');
}

/* --- entries --- */

enum err export_head(struct export_layout layout, struct buf *out)
{
    struct record names = {.address = "address", .password = "password", .targets = "targets", .rules = IMPORT_RULES};
    PROPERTY_FOREACH (p, PROPERTIES_ALL) {
        names.values[p->id] = property_column(p);
    }
    return is_table(layout.format) ? record_append(layout, &names, out) : OK;
}

enum err export_user(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    if (layout.format == IMPORT_JSON) {
        return json_user(e, out);
    }
    if (!can_hold(layout.format, e) || !can_hold_rules(layout, e->rules)) {
        return ERR_UNSUPPORTED;
    }
    if (is_table(layout.format)) {
        return table_user(layout, e, out);
    }
    return passwd_user(e, out);
}

enum err export_domain(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    if (layout.format == IMPORT_JSON) {
        return object_append(json_pack("{ssso}", "address", e->address, IMPORT_RULES, json_loads(e->rules, 0, NULL)),
                             out);
    }
    if (!can_hold_rules(layout, e->rules)) {
        return ERR_UNSUPPORTED;
    }
    return record_append(layout, &(struct record){.address = e->address, .rules = e->rules}, out);
}

enum err export_alias(struct export_layout layout, const struct import_entry *e, struct buf *out)
{
    SCOPED_ARENA(cells, CELLS_BYTES_MAX);
    if (layout.format == IMPORT_JSON) {
        return object_append(
            json_pack("{ssso}", "address", e->address, "targets", texts_json(e->targets, e->n_targets)), out);
    }
    if (!can_hold(layout.format, e)) {
        return ERR_UNSUPPORTED;
    }
    /* Only spaces separate them in a table: a spreadsheet that expects another separator would start a cell behind
     * it. */
    const char *between = is_table(layout.format) ? " " : ", ";
    const char *targets = import_texts_join(&cells, e->targets, e->n_targets, between);
    TRY_ALLOC(targets);
    if (is_table(layout.format)) {
        return record_append(layout, &(struct record){.address = e->address, .targets = targets}, out);
    }
    return buf_printf(out, "%s\t%s\n", e->address, targets);
}
