/* Opens the files that the configuration names. A confined process gets those that were replaced since its start from
 * its monitor (deploy/program/confine/README.md), so it must not read them by open or fopen. */
#pragma once

/* As open with O_RDONLY | O_CLOEXEC. */
int file_open_read(const char *path);
/* The fallback is called after EACCES, on any thread, and returns as open does. Set it before threads run. */
void file_open_fallback_set(int (*fallback)(const char *path));
