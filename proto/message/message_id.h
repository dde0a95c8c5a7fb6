/* Checks the value of a Message-ID field (RFC 5322, 3.6.4) as leniently as receiving servers do. Pure. */
#pragma once

#include "proto/base/slice.h"

#define MSG_BARE_ID_BYTES_MAX 254

/* Whether the field, or its value, contains an id of the form <left@right>. */
bool msg_id_is_valid(struct slice field);
/* Whether angle brackets would make a valid id of this text, which has at most MSG_BARE_ID_BYTES_MAX bytes. */
bool msg_id_lacks_only_brackets(struct slice id);
