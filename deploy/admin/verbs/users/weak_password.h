/* Recognises the passwords that a guesser tries first. It is no measure of strength. */
#pragma once

#include "proto/base/slice.h"

#define PASSWORD_CHARACTERS_MIN 8

bool password_is_short(struct slice password);
/* Whether it is short, a date, a repeat or a sequence; or a common word or a part of the user's address, also with
 * digits and signs around it. The address may be empty. */
bool password_is_weak(struct slice password, struct slice address);
