/* A segment is good only for a program that takes the same text from a mail as the one that made it. */
#include <gnu/libc-version.h>
#include <stdatomic.h>

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/canon.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"
#include "storage/text/text_segment.h"

/* Raise this when the format changes, or the text that search_text.c and proto/message take from a mail.
 * tests/unit/storage/text/text_index_test.cc notices both. */
#define FORMAT 2
/* No character from here on has a case or a decomposition. */
#define MAPPED_END 0x30000
#define PAGE_CHARACTERS 256

/* The mappings themselves are summed up, so that only a change of them counts, and every change. */
static enum err sum_casemap(uint32_t *io_sum)
{
    SCOPED_BUF(canonical, SIZE_MAX / 2);
    SCOPED_BUF(mapped, SIZE_MAX / 2);
    for (uint32_t page = 0; page < MAPPED_END; page += PAGE_CHARACTERS) {
        uint8_t text[PAGE_CHARACTERS * 4];
        size_t n = 0;
        for (uint32_t c = page; c < page + PAGE_CHARACTERS; c++) {
            n += utf8_put(text + n, c);
        }
        buf_reset(&mapped);
        buf_reset(&canonical);
        TRY(msg_canon_text(slice_make(text, n), &canonical));
        TRY(msg_casemap(slice_make(text, n), &mapped));
        *io_sum = crc32c(*io_sum, canonical.base, canonical.len);
        *io_sum = crc32c(*io_sum, mapped.base, mapped.len);
    }
    return OK;
}

/* The C library has the tables of charsets, in modules that a system may lack. */
static enum err sum_charsets(uint32_t *io_sum)
{
    static const char *const samples[] = {"iso-8859-2", "iso-8859-15", "windows-1251", "koi8-r", "gb18030",
                                          "big5",       "shift_jis",   "euc-kr",       "utf-16", "utf-7"};
    SCOPED_BUF(text, 1024);
    TRY(buf_append_str(&text, gnu_get_libc_version()));
    for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
        enum err e = msg_charset_to_utf8(samples[i], slice_str("\xb0\xa1"), &text);
        if (e != OK && e != ERR_CHARSET) {
            return e;
        }
    }
    *io_sum = crc32c(*io_sum, text.base, text.len);
    return OK;
}

enum err text_version(uint64_t *out)
{
    static _Atomic uint64_t known;
    uint32_t sum = 0;
    if (atomic_load(&known) == 0) {
        TRY(sum_casemap(&sum));
        TRY(sum_charsets(&sum));
        atomic_store(&known, (uint64_t)FORMAT << 32 | sum);
    }
    *out = atomic_load(&known);
    return OK;
}
