#include "proto/pack/dictionary.h"

static const uint8_t body_1[] = {
#include "proto/pack/dictionary/body-1.dict.inc"
};

static const uint8_t record_1[] = {
#include "proto/pack/dictionary/record-1.dict.inc"
};

const struct slice pack_body_dictionaries[PACK_DICTIONARIES] = {[1] = {body_1, sizeof(body_1)}};
const struct slice pack_record_dictionaries[PACK_DICTIONARIES] = {[1] = {record_1, sizeof(record_1)}};
