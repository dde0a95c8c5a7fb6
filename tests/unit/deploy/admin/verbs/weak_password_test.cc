#include <gtest/gtest.h>

extern "C" {
#include "deploy/admin/verbs/users/weak_password.h"
}

namespace
{

bool weak(const char *password, const char *address = "ottilie.brandt@tischler-holm.example")
{
    return password_is_weak(slice_str(password), slice_str(address));
}

TEST(WeakPassword, what_a_guesser_tries_first_is_weak)
{
    for (const char *password : {"",
                                 "x7#kQ",
                                 "äöüßäöx",
                                 "password",
                                 "P@ssw0rd",
                                 "Passwort123!",
                                 "2024Sommer",
                                 "Frühling 2025",
                                 "@dmin1234",
                                 "he11o2000",
                                 "schalke04",
                                 "12345678",
                                 "0987654321",
                                 "qwertzuiop",
                                 "1qaz2wsx",
                                 "1q2w3e4r",
                                 "abcd1234",
                                 "Asdf2024!",
                                 "aaaaaaaaaaaa",
                                 "xk3xk3xk3",
                                 "passwordPassword",
                                 "Aa123456",
                                 "Aa@123456",
                                 "a1234567",
                                 "123456xK",
                                 "24.12.1975",
                                 "1975-12-24",
                                 "24061987"}) {
        EXPECT_TRUE(weak(password, "")) << password;
    }
}

TEST(WeakPassword, the_parts_of_an_address_are_weak_for_its_user_only)
{
    for (const char *password : {"Ottilie.Brandt@tischler-holm.example", "ottilie.brandt", "OttilieBrandt1",
                                 "Brandt1984", "tischler-holm.example", "TischlerHolm24"}) {
        EXPECT_TRUE(weak(password)) << password;
        EXPECT_FALSE(weak(password, "bob@other.example")) << password;
    }
}

TEST(WeakPassword, a_common_word_among_others_is_fine)
{
    for (const char *password : {"three blue letters", "my password is a horse", "Sommer am Deich", "k3vq-7hxm-a2pd",
                                 "x7#kQp2m", "830572946104728", "длинный пароль"}) {
        EXPECT_FALSE(weak(password)) << password;
    }
}

} // namespace
