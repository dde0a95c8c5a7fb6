#include "frontend/guard/guard.h"

void guard_close(struct guard *g)
{
    (void)g;
}
