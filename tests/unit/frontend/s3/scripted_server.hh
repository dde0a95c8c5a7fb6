/* An HTTP server on loopback that gives prepared answers, and the texts of such answers. */
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <functional>
#include <mutex>
#include <thread>

extern "C" {
#include "proto/base/scope.h"
}

using Strings = std::vector<std::string>;

inline std::string text_of(const buf &b)
{
    return std::string(b.base + b.off, b.base + b.off + b.len);
}

inline slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

inline bool has(const std::string &text, const std::string &part)
{
    return text.find(part) != std::string::npos;
}

inline std::string answer(int status, const std::string &body = "", const std::string &fields = "")
{
    return "HTTP/1.1 " + std::to_string(status) + " X\r\n" + fields + "Content-Length: " + std::to_string(body.size()) +
           "\r\n\r\n" + body;
}

inline std::string refusal(int status, const std::string &code, const std::string &more = "")
{
    return answer(status, "<Error><Code>" + code + "</Code>" + more + "</Error>");
}

/* Marks in an answer, which are not sent. */
constexpr char HANG_UP = '\1', PAUSE_100_MS = '\2';

class ScriptedServer
{
  public:
    uint16_t port;

    ScriptedServer()
    {
        sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
        socklen_t n = sizeof(address);
        EXPECT_EQ(bind(listener, reinterpret_cast<sockaddr *>(&address), n), 0);
        getsockname(listener, reinterpret_cast<sockaddr *>(&address), &n);
        port = ntohs(address.sin_port);
        listen(listener, 128);
        acceptor = std::thread([this] {
            for (int fd; (fd = accept(listener, nullptr, nullptr)) >= 0;) {
                std::lock_guard lock(mutex);
                threads.emplace_back([this, fd] {
                    while (serve(fd)) {
                    }
                    close(fd);
                });
            }
        });
    }
    /* Its clients must have gone. */
    ~ScriptedServer()
    {
        shutdown(listener, SHUT_RDWR);
        acceptor.join();
        for (std::thread &t : threads) {
            t.join();
        }
        close(listener);
    }
    /* The last answer is repeated. `hook` runs before each, with the request's number from 1. */
    void says(
        const Strings &texts, std::function<void(size_t)> hook = [](size_t) {})
    {
        std::lock_guard lock(mutex);
        answers = texts;
        before = hook;
        heard.clear();
    }
    Strings requests()
    {
        std::lock_guard lock(mutex);
        return heard;
    }
    size_t connections()
    {
        std::lock_guard lock(mutex);
        return threads.size();
    }

  private:
    std::string answer_to(const std::string &request)
    {
        std::lock_guard lock(mutex);
        heard.push_back(request);
        before(heard.size());
        return answers[std::min(heard.size(), answers.size()) - 1];
    }
    bool serve(int fd)
    {
        std::string request;
        for (size_t total = SIZE_MAX; request.size() < total;) {
            char bytes[16384];
            const ssize_t n = recv(fd, bytes, sizeof(bytes), 0);
            if (n <= 0) {
                return false;
            }
            request.append(bytes, size_t(n));
            const size_t end = request.find("\r\n\r\n"), length = request.find("Content-Length: ");
            if (end != std::string::npos) {
                total = end + 4 + (length < end ? std::stoul(request.substr(length + 16, 20)) : 0);
            }
        }
        const std::string text = answer_to(request);
        for (size_t from = 0, to; from < text.size(); from = to + 1) {
            to = std::min({text.find(HANG_UP, from), text.find(PAUSE_100_MS, from), text.size()});
            send(fd, &text[from], to - from, MSG_NOSIGNAL);
            if (text[to] == HANG_UP) {
                return false;
            }
            if (text[to] == PAUSE_100_MS) {
                usleep(100000);
            }
        }
        return true;
    }

    int listener = socket(AF_INET, SOCK_STREAM, 0);
    std::mutex mutex;
    std::thread acceptor;
    std::vector<std::thread> threads;
    Strings answers, heard;
    std::function<void(size_t)> before;
};
