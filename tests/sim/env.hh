/* The numbers that a run of a simulator takes from its environment, such as PB_SIM_SEEDS. */
#pragma once

#include <stdint.h>
#include <stdlib.h>

namespace sim
{

inline uint64_t env(const char *name, uint64_t otherwise)
{
    const char *v = getenv(name);
    return v == nullptr ? otherwise : strtoull(v, nullptr, 10);
}

} // namespace sim
