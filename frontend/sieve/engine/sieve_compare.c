/* Comparators and match types as tags (RFC 5228, 2.7), over the matchers of match/. */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_machine.h"

#define MATCH_TYPE "match type"
#define ADDRESS_PART "address part"
/* For each key, and for each of its bytes. They also pay for the matcher that has failed. */
#define STEPS_OF_A_CHECK 1000
#define STEPS_OF_A_CHECKED_BYTE 120

/* The match types come first, each at its number. */
const struct sieve_tag sieve_tags_match[] = {
    [SIEVE_MATCH_IS] = {.name = "is", .group = MATCH_TYPE},
    [SIEVE_MATCH_CONTAINS] = {.name = "contains", .group = MATCH_TYPE},
    [SIEVE_MATCH_MATCHES] = {.name = "matches", .group = MATCH_TYPE},
    [SIEVE_MATCH_REGEX] = {.name = "regex", .group = MATCH_TYPE, .extension = SIEVE_EXT_REGEX},
    [SIEVE_MATCH_VALUE] = {.name = "value",
                           .type = SIEVE_CONSTANT,
                           .group = MATCH_TYPE,
                           .extension = SIEVE_EXT_RELATIONAL},
    [SIEVE_MATCH_COUNT] = {.name = "count",
                           .type = SIEVE_CONSTANT,
                           .group = MATCH_TYPE,
                           .extension = SIEVE_EXT_RELATIONAL},
    {.name = "comparator", .type = SIEVE_CONSTANT},
    {.name = NULL},
};

const struct sieve_tag sieve_tags_address_part[] = {
    {.name = "all", .group = ADDRESS_PART},
    {.name = "localpart", .group = ADDRESS_PART},
    {.name = "domain", .group = ADDRESS_PART},
    {.name = "user", .group = ADDRESS_PART, .extension = SIEVE_EXT_SUBADDRESS},
    {.name = "detail", .group = ADDRESS_PART, .extension = SIEVE_EXT_SUBADDRESS},
    {.name = NULL},
};

/* Scripts that were written for Dovecot use i;unicode-casemap without requiring it. */
static const enum sieve_extension comparator_extensions[SIEVE_COMPARATORS] = {
    [SIEVE_ASCII_NUMERIC] = SIEVE_EXT_ASCII_NUMERIC,
};

static enum err match_of_call(const struct sieve_call *call, struct sieve_match *out)
{
    struct sieve_match how = {.type = SIEVE_MATCH_IS};
    const struct sieve_argument *comparator = sieve_tag(call, "comparator");
    if (comparator != NULL && sieve_comparator_find(comparator->text, &how.comparator) != OK) {
        return sieve_fail_at(call, comparator, 0, "there is no comparator \"%.*s\"", SIEVE_SHOWN(comparator->text));
    }
    const struct sieve_argument *type = NULL;
    for (int i = 0; type == NULL && i < SIEVE_MATCH_TYPES; i++) {
        type = sieve_tag(call, sieve_tags_match[i].name);
        if (type != NULL) {
            how.type = (enum sieve_match_type)i;
        }
    }
    if (type != NULL && sieve_tags_match[how.type].type != SIEVE_NOTHING &&
        sieve_relation_find(type->text, &how.relation) != OK) {
        return sieve_fail_at(call, type, 0, "\"%.*s\" must be one of \"eq\", \"ne\", \"lt\", \"le\", \"gt\" and \"ge\"",
                             SIEVE_SHOWN(type->text));
    }
    *out = how;
    return OK;
}

static enum err constant_keys_check(const struct sieve_call *call, struct sieve_match how,
                                    const struct sieve_argument *keys)
{
    for (uint32_t i = 0; i < keys->n_strings; i++) {
        const char *why = NULL;
        if (!sieve_is_constant(keys, i)) {
            continue;
        }
        call->compiler->pause();
        enum err err = sieve_match_check_key(how, keys->strings[i], &why);
        if (err == ERR_INVAL) {
            return sieve_fail_at(call, keys, i, "%s", why);
        }
        TRY(err);
    }
    return OK;
}

enum err sieve_compare_check(struct sieve_call *call)
{
    struct sieve_match how = {.type = SIEVE_MATCH_IS};
    const char *why = NULL;
    TRY(match_of_call(call, &how));
    const struct sieve_argument *comparator = sieve_tag(call, "comparator");
    TRY(sieve_bind_extension(call, comparator, comparator_extensions[how.comparator], "this comparator"));
    if (sieve_match_check(how, &why) != OK) {
        return sieve_fail_at(call, comparator, 0, "%s", why);
    }
    for (size_t i = 0; i < SIEVE_POSITIONS_MAX; i++) {
        if (call->command->positions[i].type == SIEVE_KEYS) {
            TRY(constant_keys_check(call, how, &call->positions[i]));
        }
    }
    return OK;
}

