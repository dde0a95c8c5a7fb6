extern "C" {
#include "frontend/smtp/session/smtp_tarpit.h"
}

#include <gtest/gtest.h>

extern "C" {
#include "frontend/smtp/smtp.h"
}

#include "tests/unit/frontend/smtp/fake_session.hh"

namespace
{

uint64_t now_ms = 1000;

class SmtpPace : public testing::Test
{
  protected:
    SmtpPace()
    {
        fake() = fake_backend();
        smtp_server_config_init(&cfg);
        time.wall_ms = time.mono_ms = [](struct clock *) { return now_ms; };
        cfg.clock = &time;
    }
    smtp_server_config cfg;
    struct clock time;
};

TEST_F(SmtpPace, ErrorsAreSlowedDownAndThenEnded)
{
    Session s(smtp_proto, &cfg);
    s.open();
    std::string out;
    uint32_t waits = 0;
    for (int i = 0; i < 30 && !s.c.closed; i++) {
        out = s.send("FOO\r\n");
        if (out.empty()) {
            waits++;
            now_ms += 600;
            EXPECT_EQ(s.event(CONN_EVENT_TIMEOUT), "");
            now_ms += s.c.idle_ms;
            out = s.event(CONN_EVENT_TIMEOUT);
            EXPECT_EQ(s.c.idle_ms, cfg.command_ms);
        }
    }
    EXPECT_EQ(out, "421 4.7.0 too many errors\r\n");
    EXPECT_EQ(waits, cfg.errors_hard - cfg.errors_soft - 1);
    EXPECT_TRUE(fake().slept_ms.empty()) << "no fiber waits";
}

TEST_F(SmtpPace, AClientThatIsSlowedDownWithAFullBufferIsNotLeftUnread)
{
    Session s(smtp_proto, &cfg);
    cfg.errors_soft = 0;
    s.open();
    s.send("EHLO c\r\n");
    std::string commands = "FOO\r\n";
    while (commands.size() < 2 * SMTP_IN_BYTES_MAX) {
        commands += "RSET" + std::string(1000, ' ') + "\r\n";
    }
    s.send(commands);
    EXPECT_EQ(s.c.in, "");
    EXPECT_EQ(fake().slept_ms, std::vector<uint64_t>{1000});
}

} // namespace
