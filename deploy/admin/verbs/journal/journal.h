/* This module reads and changes journals for the verbs (deploy/docs/operating/journaling.md). The functions report
 * their failures. */
#pragma once

#include "deploy/admin/verbs/directory/setting_owner.h"

#define VERB_JOURNAL_KIND PB__SETTING_KIND__SETTING_JOURNAL
#define VERB_JOURNAL_HIDDEN "(hidden)" /* Customers get this text instead of the target of a provider's journal. */
#define VERB_JOURNAL_MARK_WORDS "journal_target=yes" /* The audit log says this of a user who becomes a target. */
#define VERB_JOURNAL_ROUTES(method) method " /v1/domains/{domain}/journal, " method " /v1/users/{address}/journal"

// clang-format off
#define VERB_JOURNAL_OWNER_PARAM \
    {VERB_SETTING_OWNER_PARAM(PARAM_SUBJECT, "The user or the domain whose mail is copied.")}
#define VERB_JOURNAL_CELLS \
    {"name", CELL_TEXT, "User or domain whose mail is copied."}, \
    {"to", CELL_TEXT, "Address that gets the copies. Empty if no journal is set. A customer gets `(hidden)` " \
                      "if the provider has set the journal."}, \
    {"junk", CELL_BOOL, "Whether junk mail is copied too."}, \
    {"set_by", CELL_TEXT, "Who has set the journal: `provider` or `customer`."}, \
    {"since", CELL_TIME_MS, "Time at which the journal got this target."}
#define VERB_JOURNAL_VALUES(setting) \
    {"name", .text = (setting)->name}, {"to", .text = (setting)->journal->to}, \
    {"junk", .flag = (setting)->journal->junk}, {"set_by", .text = verb_journal_party((setting)->journal)}, \
    {"since", .number = (setting)->journal->since_ms}
// clang-format on

extern const struct verb_cell verb_journal_cells[];

const char *verb_journal_party(const Pb__Journal *journal);
/* Returns whether the caller is a customer and the journal is the provider's. */
bool verb_journal_is_hidden(const struct verb *v, const Pb__Journal *journal);
/* Sets *out to whether the journal still applies: its user or domain has not got another tenant. If it does, its `to`
 * becomes the present address of a local target, or VERB_JOURNAL_HIDDEN if the caller may not know it. */
MUST_CHECK enum err verb_journal_refresh(struct verb *v, const Pb__Setting *setting, bool *out);
/* Reads and refreshes the journal of a user or a domain. *out is NULL if none applies. */
MUST_CHECK enum err verb_journal_get(struct verb *v, const char *name, Pb__Setting **out);

struct verb_journal_edit {
    const char *to; /* NULL: the target stays. */
    bool sets_junk, junk;
    bool remove;
};

/* Sets or removes a journal. Nothing is written if it stays the same. */
MUST_CHECK enum err verb_journal_change(struct verb *v, const struct verb_setting_owner *owner,
                                        const struct verb_journal_edit *edit);

/* Sets *out to whether the user is the target of a journal, or has ever been one. */
MUST_CHECK enum err verb_journal_was_target(struct verb *v, const char *user, bool *out);
/* Call this before a user is removed. It fails with ERR_LOCKED if the user is the target of somebody else's journal. */
MUST_CHECK enum err verb_journal_target_guard(struct verb *v, const Pb__ResolvedTarget *user);
