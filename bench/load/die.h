/* The end of a measurement that cannot be trusted: a message on stderr and exit status 1. */
#pragma once

__attribute__((noreturn, cold, format(printf, 1, 2))) void die(const char *fmt, ...);