static enum err matcher_make(struct sieve_call *call, struct sieve_match how, const struct slice *keys, uint32_t n_keys,
                             const char **out_why)
{
    if (call->compare->as_read) {
        return sieve_matcher_new_as_read(how, keys, n_keys, &call->eval->budget, &call->compare->matcher, out_why);
    }
    return sieve_matcher_new(how, keys, n_keys, &call->eval->budget, &call->compare->matcher, out_why);
}

/* A variable may hold text from the message, so a wrong expression is left out and does not end the script. */
static enum err matcher_of_sound_keys(struct sieve_call *call, struct sieve_match how,
                                      const struct sieve_argument *keys, const char **out_why)
{
    struct slice *sound = arena_calloc(call->scratch, keys->n_strings, sizeof(*sound));
    uint32_t n = 0;
    TRY_ALLOC(sound);
    for (uint32_t i = 0; i < keys->n_strings; i++) {
        TRY(sieve_charge(call, STEPS_OF_A_CHECK + STEPS_OF_A_CHECKED_BYTE * keys->strings[i].n));
        enum err err = sieve_match_check_key(how, keys->strings[i], out_why);
        if (err == ERR_INVAL) {
            sieve_trace(call, "\"%.*s\" matches nothing: %s", SIEVE_SHOWN(keys->strings[i]), *out_why);
            continue;
        }
        TRY(err);
        sound[n++] = keys->strings[i];
    }
    return matcher_make(call, how, sound, n, out_why);
}

enum err sieve_compare_begin_as(struct sieve_call *call, const struct sieve_argument *keys, enum sieve_values values)
{
    struct sieve_compare *compare = call->compare;
    struct sieve_match how = {.type = SIEVE_MATCH_IS};
    const char *why = NULL;
    TRY(match_of_call(call, &how));
    sieve_matcher_free(&compare->matcher);
    *compare = (struct sieve_compare){.counting = how.type == SIEVE_MATCH_COUNT};
    compare->as_read = values == SIEVE_VALUES_TEXT || (values == SIEVE_VALUES_FIELDS && how.comparator != SIEVE_OCTET);
    enum err err = matcher_make(call, how, keys->strings, keys->n_strings, &why);
    if (err == ERR_INVAL && how.type == SIEVE_MATCH_REGEX) {
        err = matcher_of_sound_keys(call, how, keys, &why);
    }
    if (err == ERR_INVAL) {
        return sieve_fail(call, "%s", why);
    }
    TRY(err);
    if (sieve_has_extension(call, SIEVE_EXT_VARIABLES)) {
        sieve_matcher_want_captures(compare->matcher);
    }
    return OK;
}

enum err sieve_compare_begin(struct sieve_call *call, const struct sieve_argument *keys)
{
    return sieve_compare_begin_as(call, keys, SIEVE_VALUES_EXACT);
}

bool sieve_compare_is_decided(const struct sieve_call *call)
{
    return sieve_matcher_is_decided(call->compare->matcher);
}

bool sieve_compare_is_counting(const struct sieve_call *call)
{
    return call->compare->counting;
}

enum err sieve_compare_value(struct sieve_call *call, struct slice value)
{
    struct sieve_compare *compare = call->compare;
    if (sieve_matcher_is_decided(compare->matcher)) {
        return OK;
    }
    TRY(sieve_matcher_value(compare->matcher, value));
    bool matched = sieve_matcher_is_decided(compare->matcher);
    if (++compare->n_values == 1 || matched) {
        compare->shown_bytes = sieve_shown_bytes(value);
        memcpy(compare->shown, sieve_shown_start(value), (size_t)compare->shown_bytes);
        compare->has_shown = true;
    }
    if (!matched) {
        return OK;
    }
    return sieve_variables_capture(call, sieve_matcher_captures(compare->matcher));
}

enum err sieve_compare_open(struct sieve_call *call)
{
    if (!sieve_compare_is_decided(call)) {
        call->compare->n_values++;
        call->compare->has_shown = false;
    }
    sieve_matcher_begin(call->compare->matcher);
    return OK;
}

enum err sieve_compare_feed(struct sieve_call *call, struct slice piece)
{
    return sieve_matcher_feed(call->compare->matcher, piece);
}

enum err sieve_compare_close(struct sieve_call *call)
{
    return sieve_matcher_end(call->compare->matcher);
}

enum err sieve_compare_end(struct sieve_call *call, bool *out_result)
{
    return sieve_matcher_result(call->compare->matcher, out_result);
}

enum err sieve_compare_one(struct sieve_call *call, struct slice value, const struct sieve_argument *keys,
                           bool *out_result)
{
    TRY(sieve_compare_begin(call, keys));
    if (value.n > 0 || !sieve_compare_is_counting(call)) {
        TRY(sieve_compare_value(call, value));
    }
    return sieve_compare_end(call, out_result);
}
