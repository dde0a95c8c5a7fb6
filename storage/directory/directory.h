/* The directory (shard 0): domains, accounts by name, aliases. Names are "local@domain" without regard to case in
 * either part; keys go by domain first, so that a domain's names are one range (storage/FORMAT.md has the tables).
 * An address with an empty local part ("@example.test") names the domain's catch-all, or makes it an alias domain
 * (resolve.h): aliases only. */
#pragma once

#include "proto/base/arena.h"
#include "storage/mailbox/key.h"

#define DIR_DOMAIN_BYTES_MAX 253
#define DIR_LOCAL_BYTES_MAX 128
#define DIR_ADDRESS_BYTES_MAX 320
#define DIR_TARGETS_MAX 100 /* of a user's forward, and of any alias below LEVEL_LARGE_LISTS */
#define DIR_LIST_MEMBERS_MAX 10000

enum directory_table {
    DIRECTORY_CONFIG = 'c',
    DIRECTORY_COUNTS = 'C',
    DIRECTORY_BY_COUNT = 'O',
    DIRECTORY_DOMAINS = 'd',
    DIRECTORY_PENDING = 'D',
    DIRECTORY_TENANT_NAMES = 'e',
    DIRECTORY_TENANTS = 'E',
    DIRECTORY_TENANT_DOMAINS = 'F',
    DIRECTORY_EXTERNAL_IDS = 'g',
    DIRECTORY_TENANT_SERIALS = 'G',
    DIRECTORY_WEBHOOKS = 'h',
    DIRECTORY_ALIAS_ORIGINS = 'i',
    DIRECTORY_ALIAS_PARTS = 'J',
    DIRECTORY_REFERRERS = 'f',
    DIRECTORY_ALIASES = 'l',
    DIRECTORY_LOGIN_NAMES = 'L',
    DIRECTORY_NAMES = 'n',
    DIRECTORY_NODES = 'o',
    DIRECTORY_PINS = 'p',
    DIRECTORY_PLANS = 'P',
    DIRECTORY_QUOTAS = 'q',
    DIRECTORY_RENAMED = 'r',
    DIRECTORY_REPORTS = 'w',
    DIRECTORY_REPORT_ROOM = 'W',
    DIRECTORY_REPORT_ROWS = 'x',
    DIRECTORY_SEND_COUNTS = 'u',
    DIRECTORY_USAGE = 'U',
    DIRECTORY_SETTINGS = 's',
    DIRECTORY_TLS_COUNTS = 't',
    DIRECTORY_TLS_ROWS = 'T',
    DIRECTORY_TOKENS = 'k',
    DIRECTORY_CLUSTER = 'v',
};

struct dir_name {
    struct slice local; /* folded, in the arena */
    struct slice domain;
};

/* Splits at the last '@' and folds case. ERR_INVAL: no '@', empty or bad domain, controls or spaces, an empty local
 * part. */
MUST_CHECK enum err dir_name_parse(struct arena *a, struct slice address, struct dir_name *out);
/* The same, and the local part may be empty. */
MUST_CHECK enum err dir_name_parse_alias(struct arena *a, struct slice address, struct dir_name *out);
MUST_CHECK enum err dir_domain_parse(struct arena *a, struct slice domain, struct slice *out);
/* The spellings under which a domain may be stored, the given one first: internationalised domains have two
 * (proto/message/idn.h), and what was stored stays as it was typed. Reads and requests look for each; apply takes names
 * as they are, since all replicas have to make the same of them. n is 0 for what is no domain. */
struct dir_spellings {
    struct slice list[3];
    size_t n;
};
MUST_CHECK enum err dir_domain_spellings(struct arena *a, struct slice domain, struct dir_spellings *out);
/* Those of them that are domains of ours: two where somebody has made both, each with names of its own. */
MUST_CHECK enum err dir_domain_find(const struct store *s, struct arena *a, struct slice domain,
                                    struct dir_spellings *out);
/* "local@domain", NUL-terminated, in the arena; NULL without memory. */
char *dir_name_text(struct arena *a, const struct dir_name *n);

struct dir_account {
    struct account_id account;
    struct shard_id shard;
};

MUST_CHECK enum err dir_domain_exists(const struct store *s, struct slice domain, bool *out);
/* Is there none at all? */
MUST_CHECK enum err dir_domains_empty(const struct store *s, bool *out);
/* Has it accounts or aliases? */
MUST_CHECK enum err dir_domain_used(const struct store *s, struct slice domain, bool *out);

/* ERR_NOTFOUND. */
MUST_CHECK enum err dir_account_get(const struct store *s, const struct dir_name *n, struct dir_account *out);
MUST_CHECK enum err dir_account_put(const struct store *s, const struct dir_name *n, const struct dir_account *a);
MUST_CHECK enum err dir_account_del(const struct store *s, const struct dir_name *n);

/* An account or an alias? */
MUST_CHECK enum err dir_name_taken(const struct store *s, const struct dir_name *n, bool *out);

struct dir_targets {
    struct slice *list; /* in the arena */
    size_t n;
};
/* A NUL follows each target. ERR_NOTFOUND. */
MUST_CHECK enum err dir_alias_get(const struct store *s, const struct dir_name *n, struct arena *a,
                                  struct dir_targets *out);
/* Like dir_alias_get, but returns ERR_LIMIT for more than `max` targets. It reads at most max + 1 rows. */
MUST_CHECK enum err dir_alias_get_within(const struct store *s, const struct dir_name *n, struct arena *a, size_t max,
                                         struct dir_targets *out);
MUST_CHECK enum err dir_alias_put(const struct store *s, const struct dir_name *n, const struct dir_targets *t);
/* Nothing happens when there is none. */
MUST_CHECK enum err dir_alias_del(const struct store *s, const struct dir_name *n);

/* Key builders for walks. */
void dir_key(struct key *k, const struct store *s, enum directory_table table);
void dir_key_name(struct key *k, const struct store *s, enum directory_table table, const struct dir_name *n);
/* Takes a key's rest of DIRECTORY_NAMES or DIRECTORY_ALIASES apart; seq is 0 for names and
 * for an alias's first row. Views. */
MUST_CHECK enum err dir_key_split(enum directory_table table, struct slice rest, struct dir_name *out,
                                  uint8_t *out_seq);
MUST_CHECK enum err dir_account_decode(struct slice value, struct dir_account *out);
