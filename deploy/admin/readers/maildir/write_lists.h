/* The content of a folder's dovecot-keywords and dovecot-uidlist, from a list of its messages. Pure. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "deploy/admin/readers/maildir/format/letters.h"

/* Gives letters to the keywords that most messages have, in the order in which they first occur. Appends the others to
 * `left_out`, each behind a space. The names are views of the list. */
MUST_CHECK enum err write_lists_keywords(const struct reader_list *list, struct letters_table *out,
                                         struct buf *left_out);
struct letters write_lists_letters(const struct letters_table *table, const struct reader_message *m);

/* `bases` has each message's file name up to ":", or NULL if it has no file. With `for_pop3` all records get their
 * place, and their UIDL if it is known. */
MUST_CHECK enum err write_lists_uidlist(const struct reader_list *list, const char *const *bases, bool for_pop3,
                                        struct slice guid_seed, struct arena *arena, struct buf *out);
