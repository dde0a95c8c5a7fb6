/* Dovecot's passwd-file: user:password:uid:gid:gecos:home:shell:extra fields, which spaces part. */
#include "deploy/program/import/reader.h"
#include "proto/base/piece.h"

#define UNUSED_FIELDS 5

/* "*:storage=1G:messages=1000". A bare number is KiB after storage=, and bytes after bytes=. */
static enum err quota_rule_take(struct import_set *s, struct slice rule, struct import_row *row)
{
    while (rule.n > 0) {
        struct slice value = piece_cut(&rule, ':');
        struct slice name = piece_cut(&value, '=');
        if (import_is_among(name, "storage bytes ")) {
            row->cells[FIELD_QUOTA] = value;
            row->quota_unit = slice_ieq_str(name, "bytes") ? 1 : 1024;
        } else if (slice_ieq_str(name, "messages")) {
            row->cells[FIELD_MESSAGES] = value;
        } else {
            return import_bad(s, row->line, "the quota rule has %s, not storage, bytes or messages",
                              import_shown(s, name));
        }
    }
    return OK;
}

static enum err extra_take(struct import_set *s, struct slice value, struct import_row *row)
{
    struct slice name = piece_cut(&value, '=');
    if (slice_istarts_with(name, "userdb_quota_rule") && slice_istarts_with(value, "*:")) {
        return quota_rule_take(s, slice_sub(value, 2, value.n), row);
    }
    if (slice_ieq_str(name, "userdb_quota_storage_size")) {
        row->cells[FIELD_QUOTA] = value;
        row->quota_unit = 1;
    } else if (slice_ieq_str(name, "userdb_quota_message_count")) {
        row->cells[FIELD_MESSAGES] = value;
    } else if (import_is_among(name, "nologin fail ")) { /* Dovecot 2.3 obeys these whatever their value is */
        row->cells[FIELD_DISABLED] = import_or(value, slice_str("yes"));
        if (import_is_among(value, "no n 0 false ")) {
            return import_bad(s, row->line, "Dovecot's versions differ on %s with a no: remove the field, or its value",
                              import_shown(s, name));
        }
    } else if (slice_ieq_str(name, "nopassword")) {
        return import_bad(s, row->line, "nopassword lets in any password: give the user one, or * for none");
    } else if (name.n > 0) {
        return import_ignored(s, row->line, "extra field", name);
    }
    return OK;
}

static enum err passwd_line_cut(struct import_set *s, struct slice line, struct import_row *row)
{
    if (slice_find(line, ':') == line.n) {
        return import_bad(s, row->line, "this is not user:password");
    }
    row->cells[FIELD_ADDRESS] = import_trim(piece_cut(&line, ':'));
    row->exact = slice_find(line, ':') < line.n; /* spaces at the end of a line are easily there by mistake */
    row->cells[FIELD_PASSWORD] = piece_cut(&line, ':');
    for (size_t i = 0; i < UNUSED_FIELDS; i++) {
        struct slice unused = import_trim(piece_cut(&line, ':'));
        if (slice_istarts_with(unused, "userdb_") || slice_istarts_with(unused, "nologin")) {
            return import_bad(s, row->line, "extra fields stand behind the seventh colon, and these come earlier");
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
        return import_row_spoil(s, &row);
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
