#include <gtest/gtest.h>

extern "C" {
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
}

#include "tests/unit/frontend/verify/signatures_fixture.hh"

namespace
{

struct Scene {
    loop_task start;
    std::string header;
    bool read = false;
    unsigned rounds = 0; /* that the loop has had for others meanwhile */
};

void read_signatures(void *arg)
{
    Scene *scene = static_cast<Scene *>(arg);
    SCOPED_ARENA(memory, 1 << 20);
    signed_mail::Keys keys;
    signatures *s;
    EXPECT_EQ(OK, signatures_begin(&keys, signed_mail::of(scene->header), &memory, &s));
    scene->read = true;
}

void count_rounds(void *arg)
{
    Scene *scene = static_cast<Scene *>(arg);
    for (; !scene->read; scene->rounds++) {
        fiber_sleep(1);
    }
    loop_stop(fiber_loop());
}

TEST(Yield, other_connections_go_on_while_the_signatures_of_a_long_header_are_read)
{
    Scene scene = {};
    for (int i = 0; i < 8; i++) {
        scene.header +=
            "DKIM-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed; d=d.test; s=s; bh=AAAA; b=AAAA; h=from:a\r\n";
    }
    scene.header += "From: a@d.test\r\na:";
    for (int i = 0; i < 100000; i++) {
        scene.header += " x x x x x x x x x x x x x x x x x x x x\r\n";
    }
    loop_config config = {};
    config.backend = IO_BACKEND_EPOLL;
    config.fibers_max = 4;
    struct loop *l;
    ASSERT_EQ(OK, loop_new(&config, &l));
    scene.start.fn = [](struct loop *on, loop_task *t) {
        EXPECT_EQ(OK, fiber_spawn(on, read_signatures, t));
        EXPECT_EQ(OK, fiber_spawn(on, count_rounds, t));
    };
    loop_post(l, &scene.start);
    loop_run(l);
    loop_free(l);
    EXPECT_GT(scene.rounds, 1u);
}

} // namespace
