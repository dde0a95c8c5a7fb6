/* Writes man(7) to stdout. Every text is plain: nothing in it is taken as roff. */
#pragma once

/* The page's head, and its section NAME. */
void roff_title(const char *name, int section, const char *summary);
void roff_section(const char *title);
/* Paragraphs, separated by "\n". Words in `backquotes` are bold. */
void roff_text(const char *text);
/* Begins an entry of a list: a bold name, and its arguments, which may be empty. roff_text describes it. */
void roff_item(const char *name, const char *args);
/* Lines that are shown as they are. */
void roff_example(const char *lines);
