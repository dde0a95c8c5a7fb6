/* What a caller with a certificate of cluster.api_ca may ask (deploy/docs/operating/audit.md). Pure. */
#ifndef STORAGE_NODE_REQUESTS_API_METHODS_H
#define STORAGE_NODE_REQUESTS_API_METHODS_H

#include "proto/base/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

/* request: the packed message, with or without words for the audit log in front. */
bool api_may_call(unsigned method, struct slice request);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_REQUESTS_API_METHODS_H */
