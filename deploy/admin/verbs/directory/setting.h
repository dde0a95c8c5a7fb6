/* The directory's settings (proto/schema/setting.proto) for commands. Names of users and domains are as they are stored
 * (verb_name, verb_domain_find). Results lie in the arena. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "deploy/admin/verbs/context/param.h"
#include "proto/base/scope.h"
#include "proto/schema/setting.pb-c.h"

/* *out is NULL when there is none. */
MUST_CHECK enum err verb_setting_get(struct verb *v, Pb__SettingKind kind, const char *name, Pb__Setting **out);

/* Sets *out to true if the setting exists and has exactly this value, which is a message of the kind's type. */
MUST_CHECK enum err verb_setting_is(struct verb *v, Pb__SettingKind kind, const char *name,
                                    const ProtobufCMessage *value, bool *out);

/* Visits all of a kind, in the order of their names. A setting, and what the visit allocates, lasts for that visit. */
typedef enum err (*verb_setting_visit)(struct verb *v, const Pb__Setting *setting, void *user);
MUST_CHECK enum err verb_setting_list(struct verb *v, Pb__SettingKind kind, verb_setting_visit visit, void *user);
/* The same for those with these names, which it sorts. */
MUST_CHECK enum err verb_setting_list_named(struct verb *v, Pb__SettingKind kind, struct verb_texts names,
                                            verb_setting_visit visit, void *user);
/* The same for the identities that have an address as their name or among their grants, and perhaps for others. With a
 * domain alone, any address in it counts. */
MUST_CHECK enum err verb_setting_list_grants(struct verb *v, const char *address, verb_setting_visit visit, void *user);

/* Reads a setting, lets `edit` change op->setting or set op->remove, and writes it; begins again if somebody else has
 * changed it meanwhile. A setting that does not exist yet has version 0 and no value. An error of `edit` is returned,
 * and nothing is written. ERR_UNSUPPORTED: the cluster's level is too low. ERR_NOTFOUND: no such user or domain, or
 * nothing to remove. ERR_LIMIT: too large, or too many of the kind. ERR_PERM: the caller is a customer, and the kind is
 * the provider's. */
typedef enum err (*verb_setting_edit)(struct verb *v, Pb__OpSettingSet *op, void *user);
MUST_CHECK enum err verb_setting_change(struct verb *v, Pb__SettingKind kind, const char *name, verb_setting_edit edit,
                                        void *user);
/* Stores the value under another name too, unless that name has one. */
MUST_CHECK enum err verb_setting_copy(struct verb *v, const Pb__Setting *setting, const char *name);

struct verb_carrying {
    struct verb *verb;
    bool before;
};

static inline struct verb_carrying verb_carrying_begin(struct verb *v)
{
    const struct verb_carrying carrying = {v, v->carries_settings};
    v->carries_settings = true;
    return carrying;
}

static inline void verb_carrying_end(const struct verb_carrying *carrying)
{
    carrying->verb->carries_settings = carrying->before;
}

/* Up to the end of the scope, a customer's request may change the provider's settings, because they only follow a
 * transition. */
#define VERB_CARRYING_SETTINGS(v)                                                                                      \
    __attribute__((unused)) SCOPED(verb_carrying_end) const struct verb_carrying carrying = verb_carrying_begin(v)

/* For a descriptor's `errors`. */
#define VERB_SETTING_TOO_LARGE                                                                                         \
    {                                                                                                                  \
        ERR_LIMIT,                                                                                                     \
            PHRASE("setting.large", "the stored value of this setting would be larger than the limit of 64 KiB")       \
    }
