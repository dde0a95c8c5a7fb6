#include "deploy/admin/verbs/sieve/sieve_test.h"
#include "proto/base/bom.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/field.h"
#include "proto/message/mail_address.h"

#define MESSAGE_BYTES_MAX (512 * 1024 * 1024)
#define ADDRESS_PART_BYTES 256

/* In a file without any LF, lines end in CR alone. */
static void line_ends_fix(struct buf *file)
{
    if (slice_find(buf_slice(file), '\n') < file->len) {
        return;
    }
    for (size_t i = file->off; i < file->off + file->len; i++) {
        if (file->base[i] == '\r') {
            file->base[i] = '\n';
        }
    }
}

/* The line comes without its end. */
static struct slice message_line_take(struct slice *io)
{
    struct slice line = piece_cut(io, '\n');
    if (line.n > 0 && line.p[line.n - 1] == '\r') {
        line.n--;
    }
    return line;
}

/* Takes the line of an mbox off, and gives its sender. Empty: there is none. "From : x" is a field. */
static struct slice mbox_line_take(struct slice *io)
{
    struct slice rest = *io;
    struct slice line = message_line_take(&rest);
    struct slice words = slice_trim(slice_sub(line, strlen("From "), line.n));
    if (!slice_istarts_with(line, "From ") || slice_istarts_with(words, ":")) {
        return slice_str("");
    }
    *io = rest;
    return slice_sub(words, 0, slice_find(words, ' '));
}

/* Whether the text begins with the name of a field and its colon. */
static bool begins_with_field(struct slice text)
{
    struct slice name = slice_sub(text, 0, slice_find(text, ':'));
    bool has_colon = name.n < text.n;
    name = slice_trim(name);
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] <= ' ' || name.p[i] > '~') {
            return false;
        }
    }
    return has_colon && name.n > 0 && name.p == text.p;
}

static enum err message_spool(struct slice text, struct spooled_message *out)
{
    struct slice body;
    while (text.n > 0) {
        TRY(spooled_write(out, message_line_take(&text), &body));
        TRY(spooled_write(out, slice_str("\r\n"), &body));
    }
    return OK;
}

/* "" if the text has none. NULL without memory. */
static const char *first_address_of(struct arena *arena, struct slice text)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * ADDRESS_PART_BYTES];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(text);
    msg_address_init(&a, memory, ADDRESS_PART_BYTES);
    if (!msg_address_next(&lex, &a) || !a.has_at) {
        return "";
    }
    return arena_printf(arena, "%.*s@%.*s", (int)a.mailbox.n, (const char *)a.mailbox.b, (int)a.host.n,
                        (const char *)a.host.b);
}

static const char *sender_guess(struct arena *arena, const struct spooled_message *mail, struct slice of_mbox)
{
    struct msg_fields fields;
    msg_fields_read(&fields, buf_slice(&mail->header));
    if (fields.value[MSG_FIELD_RETURN_PATH].p != NULL) {
        return first_address_of(arena, fields.value[MSG_FIELD_RETURN_PATH]);
    }
    if (mail_address_has_at(of_mbox) || slice_ieq_str(of_mbox, "MAILER-DAEMON")) {
        return first_address_of(arena, of_mbox);
    }
    return first_address_of(arena, fields.value[MSG_FIELD_FROM]);
}

static enum err return_path_set(struct spooled_message *mail, const char *from)
{
    SCOPED_BUF(path, SPOOLED_HEADER_BYTES_MAX);
    TRY(buf_printf(&path, "<%s>", from));
    spooled_field_remove(mail, slice_str("Return-Path"), 0);
    TRY(spooled_field_insert(mail, 0, slice_str("Return-Path"), buf_slice(&path)));
    return spooled_end_cut_header(mail);
}

enum err verb_sieve_message_read(struct verb *v, const char **io_from, struct spooled_message *out, struct buf *why)
{
    SCOPED_BUF(file, MESSAGE_BYTES_MAX);
    TRY(verb_read(v, "file", &file, why));
    line_ends_fix(&file);
    struct slice text = bom_skip(buf_slice(&file));
    while (slice_istarts_with(text, "\n") || slice_istarts_with(text, "\r\n")) {
        (void)message_line_take(&text);
    }
    struct slice of_mbox = mbox_line_take(&text);
    if (!begins_with_field(text)) {
        TRY(buf_append_str(why, "the message does not begin with a header field such as \"From:\" (to test a script "
                                "file, pass it with --script)"));
        return ERR_INVAL;
    }
    TRY(message_spool(text, out));
    if (*io_from == NULL) {
        *io_from = sender_guess(&v->arena, out, of_mbox);
    }
    TRY_ALLOC(*io_from);
    return return_path_set(out, *io_from);
}
