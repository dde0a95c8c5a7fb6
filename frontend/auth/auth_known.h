/* The addresses that users have logged in from, so that an attacker who guesses a user's password elsewhere does not
 * lock these addresses out. A fixed table of a million pairs, of which only the used pages take memory; the oldest pair
 * goes first. Thread-safe. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

struct auth_known;

MUST_CHECK enum err auth_known_open(struct auth_known **out);
void auth_known_close(struct auth_known *k);
void auth_known_add(struct auth_known *k, struct slice user, struct slice ip, uint64_t now_ms);
/* A login by this user from there within the last week. */
bool auth_known_has(struct auth_known *k, struct slice user, struct slice ip, uint64_t now_ms);
