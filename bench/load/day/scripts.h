/* What each kind of client says. In the text of a step stand
 *   $u  the user, $p the password, $a both for AUTH PLAIN
 *   $m  a message with a new Date and Message-ID, $o the same from the user
 *   $w  a word of some subject
 *   $h  the first 50 UIDs of the last SORT; without any the step is left out
 *   $s  one of the newest 50 messages, $f what changes its flag, $e the last message
 *   $n  the messages that a phone has not fetched, $q its UIDVALIDITY and modseq */
#pragma once

#include "bench/load/day/plan.h"
#include "bench/load/work.h"

#define SCRIPT_STARTTLS "STARTTLS\r\n"

struct script {
    const struct step *steps; /* the operation ends with their last answer */
    const struct step *leave; /* one more step, for which no user waits; NULL: the session stays, in IDLE */
};

extern const struct script scripts[KINDS];
/* A phone's first connection. */
extern const struct script script_new_phone;
