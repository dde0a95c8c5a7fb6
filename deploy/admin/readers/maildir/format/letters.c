#include "deploy/admin/readers/maildir/format/letters.h"

#include "deploy/admin/readers/maildir/format/lines.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/keyword.h"

/* In the order in which they are written. */
static const struct {
    char letter;
    uint8_t flag;
} flag_letters[] = {
    {'D', FLAG_DRAFT}, {'F', FLAG_FLAGGED}, {'R', FLAG_ANSWERED}, {'S', FLAG_SEEN}, {'T', FLAG_DELETED}};

#define FLAG_LETTERS (sizeof(flag_letters) / sizeof(flag_letters[0]))

struct letters letters_parse(const char *filename)
{
    struct letters letters = {0};
    const char *info = strchr(filename, ':');
    if (info == NULL || strncmp(info, ":2,", 3) != 0) {
        return letters;
    }
    for (info += 3; *info != '\0' && *info != ','; info++) {
        if (*info >= 'a' && *info <= 'z') {
            letters.keywords |= 1U << (*info - 'a');
        }
        for (size_t i = 0; i < FLAG_LETTERS; i++) {
            if (*info == flag_letters[i].letter) {
                letters.flags |= flag_letters[i].flag;
            }
        }
    }
    return letters;
}

enum err letters_write(struct letters letters, struct buf *out)
{
    TRY(buf_append_str(out, ":2,"));
    for (size_t i = 0; i < FLAG_LETTERS; i++) {
        if ((letters.flags & flag_letters[i].flag) != 0) {
            TRY(buf_append_u8(out, (uint8_t)flag_letters[i].letter));
        }
    }
    for (unsigned i = 0; i < LETTERS_KEYWORDS; i++) {
        if ((letters.keywords >> i & 1) != 0) {
            TRY(buf_append_u8(out, (uint8_t)('a' + i)));
        }
    }
    return OK;
}

size_t letters_table_parse(struct slice text, struct letters_table *out)
{
    size_t bad_line = lines_first_broken(text);
    memset(out, 0, sizeof(*out));
    text = lines_begin(text);
    for (size_t line_number = 1; text.n > 0; line_number++) {
        struct slice line = piece_take(&text, '\n');
        uint32_t number;
        if (line.n == 0) {
            continue;
        }
        if (!lines_number(piece_cut(&line, ' '), &number)) {
            lines_mark_bad(&bad_line, line_number);
        } else if (number < LETTERS_KEYWORDS) {
            out->names[number] = slice_trim(line);
        }
    }
    return bad_line;
}

enum err letters_table_write(const struct letters_table *table, struct buf *out)
{
    for (unsigned i = 0; i < LETTERS_KEYWORDS && table->names[i].n > 0; i++) {
        TRY(buf_printf(out, "%u %.*s\n", i, (int)table->names[i].n, (const char *)table->names[i].p));
    }
    return OK;
}

enum err letters_keyword_add(struct slice keyword, struct buf *list)
{
    if (keyword_check(keyword) != OK) {
        return ERR_INVAL;
    }
    for (struct slice rest = buf_slice(list); rest.n > 0;) {
        if (slice_ieq(piece_cut(&rest, ' '), keyword)) {
            return OK;
        }
    }
    if (list->len > 0) {
        TRY(buf_append_u8(list, ' '));
    }
    return buf_append_slice(list, keyword);
}
