#include "deploy/admin/migration/count/file_kind.h"

#include "deploy/admin/readers/maildir/format/octets.h"
#include "proto/base/piece.h"

static bool bytes_contain(struct slice bytes, const char *text)
{
    return bytes.n > 0 && memmem(bytes.p, bytes.n, text, strlen(text)) != NULL;
}

static bool bytes_begin_with(struct slice bytes, const char *text)
{
    return slice_eq_str(slice_sub(bytes, 0, strlen(text)), text);
}

/* Empty: the line begins no header field. */
static struct slice field_name_of(struct slice line)
{
    size_t n = 0;
    while (n < line.n && line.p[n] > ' ' && line.p[n] < 0x7f && line.p[n] != ':') {
        n++;
    }
    if (n == line.n || line.p[n] != ':') {
        n = 0;
    }
    return slice_sub(line, 0, n);
}

/* Whether the header at the start has one of these fields. Each name is followed by a space. */
static bool header_has_one_of(struct slice text, const char *names)
{
    for (bool first = true; text.n > 0; first = false) {
        const struct slice line = piece_cut(&text, '\n');
        const struct slice name = field_name_of(line);
        if (name.n == 0 && (first || line.n == 0 || (line.p[0] != ' ' && line.p[0] != '\t'))) {
            return false;
        }
        if (name.n > 0 && slice_iamong(name, names)) {
            return true;
        }
    }
    return false;
}

/* A patch of git has a fixed date in its first line, and procmail's log has no header behind it. Dovecot and UW-IMAP
 * leave a message with X-IMAP in an mbox that is empty. */
static bool is_mbox_with_mail(struct slice start)
{
    const struct slice first = piece_cut(&start, '\n');
    if (!bytes_begin_with(first, "From ") || bytes_contain(first, " Mon Sep 17 00:00:00 2001") ||
        field_name_of(start).n == 0) {
        return false;
    }
    return !header_has_one_of(start, "X-IMAP ") || bytes_contain(start, "\nFrom ");
}

static bool is_gzipped_mbox_with_mail(struct slice start)
{
    uint8_t plain[FILE_KIND_BYTES];
    return is_mbox_with_mail(octets_gzip_start(start, plain, sizeof(plain)));
}

/* The file's header is a line such as "2 M1e C5f000000", and each message begins with two control characters. */
static bool is_dbox_with_mail(struct slice start)
{
    const struct slice first = piece_cut(&start, '\n');
    return (bytes_begin_with(first, "2 M") || bytes_begin_with(first, "1 M")) && bytes_begin_with(start, "\1\2");
}

static bool is_packed(struct slice start)
{
    static const char *const signs[] = {"\x1f\x8b", "BZh",         "\x28\xb5\x2f\xfd",
                                        "\3757zXZ", "Dovecot-LZ4", "CRYPTED\3\7"};
    bool packed = false;
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        packed |= bytes_begin_with(start, signs[i]);
    }
    return packed;
}

/* The text of an automatic reply has From and Subject too, but no trace and no date. */
static bool is_single_message(struct slice start)
{
    return header_has_one_of(start, "Received Return-Path Delivered-To ") ||
           (header_has_one_of(start, "From ") && header_has_one_of(start, "Date Message-ID "));
}

enum file_kind file_kind_of(const char *name, struct slice start)
{
    if (is_mbox_with_mail(start) || is_gzipped_mbox_with_mail(start)) {
        return FILE_KIND_MBOX;
    }
    if (is_dbox_with_mail(start)) {
        return FILE_KIND_DBOX;
    }
    if (name[0] == '.' || start.n == 0) {
        return FILE_KIND_OTHER;
    }
    if (strstr(name, ":2,") != NULL || strstr(name, ",S=") != NULL || is_single_message(start)) {
        return FILE_KIND_MESSAGE;
    }
    if (is_packed(start)) {
        return FILE_KIND_PACKED;
    }
    return FILE_KIND_OTHER;
}
