#include <gtest/gtest.h>

extern "C" {
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
}

namespace
{

void origin_other_fiber(void *waiting)
{
    EXPECT_EQ(err_origin_of(ERR_IO).file, nullptr);
    (void)ERR_HERE(ERR_IO);
    fiber_wake(static_cast<struct fiber *>(waiting));
}

void origin_first_fiber(void *)
{
    const int line = err_origin_of(ERR_HERE(ERR_IO)).line;
    for (int i = 0; i < 4; i++) { /* the later fibers reuse the memory of the earlier ones */
        EXPECT_EQ(fiber_spawn(fiber_loop(), origin_other_fiber, fiber_self()), OK);
        fiber_park();
        EXPECT_EQ(err_origin_of(ERR_IO).line, line);
    }
    loop_stop(fiber_loop());
}

TEST(FiberOrigin, FibersAndTheirThreadKeepSeparateOrigins)
{
    const struct loop_config config = {IO_BACKEND_EPOLL};
    struct loop *loop = nullptr;
    ASSERT_EQ(loop_new(&config, &loop), OK);
    const int line = err_origin_of(ERR_HERE(ERR_IO)).line;
    ASSERT_EQ(fiber_spawn(loop, origin_first_fiber, nullptr), OK);
    loop_run(loop);
    EXPECT_EQ(err_origin_of(ERR_IO).line, line);
    loop_free(loop);
}

} // namespace
