/* The header field of a message that no pending domain may get from outside, such as a link that sets a password. It is
 * part of the message, so it also holds when a smarthost or a forward brings the message back to this cluster. */
#pragma once

#define PROVEN_DOMAIN_FIELD "X-Require-Proven-Domain"
