#include "deploy/config/config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/config/config_load.h"
#include "deploy/config/spelling.h"
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define PROBLEMS_MAX 20

const struct config_key *config_key_find(const char *name)
{
    for (size_t i = 0; i < config_keys_n; i++) {
        if (strcmp(config_keys[i].key, name) == 0) {
            return &config_keys[i];
        }
    }
    return NULL;
}

struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit byte_units[] = {
    {"", 1}, {"B", 1}, {"KiB", 1ULL << 10}, {"MiB", 1ULL << 20}, {"GiB", 1ULL << 30}, {"TiB", 1ULL << 40}, {NULL, 0}};
static const struct unit time_units[] = {{"ms", 1},      {"s", 1000},     {"min", 60000},
                                         {"h", 3600000}, {"d", 86400000}, {NULL, 0}};

/* "64 MiB", "30s": digits, blanks, a unit of the table. */
static bool number_with_unit(const char *text, const struct unit *units, uint64_t *out)
{
    size_t digits = strspn(text, "0123456789");
    uint64_t v;
    if (slice_u64(slice_make(text, digits), &v) != OK) {
        return false;
    }
    const char *name = text + digits + strspn(text + digits, " ");
    if (strncmp(name, "\xc2\xa0", 2) == 0) {
        name += 2; /* a no-break space, copied from a web page */
    }
    for (const struct unit *u = units; u->name != NULL; u++) {
        if (strcmp(u->name, name) == 0 && v <= UINT64_MAX / u->factor) {
            *out = v * u->factor;
            return true;
        }
    }
    if (v == 0 && *name == '\0') {
        return (*out = 0, true);
    }
    return false;
}

enum err config_bytes_parse(const char *text, uint64_t *out)
{
    if (!number_with_unit(text, byte_units, out)) {
        return ERR_INVAL;
    }
    return OK;
}

enum err config_ms_parse(const char *text, uint64_t *out)
{
    if (!number_with_unit(text, time_units, out)) {
        return ERR_INVAL;
    }
    return OK;
}

/* Finds the text among "a|b|c", in upper or lower case. Empty: it is none of them. */
static struct slice choice_of(const char *choices, const char *text)
{
    struct slice rest = slice_str(choices);
    while (rest.n > 0) {
        struct slice one = piece_cut(&rest, '|');
        if (slice_ieq_str(one, text)) {
            return one;
        }
    }
    return rest;
}

/* YAML 1.1 allows all of these, in upper or lower case. */
static bool bool_parse(const char *text, bool *out)
{
    static const char yes[] = "true|yes|on";
    static const char no[] = "false|no|off";
    *out = choice_of(yes, text).n > 0;
    return *out || choice_of(no, text).n > 0;
}

/* How numbers are written. */
static const struct unit no_units[] = {{NULL, 0}};
static const struct {
    const struct unit *units;
    const char *smallest; /* behind a number that no unit divides */
    const char *allowed;
} number_kinds[] = {
    [CONFIG_U64] = {no_units, "", ""},
    [CONFIG_BYTES] = {byte_units, "", " (units B KiB MiB GiB TiB)"},
    [CONFIG_MS] = {time_units, " ms", " (units ms s min h d)"},
};

/* A number as a person writes it, with the largest unit that divides it. */
static void number_text(enum config_kind kind, uint64_t v, char *out, size_t n)
{
    const struct unit *best = NULL;
    for (const struct unit *u = number_kinds[kind].units; u->name != NULL; u++) {
        if (v % u->factor == 0 && v > 0) {
            best = u;
        }
    }
    if (best == NULL || best->name[0] == '\0') {
        snprintf(out, n, "%llu%s", (unsigned long long)v, number_kinds[kind].smallest);
    } else {
        snprintf(out, n, "%llu %s", (unsigned long long)(v / best->factor), best->name);
    }
}

static void allowed_text(const struct config_key *k, char *out, size_t n)
{
    char lo[40];
    char hi[40];
    switch (k->kind) {
    case CONFIG_STR:
        snprintf(out, n, "text");
        break;
    case CONFIG_BOOL:
        snprintf(out, n, "true or false");
        break;
    case CONFIG_ENUM:
        snprintf(out, n, "one of %s", k->choices);
        break;
    case CONFIG_U64:
    case CONFIG_BYTES:
    case CONFIG_MS:
        number_text(k->kind, k->min, lo, sizeof(lo));
        number_text(k->kind, k->max, hi, sizeof(hi));
        snprintf(out, n, "%s to %s%s", lo, hi, number_kinds[k->kind].allowed);
        break;
    }
}

void config_problem(struct config_loader *l, const char *where, const char *text)
{
    if (l->problems++ < PROBLEMS_MAX) {
        enum err e = buf_printf(l->why, "%s: %s\n", where, text);
        (void)e; /* a full report buffer cuts the report, not the refusal */
    }
}

