#include <gtest/gtest.h>

extern "C" {
#include "proto/base/assert.h"
#include "proto/base/crash.h"
}

TEST(CrashDeathTest, AFailedAssertionIsFollowedByAReport)
{
    EXPECT_EXIT((crash_handlers_install(), ASSERT(1 + 1 == 3)), testing::KilledBySignal(SIGABRT),
                "assert.failed.*process.crashed.*SIGABRT.*\"build_id\":\"[0-9a-f]+\",\"frames\":\"[^\"]*0x");
}

#ifdef PB_SANITIZE_address
TEST(CrashDeathTest, TheSanitizerStillReportsAFault)
{
    EXPECT_DEATH((crash_handlers_install(), raise(SIGSEGV)), "AddressSanitizer: SEGV");
}
#endif
