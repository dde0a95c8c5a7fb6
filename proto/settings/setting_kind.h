/* The descriptor of each kind of setting in the directory (proto/schema/setting.proto). It says who may read and write
 * the setting, and what happens to it when its user or domain changes. The rows are in setting_kinds.def. Storage and
 * deploy/admin/verbs/transition carry out these decisions, so that no command needs to know a kind. Pure. */
#pragma once

#include "proto/base/err.h"
#include "proto/schema/setting.pb-c.h"

#define SETTING_BYTES_MAX (64 * 1024)
#define SETTING_KINDS_MAX 128

/* What the name of a setting stands for. */
enum setting_form {
    SETTING_FORM_CLUSTER = 1, /* The name is "*". */
    SETTING_FORM_DOMAIN = 2,  /* The name is a hosted domain. */
    SETTING_FORM_USER = 4,    /* The name is a user's address. */
    SETTING_FORM_WORD = 8,    /* The name is any text that is spelled like a domain. */
    SETTING_FORM_BUCKET =
        16, /* The name is like "7@domain", for a part of a value that is too large for one setting. */
};

/* Which reads a process may make. Operators and the API may make all. */
enum setting_read {
    SETTING_READ_NEVER = 1,
    SETTING_READ_BY_NAME,    /* The process may read one setting at a time, so that one call reveals little. */
    SETTING_READ_BY_DOMAIN,  /* The process may only read a domain's value, as "@domain". */
    SETTING_READ_OWN_HOST,   /* The process may only read settings named after an MX frontend. */
    SETTING_READ_WITH_NAMES, /* As BY_NAME, and the process may list the names without values. */
    SETTING_READ_ALL,        /* The process may read and list the settings. */
};

/* Which writes a process may make. Operators and the API may make all. */
enum setting_write {
    SETTING_WRITE_NEVER = 1,
    SETTING_WRITE_FIRST,            /* The process may only create a setting that does not exist yet. */
    SETTING_WRITE_PUT,              /* The process may create and replace settings. */
    SETTING_WRITE_OWN_PROFILE,      /* The process may write only the setting PUBLIC_BY_FRONTENDS. */
    SETTING_WRITE_COMPARED,         /* As PUT, but the request must name the stored version. */
    SETTING_WRITE_COMPARED_REMOVAL, /* As COMPARED, and the process may also remove settings. */
    SETTING_WRITE_ALL,
};

struct setting_rights {
    enum setting_read read;
    enum setting_write write;
};

/* The roles that may change the value. A transition may move or end any setting, regardless of the caller's role. */
enum setting_editor {
    SETTING_EDITOR_CUSTOMER = 1, /* Every role that the setting's verb allows. */
    SETTING_EDITOR_PROVIDER,     /* Only providers, operators and the server itself. */
};

/* How `apply` manages the setting. A unit test compares this with the tables of `apply`. */
enum setting_in_apply {
    SETTING_APPLY_LIST = 1, /* The document has a list for the kind. */
    SETTING_APPLY_MEMBER,   /* The setting is a member of an entry, such as its user's or its issuer's. */
    SETTING_APPLY_NEVER,    /* The server or the user writes the setting, or a comment on its row gives the reason. */
};

/* What happens when the user or the domain gets another name. */
enum setting_on_rename {
    SETTING_RENAME_FOLLOWS = 1, /* The new name gets the setting. A domain that has its own keeps that. */
    SETTING_RENAME_STAYS,       /* The setting is about the old name, and the new name does not get it. */
};

/* What happens when a domain is renamed to a domain that has users of its own. */
enum setting_on_merge {
    SETTING_MERGE_FOLLOWS = 1, /* The setting cannot affect those users, so the merge is treated as a rename. */
    SETTING_MERGE_STAYS,       /* The setting would affect those users, so the other domain does not get it. */
};

/* What happens when the user or the domain gets another tenant. */
enum setting_on_new_tenant {
    SETTING_TENANT_KEPT = 1,
    SETTING_TENANT_REPORTED,          /* The setting is kept, and the command asks the operator to review it. */
    SETTING_TENANT_ENDS,              /* The setting is removed. */
    SETTING_TENANT_ENDS_UNLESS_FIRST, /* The setting is removed if there was a tenant before. */
    SETTING_TENANT_FILTERED,          /* The rights to send from other owners' domains are removed from the setting. */
};

/* What happens when the user is removed. A domain's settings are always deleted with the domain. */
enum setting_on_removal {
    SETTING_REMOVAL_SAVED = 1, /* The setting is stored with the removed account. */
    SETTING_REMOVAL_DELETED,
    SETTING_REMOVAL_TO_ALIAS, /* The setting is saved, and an alias that takes over the user's forward also has it. */
};

/* What `user restore` does with a saved setting. If the tenant differs, setting_on_new_tenant applies too. */
enum setting_on_restore {
    SETTING_RESTORE_RETURNS = 1,
    SETTING_RESTORE_IF_FREE, /* The setting returns unless another user has taken one of its values. */
    SETTING_RESTORE_NEVER,
};