void config_warn(struct config_loader *l, const char *where, const char *text)
{
    enum err e = buf_printf(l->warnings, "%s: %s\n", where, text);
    (void)e; /* enough were said */
}

static void *config_field(struct config *c, const struct config_key *k)
{
    return (char *)c + k->offset;
}

static bool text_set(struct config *c, const struct config_key *k, struct slice text)
{
    char *copy = arena_slice_str(&c->arena, text);
    if (copy != NULL) {
        *(const char **)config_field(c, k) = copy;
    }
    return copy != NULL;
}

static bool value_set(struct config *c, const struct config_key *k, const char *text)
{
    uint64_t v = 0;
    switch (k->kind) {
    case CONFIG_ENUM: {
        struct slice choice = choice_of(k->choices, text);
        return choice.n > 0 && text_set(c, k, choice);
    }
    case CONFIG_STR:
        return text_set(c, k, slice_str(text));
    case CONFIG_BOOL:
        return bool_parse(text, config_field(c, k));
    case CONFIG_U64:
        if (slice_u64(slice_str(text), &v) != OK) {
            return false;
        }
        break;
    case CONFIG_BYTES:
        if (!number_with_unit(text, byte_units, &v)) {
            return false;
        }
        break;
    case CONFIG_MS:
        if (!number_with_unit(text, time_units, &v)) {
            return false;
        }
        break;
    }
    if (v < k->min || v > k->max) {
        return false;
    }
    *(uint64_t *)config_field(c, k) = v;
    return true;
}

