/* The owner of the files in a data directory. */
#pragma once

/* Gives files that root made in a data directory to the directory's owner. Otherwise the node could not open them.
 * Prints what it cannot change. */
void data_owner_keep(const char *dir);
