/* A year of a cluster with an archive (README.md). */
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace archiving
{

/* Runs one seed, and counts what has happened. */
std::map<std::string, uint64_t> run(uint64_t seed);

} // namespace archiving
