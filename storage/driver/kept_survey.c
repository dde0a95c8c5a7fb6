#include "storage/driver/kept_survey.h"

#include "proto/base/scope.h"

enum err kept_survey_refresh(const struct store *s, struct kept_account *io)
{
    struct account_row row;
    io->usage = (struct kept_usage){.weight = 0};
    const enum err e = account_get(s, io->id, &row);
    if (e != OK) {
        return store_optional(e);
    }
    return kept_limit_usage(s, io->id, &row, &io->usage);
}

static void survey_rank(struct kept_survey *survey, const struct kept_account *a)
{
    struct kept_account *smallest = &survey->largest[0];
    for (size_t i = 0; i < KEPT_SURVEY_ACCOUNTS; i++) {
        struct kept_account *slot = &survey->largest[i];
        if (slot->id.v == a->id.v && slot->shard.v == a->shard.v) {
            *slot = *a;
            return;
        }
        if (slot->usage.weight < smallest->usage.weight) {
            smallest = slot;
        }
    }
    if (a->usage.weight > smallest->usage.weight) {
        *smallest = *a;
    }
}

enum err kept_survey_walk(struct kept_survey *survey, const struct store *s, uint32_t *io_budget)
{
    struct key at;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&at, s, SHARD_ACCOUNTS);
    TRY(scan_open(&sc, s, &at));
    for (; *io_budget > 0 && survey->n_excessive < KEPT_SURVEY_ACCOUNTS; (*io_budget)--) {
        struct slice rest;
        struct slice value;
        key_shard(&at, s, SHARD_ACCOUNTS);
        key_u64(&at, survey->next_account);
        TRY(scan_seek(&sc, &at, &rest, &value));
        if (rest.n < 9) {
            return ERR_HERE(ERR_CORRUPT);
        }
        struct kept_account a = {.shard = survey->shard, .id = {get_be64(rest.p)}};
        survey->next_account = a.id.v + 1;
        TRY(kept_survey_refresh(s, &a));
        survey_rank(survey, &a);
        if (a.usage.excess > 0) {
            survey->excessive[survey->n_excessive++] = a;
        }
    }
    return OK;
}

struct kept_account *kept_survey_largest(struct kept_survey *survey)
{
    struct kept_account *largest = NULL;
    uint64_t weight = 0;
    for (size_t i = 0; i < KEPT_SURVEY_ACCOUNTS; i++) {
        if (survey->largest[i].usage.weight > weight) {
            largest = &survey->largest[i];
            weight = largest->usage.weight;
        }
    }
    return largest;
}