/* What happens to the setting when another person gets the user's mailbox or address. A new account never has a setting
 * of its address's earlier account. */
enum setting_on_new_holder {
    SETTING_HOLDER_KEPT = 1,
    SETTING_HOLDER_PERSONAL, /* The setting ends when an invitation gives the mailbox to another person. */
    SETTING_HOLDER_RELEASED, /* The setting ends when the mailbox is displaced from its address by an import. */
};

/* Properties that affect how a kind is stored and read. None of them grants a right. */
enum setting_trait {
    SETTING_WATCHED = 1 << 0,          /* The kind can also be listed in the order of its versions. */
    SETTING_NEEDS_LEADER = 1 << 1,     /* Mail is refused if it is missing, so only the leader may report that. */
    SETTING_NEEDS_PROOF = 1 << 2,      /* A pending domain's setting is hidden unless the request has `unproven`. */
    SETTING_UNAUDITED = 1 << 3,        /* Its writes are bookkeeping, and stay out of the audit log. */
    SETTING_INDEXES_LOGINS = 1 << 4,   /* Its values are in the index of login names. */
    SETTING_INDEXES_GRANTS = 1 << 5,   /* Its values are in the index of referrers. */
    SETTING_OF_TENANT = 1 << 6,        /* Its name is a tenant's id, and it is deleted with that tenant. */
    SETTING_TENANT_UNCHECKED = 1 << 7, /* It can be stored although that tenant does not exist. */
    SETTING_ZERO_IS_CLUSTER = 1 << 8,  /* The tenant's id "0" stands for the cluster. */
};

/* A rule that is in effect, and what would take its place after a customer's request. */
struct setting_replacement {
    const Pb__Setting *now;
    const Pb__Setting *domain;     /* The setting of the domain that would apply instead, or NULL. */
    const Pb__Setting *cluster;    /* The setting of the cluster, or NULL. */
    uint64_t tenant;               /* The id of the customer's tenant, or 0. */
    const Pb__LimitValues *limits; /* The sending limits of the configuration. */
};

struct setting_kind {
    Pb__SettingKind id;
    const char *title; /* What messages call the setting, such as "journal". */
    uint8_t level;     /* The cluster level from which the kind exists. */
    unsigned forms;
    uint32_t bytes_max; /* The limit for the packed setting. */
    uint32_t count_max;

    struct setting_rights frontend, mx, relay;
    enum setting_editor editor;
    enum setting_in_apply apply;
    /* Returns true if the replacement would free the customer from a rule of the provider. It is NULL for a kind that
     * never binds the customer. */
    bool (*is_evaded)(const struct setting_replacement *r);
    const char *evasion_code; /* The API's error code for a request that is refused for that reason. */

    struct { /* All zero unless `forms` has SETTING_FORM_USER. */
        enum setting_on_rename rename;
        enum setting_on_new_tenant new_tenant;
        enum setting_on_removal removal;
        enum setting_on_restore restore;
        enum setting_on_new_holder new_holder;
    } user;
    struct { /* All zero unless `forms` has SETTING_FORM_DOMAIN. */
        enum setting_on_rename rename;
        enum setting_on_merge merge;
        enum setting_on_new_tenant new_tenant;
    } domain;

    unsigned traits;
    /* Returns the time after which a write of the same kind may delete the setting. NULL: it never expires. */
    int64_t (*expiry_s)(const Pb__Setting *setting);
    /* Returns the cluster level that the name and the value need. NULL: `level` is always enough. */
    uint8_t (*value_level)(const Pb__Setting *setting);
};

extern const struct setting_kind setting_kinds[];
extern const size_t setting_kinds_count;

#define SETTING_KINDS_FOREACH(k)                                                                                       \
    for (const struct setting_kind *k = setting_kinds; k < setting_kinds + setting_kinds_count; k++)

/* Returns NULL if there is no such kind. */
const struct setting_kind *setting_kind_of(Pb__SettingKind id);
/* Returns false if there is no such kind. */
bool setting_kind_has(Pb__SettingKind id, enum setting_trait trait);
/* Returns true if the decision removes the setting when its owner leaves `former_tenant`, which may be 0. */
bool setting_ends_with_tenant(enum setting_on_new_tenant decision, uint64_t former_tenant);

/* Returns true if the setting has the value of its kind, and no other. */
bool setting_has_value(const Pb__Setting *setting);
/* Returns the cluster level that the setting's kind and value need. `setting` may be NULL. */
uint8_t setting_level(const Pb__Setting *setting);

/* These functions return true if the rights cover the request. For SETTING_READ_OWN_HOST the caller must check the name
 * itself. */
bool setting_read_allows(enum setting_read right, const Pb__ReadSettings *request);
bool setting_write_allows(enum setting_write right, const Pb__OpSettingSet *request);
