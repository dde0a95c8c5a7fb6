#include "frontend/smtp/syntax/smtp_words.h"

static struct slice without_leading_blanks(struct slice text)
{
    size_t n = 0;
    while (n < text.n && smtp_is_blank(text.p[n])) {
        n++;
    }
    return slice_sub(text, n, text.n);
}

struct slice smtp_word_cut(struct slice *io_text)
{
    const struct slice text = without_leading_blanks(*io_text);
    size_t n = 0;
    while (n < text.n && !smtp_is_blank(text.p[n])) {
        n++;
    }
    *io_text = without_leading_blanks(slice_sub(text, n, text.n));
    return slice_sub(text, 0, n);
}

bool smtp_keyword_cut(struct slice *io_text, const char *keyword)
{
    const struct slice rest = without_leading_blanks(slice_sub(*io_text, strlen(keyword), io_text->n));
    if (!slice_istarts_with(*io_text, keyword) || !slice_istarts_with(rest, ":")) {
        return false;
    }
    *io_text = without_leading_blanks(slice_sub(rest, 1, rest.n));
    return true;
}
