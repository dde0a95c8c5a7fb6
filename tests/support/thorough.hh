/* Expensive tests run a few of their seeds or rounds by default, and all of them with PB_THOROUGH=1, as in the long
 * run. */
#pragma once

#include <cstdlib>
#include <cstring>

inline bool is_thorough()
{
    const char *value = getenv("PB_THOROUGH");
    return value != nullptr && strcmp(value, "1") == 0;
}

template <class T> T short_or_thorough(T in_short_run, T in_thorough_run)
{
    return is_thorough() ? in_thorough_run : in_short_run;
}
