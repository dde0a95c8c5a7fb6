extern "C" {
#include "frontend/http/http_client.h"
}

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <thread>

extern "C" {
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/scope.h"
}

namespace
{

constexpr uint64_t CONTENT_BYTES = 1 << 30;

/* Posts a gigabyte to a server that says `answer` at once and reads nothing. */
struct Post {
    loop_task task = {};
    sockaddr_storage address = {};
    uint64_t timeout_ms = 60000;
    uint64_t taken_bytes = 0;
    std::string result;

    static err read(void *user, uint64_t offset, slice *out)
    {
        static const char zeros[32768] = {};
        static_cast<Post *>(user)->taken_bytes = offset;
        *out = slice_make(zeros, sizeof(zeros));
        return OK;
    }
    err exchange(dial *d)
    {
        SCOPED_BUF(body, 100);
        SCOPED_BUF(why, 100);
        const http_source source = {CONTENT_BYTES, read, this};
        http_client_request request = {};
        http_response response = {};
        request.host_field = request.path = slice_str("/");
        request.source = &source;
        request.content_type = "a/b";
        request.timeout_ms = timeout_ms;
        response.body = &body;
        TRY(dial_connect(d, &address, nullptr, 60000));
        TRY(http_exchange(d, &request, &response, &why));
        result = std::to_string(response.status) + " " + std::string(body.base, body.base + body.len);
        return OK;
    }
    static void on_fiber(void *arg)
    {
        Post *p = static_cast<Post *>(arg);
        dial *d = nullptr;
        EXPECT_EQ(dial_new(&d), OK);
        if (err e = p->exchange(d); e != OK) {
            p->result = err_name(e);
        }
        dial_free(d);
        loop_stop(fiber_loop());
    }
    void run()
    {
        loop_config cfg = {};
        loop *l = nullptr;
        SCOPED_BUF(why, 1000);
        ASSERT_EQ(loop_backend_decide(IO_BACKEND_AUTO, &cfg.backend, &why), OK);
        ASSERT_EQ(loop_new(&cfg, &l), OK);
        task.fn = [](loop *on, loop_task *t) { EXPECT_EQ(fiber_spawn(on, on_fiber, t), OK); };
        loop_post(l, &task);
        std::thread(loop_run, l).join();
        loop_free(l);
    }
    std::string to(const std::string &answer, bool closes)
    {
        int listener = socket(AF_INET, SOCK_STREAM, 0);
        socklen_t n = sizeof(address);
        address.ss_family = AF_INET;
        reinterpret_cast<sockaddr_in *>(&address)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        EXPECT_EQ(bind(listener, reinterpret_cast<sockaddr *>(&address), n), 0);
        getsockname(listener, reinterpret_cast<sockaddr *>(&address), &n);
        listen(listener, 1);
        std::thread client([this] { run(); });
        int c = accept(listener, nullptr, nullptr);
        char first;
        recv(c, &first, 1, 0);
        send(c, answer.data(), answer.size(), MSG_NOSIGNAL);
        if (closes) {
            close(c);
        }
        client.join();
        if (!closes) {
            close(c);
        }
        close(listener);
        EXPECT_LT(taken_bytes, CONTENT_BYTES / 10);
        return result;
    }
};

TEST(HttpClient, hears_an_answer_that_comes_before_the_request_is_sent_whole)
{
    const std::string answer = "HTTP/1.1 413 No\r\nContent-Length: 3\r\n\r\nbig";
    EXPECT_EQ(Post().to(answer, false), "413 big");
    EXPECT_EQ(Post().to(answer, true), "413 big");
    EXPECT_EQ(Post().to("", true), "ERR_CLOSED");
}

TEST(HttpClient, the_time_limit_holds_while_it_sends)
{
    Post post;
    post.timeout_ms = 250;
    EXPECT_EQ(post.to("HTTP/1.1 100 Continue\r\n\r\n", false), "ERR_TIMEOUT");
}

} // namespace
