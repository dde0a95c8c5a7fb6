#include "frontend/backend/features.h"

#define FEATURE_OF_METHOD(NAME, name, number, req, rep, callers, feature, traits) [number] = FEATURE_##feature,

/* The feature that each method needs. A unit test compares the writes' entries with the levels in storage/apply/op. */
static const enum feature needed[METHOD_MAX + 1] = {METHOD_WRITE_LIST(FEATURE_OF_METHOD)
                                                        METHOD_READ_LIST(FEATURE_OF_METHOD)};

enum feature feature_of_method(enum method method)
{
    return needed[method];
}
