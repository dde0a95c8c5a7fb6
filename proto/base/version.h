/* The program's version, in two forms (deploy/docs/RELEASES.md).
 *
 * PB_RELEASE is a string literal such as "1.2.3", which the build defines. It is for clients, other servers and
 * documents: they are not told the commit.
 * PB_VERSION is for operators, and names the commit too. It is no literal, so that a commit changes one object only. */
#pragma once

#define PB_VERSION version_full

/* Letters, digits, dots and one plus sign; under 64 bytes. */
extern const char version_full[];
