/* Internationalised domain names: one domain has two spellings (RFC 5890), "köln.example" for people and
 * "xn--kln-sna.example" for DNS and most mail servers. By IDNA 2008, so "straße.example" is not "strasse.example".
 * Pure; any thread. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

/* Longer names are ERR_INVAL: DNS has none, and the text is untrusted. */
#define IDN_DOMAIN_BYTES_MAX 1024

/* Whether it has two spellings: a label begins with "xn--", or something is not ASCII. */
bool idn_is_international(struct slice domain);
/* The spelling of DNS, in lower case, by which two domains are compared. A name that is ASCII already is only made
 * lower case. ERR_INVAL: IDNA 2008 allows no such domain (an emoji, a broken "xn--" label). */
MUST_CHECK enum err idn_to_ascii(struct arena *a, struct slice domain, struct slice *out);
/* The spelling for people; the name itself, in lower case, when it has no other. ERR_INVAL as above. */
MUST_CHECK enum err idn_to_unicode(struct arena *a, struct slice domain, struct slice *out);
