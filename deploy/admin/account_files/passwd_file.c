/* Dovecot's passwd-file: user:password:uid:gid:gecos:home:shell:extra fields, separated by spaces. And shadow(5):
 * user:password:changed:minimum:maximum:warning:inactivity:expiry:reserved, with numbers of days. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/piece.h"

#define UNUSED_FIELDS 5
#define SHADOW_NUMBERS 7
#define SHADOW_EXPIRY 5 /* among them */

/* "*:storage=1G:messages=1000". A bare number is KiB after storage=, and bytes after bytes=. */
static enum err quota_rule_take(struct import_set *s, struct slice rule, struct import_row *row)
{
    while (rule.n > 0) {
        struct slice value = piece_cut(&rule, ':');
        struct slice name = piece_cut(&value, '=');
        if (slice_iamong(name, "storage bytes ")) {
            row->cells[FIELD_OF(PROPERTY_QUOTA)] = value;
            row->quota_unit = slice_ieq_str(name, "bytes") ? 1 : 1024;
        } else if (slice_ieq_str(name, "messages")) {
            row->cells[FIELD_OF(PROPERTY_MESSAGES)] = value;
        } else {
            return import_bad(
                s, row->line,
                CODED("import.quota_rule name",
                      "the quota rule has %s, but only the limits `storage`, `bytes` and `messages` are supported"),
                import_shown(s, name));
        }
    }
    return OK;
}

/* An empty list allows no login. If a line has two lists, a login must pass both, which one list cannot express. */
static void networks_field_take(struct slice list, struct import_row *row)
{
    struct slice *cell = &row->cells[FIELD_NETWORKS];
    const bool conflicts = cell->n > 0 && !slice_eq(*cell, list);
    *cell = list.n == 0 || conflicts ? slice_str("none") : list;
}

static enum err extra_take(struct import_set *s, struct slice value, struct import_row *row)
{
    struct slice name = piece_cut(&value, '=');
    if (slice_istarts_with(name, "userdb_quota_rule") && slice_istarts_with(value, "*:")) {
        return quota_rule_take(s, slice_sub(value, 2, value.n), row);
    }
    if (slice_ieq_str(name, "userdb_quota_storage_size")) {
        row->cells[FIELD_OF(PROPERTY_QUOTA)] = value;
        row->quota_unit = 1;
    } else if (slice_ieq_str(name, "userdb_quota_message_count")) {
        row->cells[FIELD_OF(PROPERTY_MESSAGES)] = value;
    } else if (slice_iamong(name, "nologin fail ")) { /* Dovecot 2.3 obeys these whatever their value is */
        row->cells[FIELD_OF(PROPERTY_DISABLED)] = import_or(value, slice_str("yes"));
        if (slice_iamong(value, "no n 0 false ")) {
            return import_bad(
                s, row->line,
                CODED("import.ambiguous_field name",
                      "Dovecot's versions interpret the field %s differently if its value is `no`, `n`, `0` or "
                      "`false`; remove the field, or only its value"),
                import_shown(s, name));
        }
    } else if (slice_iamong(name, "allow_nets allow_real_nets ")) {
        networks_field_take(value, row);
    } else if (slice_ieq_str(name, "login_names")) {
        row->cells[FIELD_OF(PROPERTY_LOGIN_NAMES)] = value;
    } else if (slice_ieq_str(name, "nopassword")) {
        return import_bad(s, row->line,
                          CODED("import.nopassword",
                                "the field `nopassword`, which accepts any password, is not supported; give the user a "
                                "password, or write `*` for no password"));
    } else if (name.n > 0) {
        return import_ignored(s, row->line, IMPORT_PART_EXTRA_FIELD, name);
    }
    return OK;
}

/* Whether what follows the password is that of a shadow file. *out_expiry_day is 0 without one. */
static bool is_shadow(struct slice fields, uint64_t *out_expiry_day)
{
    *out_expiry_day = 0;
    for (size_t i = 0; i < SHADOW_NUMBERS; i++) {
        bool last = slice_find(fields, ':') == fields.n;
        struct slice field = import_trim(piece_cut(&fields, ':'));
        uint64_t days = 0;
        if (last != (i + 1 == SHADOW_NUMBERS) ||
            (field.n > 0 && !slice_eq_str(field, "-1") && slice_u64(field, &days) != OK)) {
            return false;
        }
        if (i == SHADOW_EXPIRY) {
            *out_expiry_day = days;
        }
    }
    return true;
}

static enum err expiry_take(struct import_set *s, uint64_t day, struct import_row *row)
{
    if (day == 0) {
        return OK;
    }
    if (day > clock_wall_ms(clock_system()) / DAY_MS) {
        return import_note(s, row->line, CODED("import.expiry_ignored", "the account's expiry date is ignored"));
    }
    row->cells[FIELD_OF(PROPERTY_DISABLED)] = slice_str("yes");
    return OK;
}

static enum err passwd_line_cut(struct import_set *s, struct slice line, struct import_row *row)
{
    if (slice_find(line, ':') == line.n) {
        return import_bad(
            s, row->line,
            CODED("import.no_colon", "the line is not user:password; it must have a colon after the user name"));
    }
    row->cells[FIELD_ADDRESS] = import_trim(piece_cut(&line, ':'));
    row->exact = slice_find(line, ':') < line.n; /* spaces at the end of a line are easily there by mistake */
    row->cells[FIELD_PASSWORD] = piece_cut(&line, ':');
    uint64_t number;
    if (is_shadow(line, &number)) {
        row->shadow = slice_find(line, ':') > 0; /* Dovecot's lines may end in any number of empty fields */
        return expiry_take(s, number, row);
    }
    row->has_uid = slice_u64(slice_sub(line, 0, slice_find(line, ':')), &number) == OK;
    for (size_t i = 0; i < UNUSED_FIELDS; i++) {
        struct slice unused = import_trim(piece_cut(&line, ':'));
        if (slice_istarts_with(unused, "userdb_") || slice_istarts_with(unused, "nologin") ||
            slice_istarts_with(unused, "allow_nets") || slice_istarts_with(unused, "allow_real_nets")) {
            return import_bad(
                s, row->line,
                CODED("import.early_field",
                      "extra fields must come after the seventh colon of the line, but this line has an extra "
                      "field before that colon"));
        }
    }
    while (line.n > 0) {
        size_t n = import_find_any(line, " \t");
        TRY(extra_take(s, import_trim(slice_sub(line, 0, n)), row));
        line = slice_sub(line, n + 1, line.n);
    }
    return OK;
}

static enum err passwd_line_add(struct import_set *s, uint32_t number, struct slice line)
{
    struct import_row row = {.line = number};
    enum err e = passwd_line_cut(s, line, &row);
    if (e == ERR_INVAL) {
        return import_row_reject(s, &row);
    }
    TRY(e);
    return import_row_add(s, &row);
}

enum err import_passwd_read(struct import_set *s, struct slice text)
{
    struct import_lines lines = {.rest = text};
    struct slice line;
    while (import_line_take(&lines, &line)) {
        arena_reset(&s->scratch);
        if (!import_is_comment(line)) {
            TRY(import_go_on(passwd_line_add(s, lines.number, line)));
        }
    }
    return OK;
}
