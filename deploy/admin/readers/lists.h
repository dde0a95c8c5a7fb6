/* Orders and compares what readers give. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

/* Sorts folders and subscriptions by the bytes of their names, which the next two functions rely on. */
void lists_account_sort(struct reader_account *io_account);
/* NULL: the account has no mailbox of this name. */
const struct reader_folder *lists_mailbox_find(const struct reader_account *account, const char *name);
bool lists_is_subscribed(const struct reader_account *account, const char *name);
const struct reader_script *lists_script_find(const struct reader_account *account, const char *name);

/* NULL: no message has this UID. */
struct reader_message *lists_message_find(const struct reader_list *list, uint32_t uid);
/* Also if one has no size, or that which the other keeps as its estimate. */
bool lists_same_size(const struct reader_message *a, const struct reader_message *b);
/* Whether they can be the same message, by date and size. */
bool lists_same_message(const struct reader_message *a, const struct reader_message *b);
/* Keywords may differ in order and in case. */
bool lists_same_flags(const struct reader_message *a, const struct reader_message *b);
/* The keywords of a message, one by one, in the arena. ERR_NOMEM. */
MUST_CHECK enum err lists_keywords_split(const char *keywords, struct arena *arena, char ***out, size_t *out_n);

/* The list's messages as POP3 numbers them, in the arena. NULL without memory. */
struct reader_message **lists_pop3_order(const struct reader_list *list, struct arena *arena);
/* Keeps that order with as few places as possible: 1, 2, 3 and so on, and none for the last messages as far as their
 * UIDs ascend. So new mail, and a maildrop in the order of its UIDs, change no place. ERR_NOMEM. */
MUST_CHECK enum err lists_places_reduce(struct reader_list *io_list, struct arena *arena);
