/* SPF, DKIM, ARC and DMARC of a message of 50 KiB that passes them all. Signatures are RSA-2048 and relaxed/relaxed.
 * DNS answers are copied from a table, as the resolver copies them from its cache. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct verify_mail {
    bool base64; /* instead of text */
    uint32_t signatures;
    bool arc; /* it has one set */
};

void *verify_open(struct verify_mail kind);
void verify_run(void *state);
void verify_close(void *state);
