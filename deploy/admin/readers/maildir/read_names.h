/* The names that users saw for the folders of a Maildir, and what is reported where the options cannot give them. */
#pragma once

#include "deploy/admin/readers/maildir/files/walk.h"
#include "deploy/admin/readers/maildir/reading.h"

/* Dovecot's settings, as far as all directories of an account together show them. */
struct name_settings {
    const char *dirname; /* DIRNAME, or "" */
    char escape;         /* listescape_char, or 0 */
};

/* ERR_NOMEM. */
MUST_CHECK enum err maildir_read_name_settings(const struct reading *r, const struct walk_entry *entries,
                                               struct arena *arena, struct name_settings *out);
/* The stored name. ERR_INVAL: no folder can have it. ERR_NOMEM. */
MUST_CHECK enum err maildir_read_name(const struct reading *r, const struct walk_entry *entry,
                                      struct name_settings settings, struct arena *arena, const char **out);
/* Gives the subscriptions the names that the folders get. ERR_NOMEM. */
MUST_CHECK enum err maildir_read_subscribed_names(const struct reading *r, struct name_settings settings,
                                                  struct arena *arena, struct reader_account *io);
