/* The pages of an LMDB file, for tests that damage them. It has its own knowledge of the layout (lmdb_page.h). */
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <set>
#include <string>

class PageFile
{
  public:
    static constexpr uint64_t PAGE = 4096;
    enum Kind { BRANCH = 1, LEAF = 2, OVERFLOW = 4 };
    enum Tree { FREE_LIST, ROWS };

    explicit PageFile(const std::string &path) : fd(::open(path.c_str(), O_RDWR))
    {
    }
    ~PageFile()
    {
        close(fd);
    }
    PageFile(const PageFile &) = delete;
    PageFile &operator=(const PageFile &) = delete;

    uint64_t number_at(uint64_t at, size_t bytes) const
    {
        uint64_t v = 0;
        EXPECT_EQ(pread(fd, &v, bytes, static_cast<off_t>(at)), static_cast<ssize_t>(bytes));
        return v;
    }
    /* As a disk does it: the file's time stays. `bit` counts on into the bytes behind `at`. */
    void flip(uint64_t at, uint64_t bit) const
    {
        struct stat st;
        at += bit / 8;
        auto byte = static_cast<uint8_t>(number_at(at, 1) ^ 1U << bit % 8);
        ASSERT_EQ(fstat(fd, &st), 0);
        ASSERT_EQ(pwrite(fd, &byte, 1, static_cast<off_t>(at)), 1);
        const struct timespec times[2] = {st.st_atim, st.st_mtim};
        ASSERT_EQ(futimens(fd, times), 0);
    }

    uint64_t kind(uint64_t page) const
    {
        return number_at(page * PAGE + 10, 2);
    }
    uint64_t nodes(uint64_t page) const
    {
        return (number_at(page * PAGE + 12, 2) - 16) / 2;
    }
    /* Places in the file. */
    uint64_t node(uint64_t page, uint64_t i) const
    {
        return page * PAGE + number_at(page * PAGE + 16 + 2 * i, 2);
    }
    uint64_t behind_key(uint64_t node) const
    {
        return node + 8 + number_at(node + 6, 2);
    }
    std::string key(uint64_t node) const
    {
        std::string k(number_at(node + 6, 2), '\0');
        EXPECT_EQ(pread(fd, k.data(), k.size(), static_cast<off_t>(node + 8)), static_cast<ssize_t>(k.size()));
        return k;
    }
    bool is_large(uint64_t node) const
    {
        return number_at(node + 4, 2) == 1;
    }
    uint64_t value(uint64_t node) const
    {
        return is_large(node) ? number_at(behind_key(node), 8) * PAGE + 16 : behind_key(node);
    }
    uint64_t child(uint64_t page, uint64_t i) const
    {
        return number_at(node(page, i), 6);
    }

    /* Of the last commit. */
    uint64_t meta() const
    {
        return number_at(PAGE + 144, 8) > number_at(144, 8) ? PAGE : 0;
    }
    uint64_t depth(Tree tree) const
    {
        return number_at(meta() + 46 + 48 * tree, 2);
    }
    uint64_t root(Tree tree) const
    {
        return number_at(meta() + 80 + 48 * tree, 8);
    }
    /* Of large values only the first. */
    std::set<uint64_t> pages_in_use() const
    {
        std::set<uint64_t> pages;
        for (Tree tree : {FREE_LIST, ROWS}) {
            if (depth(tree) > 0) {
                collect(root(tree), &pages);
            }
        }
        return pages;
    }

  private:
    void collect(uint64_t page, std::set<uint64_t> *pages) const
    {
        const bool branch = kind(page) == BRANCH;
        pages->insert(page);
        for (uint64_t i = nodes(page); i-- > 0;) {
            if (branch) {
                collect(child(page, i), pages);
            } else if (is_large(node(page, i))) {
                pages->insert(value(node(page, i)) / PAGE);
            }
        }
    }
    int fd;
};
