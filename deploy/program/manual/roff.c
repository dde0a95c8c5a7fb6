#include "deploy/program/manual/roff.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/piece.h"

#define LINE_BYTES 60 /* of the source, before a word is moved to the next line */

static const char *paragraph_macro = ".PP"; /* what separates paragraphs here */
static bool paragraph_open;                 /* text was written since the last heading or item */

static const char *const escapes[128] = {
    ['\\'] = "\\e", ['-'] = "\\-", ['\''] = "\\(aq", ['"'] = "\\(dq", ['~'] = "\\(ti", ['^'] = "\\(ha", ['`'] = "\\(ga",
};

static void roff_escaped(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] < 128 && escapes[text.p[i]] != NULL) {
            fputs(escapes[text.p[i]], stdout);
        } else {
            putchar(text.p[i]);
        }
    }
}

/* A line that begins with a dot would be a request. */
static void line_begin(struct slice text)
{
    if (text.n > 0 && text.p[0] == '.') {
        fputs("\\&", stdout);
    }
}

static void word_print(struct slice word, bool *io_bold)
{
    static const char *const fonts[] = {"\\fR", "\\fB"};
    for (size_t i = 0; i < word.n; i++) {
        if (word.p[i] == '`') {
            *io_bold = !*io_bold;
            fputs(fonts[*io_bold], stdout);
        } else {
            roff_escaped(slice_sub(word, i, i + 1));
        }
    }
}

static void paragraph_print(struct slice text)
{
    bool bold = false;
    size_t column = 0;
    while (text.n > 0) {
        struct slice word = piece_take(&text, ' ');
        text = slice_trim(text);
        if (column == 0) {
            line_begin(word);
        } else {
            putchar(' ');
        }
        word_print(word, &bold);
        column += word.n + 1;
        if (text.n == 0 || column + slice_find(text, ' ') > LINE_BYTES) {
            putchar('\n');
            column = 0;
        }
    }
}

static void paragraph_begin(void)
{
    if (paragraph_open) {
        puts(paragraph_macro);
    }
    paragraph_open = true;
}

void roff_text(const char *text)
{
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        paragraph_begin();
        paragraph_print(piece_take(&rest, '\n'));
    }
}

void roff_example(const char *lines)
{
    paragraph_begin();
    puts(".RS 4\n.nf");
    for (struct slice rest = slice_str(lines); rest.n > 0;) {
        line_begin(rest);
        roff_escaped(piece_cut(&rest, '\n'));
        putchar('\n');
    }
    puts(".fi\n.RE");
}

void roff_item(const char *name, const char *args)
{
    fputs(".TP\n\\fB", stdout);
    roff_escaped(slice_str(name));
    fputs("\\fR", stdout);
    if (args[0] != '\0') {
        putchar(' ');
        roff_escaped(slice_str(args));
    }
    putchar('\n');
    paragraph_macro = ".IP";
    paragraph_open = false;
}

void roff_section(const char *title)
{
    printf(".SH %s\n", title);
    paragraph_macro = ".PP";
    paragraph_open = false;
}

/* A package's build sets SOURCE_DATE_EPOCH, so that it gives the same bytes each time. */
static int64_t page_time_s(void)
{
    uint64_t s;
    if (slice_u64(slice_str(getenv("SOURCE_DATE_EPOCH")), &s) == OK) {
        return (int64_t)s;
    }
    return clock_wall_s(clock_system());
}

void roff_title(const char *name, int section, const char *summary)
{
    char date[CALENDAR_TEXT_BYTES];
    calendar_format(page_time_s(), CALENDAR_DATE, date, sizeof(date));
    fputs(".TH ", stdout);
    for (const char *p = name; *p != '\0'; p++) {
        putchar(ascii_upper((uint8_t)*p));
    }
    printf(" %d %s \"Pillarbox " PB_RELEASE "\"\n.nh\n.ad l\n", section, date);
    roff_section("NAME");
    roff_escaped(slice_str(name));
    fputs(" \\- ", stdout);
    roff_text(summary);
}