/* The variable that text begins with, as $(NAME), and the length of that. NULL: none, or it is not set. */
static const char *variable_at(const char *text, size_t *out_n)
{
    char name[128];
    if (strncmp(text, "$(", 2) != 0) {
        return NULL;
    }
    size_t n = strspn(text + 2, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    if (text[2 + n] != ')' || n >= sizeof(name)) {
        return NULL;
    }
    snprintf(name, sizeof(name), "%.*s", (int)n, text + 2);
    *out_n = n + 3;
    return getenv(name);
}

/* Replaces each $(NAME) as Kubernetes does in a pod's environment: a variable that is not set stays as it is. */
static enum err variables_expand(const char *text, struct buf *out)
{
    while (*text != '\0') {
        size_t n = 0;
        const char *value = variable_at(text, &n);
        if (value == NULL) {
            TRY(buf_append(out, text, 1));
            text++;
        } else {
            TRY(buf_append_str(out, value));
            text += n;
        }
    }
    return buf_append_u8(out, 0);
}

static const char *key_last_part(const char *key)
{
    const char *dot = strrchr(key, '.');
    if (dot == NULL) {
        return key;
    }
    return dot + 1;
}

/* If no key is close, the section may be missing or wrong. A key is then suggested if no other has its last part. */
static struct spelling key_closest(const char *typed)
{
    struct spelling closest = {.typed = slice_str(typed)};
    const char *namesake = NULL;
    size_t namesakes = 0;
    for (size_t i = 0; i < config_keys_n; i++) {
        spelling_offer(&closest, slice_str(config_keys[i].key));
        if (strcmp(key_last_part(config_keys[i].key), key_last_part(typed)) == 0) {
            namesake = config_keys[i].key;
            namesakes++;
        }
    }
    if (closest.name[0] == '\0' && namesakes == 1) {
        spelling_offer_as(&closest, closest.typed, slice_str(namesake));
    }
    return closest;
}

void config_assign(struct config_loader *l, const char *where, const char *key, const char *value)
{
    SCOPED_BUF(expanded, CONFIG_BYTES_MAX);
    char text[600];
    char allowed[200];
    const struct config_key *k = config_key_find(key);
    if (k == NULL) {
        struct spelling closest = key_closest(key);
        snprintf(text, sizeof(text), "unknown key '%.200s'%s (`pillarbox config` prints all keys)", key,
                 spelling_hint(&closest));
        config_problem(l, where, text);
        return;
    }
    if (l->given != NULL) {
        l->given[k - config_keys] = true;
    }
    if (variables_expand(value, &expanded) != OK || !value_set(l->c, k, (const char *)buf_slice(&expanded).p)) {
        allowed_text(k, allowed, sizeof(allowed));
        snprintf(text, sizeof(text), "bad value '%.200s' for %s: the value must be %s", value, key, allowed);
        config_problem(l, where, text);
    }
}

/* --- the environment and --set --- */

void config_env_name(const char *key, char *out, size_t n)
{
    size_t at = (size_t)snprintf(out, n, "PILLARBOX_");
    for (; *key != '\0' && at + 1 < n; key++) {
        out[at++] = *key == '.' ? '_' : (char)ascii_upper((uint8_t)*key);
    }
    out[at] = '\0';
}

void config_defaults_set(struct config *c)
{
    for (size_t i = 0; i < config_keys_n; i++) {
        bool good = value_set(c, &config_keys[i], config_keys[i].fallback);
        ASSERT(good);
    }
}

void config_fini(struct config *c)
{
    arena_fini(&c->arena);
}

/* --- comparing and copying --- */

const char *config_text(const struct config *c, const struct config_key *k)
{
    return *(const char *const *)((const char *)c + k->offset);
}

static bool is_text(const struct config_key *k)
{
    return k->kind == CONFIG_STR || k->kind == CONFIG_ENUM;
}

static size_t number_bytes(const struct config_key *k)
{
    if (k->kind == CONFIG_BOOL) {
        return sizeof(bool);
    }
    return sizeof(uint64_t);
}

bool config_differs(const struct config *a, const struct config *b, const struct config_key *k)
{
    if (is_text(k)) {
        return strcmp(config_text(a, k), config_text(b, k)) != 0;
    }
    return memcmp((const char *)a + k->offset, (const char *)b + k->offset, number_bytes(k)) != 0;
}

enum err config_value_copy(struct config *to, const struct config *from, const struct config_key *k)
{
    if (!is_text(k)) {
        memcpy(config_field(to, k), (const char *)from + k->offset, number_bytes(k));
    } else if (!text_set(to, k, slice_str(config_text(from, k)))) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err config_copy(struct config *to, const struct config *from)
{
    arena_init(&to->arena, CONFIG_BYTES_MAX);
    for (size_t i = 0; i < config_keys_n; i++) {
        TRY(config_value_copy(to, from, &config_keys[i]));
    }
    return OK;
}

/* --- printing --- */

static enum err character_print(char c, struct buf *out)
{
    if (c == '"' || c == '\\') {
        return buf_printf(out, "\\%c", c);
    }
    if ((unsigned char)c < 0x20 || c == 0x7f) {
        return buf_printf(out, "\\x%02x", (unsigned)(unsigned char)c);
    }
    return buf_append_u8(out, (uint8_t)c);
}

enum err config_text_print(const char *text, struct buf *out)
{
    TRY(buf_append_u8(out, '"'));
    for (const char *p = text; *p != '\0'; p++) {
        TRY(character_print(*p, out));
    }
    return buf_append_u8(out, '"');
}

static enum err value_print(const struct config *c, const struct config_key *k, struct buf *out)
{
    const void *p = (const char *)c + k->offset;
    char text[64];
    switch (k->kind) {
    case CONFIG_STR:
        return config_text_print(config_text(c, k), out);
    case CONFIG_ENUM:
        return buf_printf(out, "%s", *(const char *const *)p);
    case CONFIG_BOOL:
        return buf_printf(out, "%s", *(const bool *)p ? "true" : "false");
    case CONFIG_U64:
    case CONFIG_BYTES:
    case CONFIG_MS:
        number_text(k->kind, *(const uint64_t *)p, text, sizeof(text));
        return buf_printf(out, "%s", text);
    }
    return ERR_INVAL;
}

void config_key_facts(const struct config_key *k, char out[CONFIG_FACTS_BYTES_MAX])
{
    char env[128];
    char allowed[200];
    config_env_name(k->key, env, sizeof(env));
    allowed_text(k, allowed, sizeof(allowed));
    const char *live = config_key_reload(k) != CONFIG_RELOAD_NEVER ? " `pillarbox reload` applies it." : "";
    snprintf(out, CONFIG_FACTS_BYTES_MAX, "Allowed: %s. Default: %s.%s Environment: %s", allowed,
             k->fallback[0] != '\0' ? k->fallback : "empty", live, env);
}

static bool key_is_default(const struct config *c, const struct config_key *k)
{
    if (k->kind == CONFIG_STR) {
        return strcmp(config_text(c, k), k->fallback) == 0;
    }
    SCOPED_BUF(value, CONFIG_FACTS_BYTES_MAX);
    return value_print(c, k, &value) == OK && slice_eq_str(buf_slice(&value), k->fallback);
}

enum err config_print(const struct config *c, struct buf *out)
{
    return config_print_omitting(c, "", out);
}

enum err config_print_omitting(const struct config *c, const char *optional_keys, struct buf *out)
{
    char facts[CONFIG_FACTS_BYTES_MAX];
    for (size_t i = 0; i < config_keys_n; i++) {
        const struct config_key *k = &config_keys[i];
        if (slice_iamong(slice_str(k->key), optional_keys) && key_is_default(c, k)) {
            continue;
        }
        config_key_facts(k, facts);
        if (i > 0) {
            TRY(buf_append_u8(out, '\n'));
        }
        TRY(buf_printf(out, "# %s\n# %s\n%s: ", k->doc, facts, k->key));
        TRY(value_print(c, k, out));
        TRY(buf_append_u8(out, '\n'));
    }
    return OK;
}
