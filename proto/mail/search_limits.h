/* The largest search program that a storage node accepts in one ReadSearch. A frontend splits larger programs. It may
 * be talking to nodes of an earlier release, so raising a limit needs a new cluster level. */
#pragma once

#define SEARCH_DEPTH_MAX 104
#define SEARCH_KEYS_MAX 1000
